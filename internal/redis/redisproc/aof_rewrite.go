package redisproc

import "time"

// Redis would rewrite its append-only file whenever that doubles, although a growing log has nothing to drop. This
// file decides instead. See docs/adr/child-redis.md.

const (
	// minGain is the least space that is worth a rewrite while the disk has room.
	minGain = 64 << 20
	// minHurriedGain replaces minGain for calmInterval after a rewrite, so that a small server through which much data
	// passes does not fork all the time. The writes of so short a time are quick to replay, even if they are small.
	minHurriedGain = 1 << 30
	calmInterval   = 30 * time.Second
	// minTightGain is the least space that is worth a rewrite when the disk is running out of room.
	minTightGain = 4 << 20
	// maxStagger is the largest part by which a server exceeds the gain that it waits for.
	maxStagger = 0.25

	// The pause after a failed rewrite doubles with each attempt, up to maxRetryDoublings times.
	firstRetryPause   = 10 * time.Second
	maxRetryDoublings = 5
)

// rewriteDecision says whether the append-only file is rewritten now.
type rewriteDecision int

const (
	keepFile rewriteDecision = iota
	rewriteFile
	// awaitRoom means that a rewrite is due, but might fill the disk.
	awaitRoom
)

// rewriteFacts are what the decision depends on.
type rewriteFacts struct {
	aofStatus
	room      Room
	hole      holeState
	sinceLast time.Duration // since the last attempt
	retries   int           // attempts that have followed a failure, since the last success
	// stagger is a random number up to maxStagger. The members of a cluster get the same writes, and would otherwise
	// all fork at the same moment.
	stagger float64
}

func (f rewriteFacts) decide() rewriteDecision {
	if f.rewriting || !f.writing {
		return keepFile
	}
	if f.hole == holeInOpenFile { // Even a rewrite that fails moves Redis on to a new file.
		return rewriteFile
	}

	pausing := f.lastAttemptFailed() && f.sinceLast < firstRetryPause<<min(f.retries, maxRetryDoublings)
	if pausing || f.saving || f.receiving {
		return keepFile
	}

	due := f.lastAttemptFailed() || f.freesEnough()
	fits := f.snapshotSize() <= f.room.Most
	switch {
	case fits && (due || f.runsOutOfRoom()):
		return rewriteFile
	case due:
		return awaitRoom
	}
	return keepFile
}

// lastAttemptFailed is meaningful only while no rewrite is running.
func (f rewriteFacts) lastAttemptFailed() bool { return f.rewriteFailed || f.hole == holeInClosedFile }

// freesEnough reports whether a rewrite frees at least as much as it writes. The framing of commands counts as gain, so
// this also limits the number of commands that a start replays.
func (f rewriteFacts) freesEnough() bool {
	wanted := max(f.data, minGain)
	if f.sinceLast < calmInterval {
		wanted = max(wanted, minHurriedGain)
	}
	return float64(f.size-f.data) >= float64(wanted)*(1+f.stagger)
}

// runsOutOfRoom reports whether a smaller gain must do, because a later rewrite may not fit on the disk. All growth
// since the last rewrite counts as a possible gain, since Redis may compress it.
func (f rewriteFacts) runsOutOfRoom() bool {
	possibleGain := f.size - min(f.data, f.baseSize)
	spare := f.room.Spare - f.snapshotSize()
	return possibleGain >= max(spare, f.snapshotSize()/4, minTightGain)
}

// backstopSize returns the file size from which Redis applies its own rule. It lies beyond the sizes that decide allows,
// and limits the file of a server that has outlived its korvet.
func backstopSize(maxMemory int64) int64 { return 3*maxMemory + 2*minHurriedGain }
