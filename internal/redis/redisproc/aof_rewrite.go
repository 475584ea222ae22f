package redisproc

import "time"

// Redis would rewrite its append-only file whenever that doubles, although a growing log has nothing to drop. This
// file decides instead, by the space and the replay time that a rewrite saves. See docs/adr/child-redis.md.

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

	// minReplay is the least replay time that is worth a rewrite.
	minReplay = 2 * time.Second
	// ampleRoom is how many times the data must fit on the disk for a rewrite without compression. That leaves room for
	// the file to grow, and for a compressed rewrite after it.
	ampleRoom = 3

	// The pause after a failed rewrite doubles with each attempt, up to maxRetryDoublings times.
	firstRetryPause   = 10 * time.Second
	maxRetryDoublings = 5
)

// rewriteDecision says whether the append-only file is rewritten now.
type rewriteDecision int

const (
	keepFile rewriteDecision = iota
	rewriteFile
	// shortenStart is a rewrite that only saves replay time.
	shortenStart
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

	member bool
	turn   int           // Options.RewriteTurn
	replay time.Duration // that a start would take for the file's commands
	pace   pace
	// overLimit means that the server holds more than its share of the memory, so a fork's may be missing.
	overLimit bool
	// peerRewriting means that another member is rewriting. With two slow members, every majority would be slow.
	peerRewriting bool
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
	case f.savesEnoughTime() && f.pace.allows(f.cost(), f.turn) && !f.peerRewriting:
		return shortenStart
	}
	return keepFile
}

// lastAttemptFailed is meaningful only while no rewrite is running.
func (f rewriteFacts) lastAttemptFailed() bool { return f.rewriteFailed || f.hole == holeInClosedFile }

// freesEnough reports whether a rewrite frees at least as much as it writes. The framing of commands counts as gain.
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

// compresses reports whether a rewrite trades time for space. A member's never does, because its full copies would too.
func (f rewriteFacts) compresses() bool { return !f.member && f.data > f.room.Spare/ampleRoom }

// cost estimates the CPU time of a rewrite.
func (f rewriteFacts) cost() time.Duration {
	cost := time.Duration(f.data) * byteRewriteTime
	if f.compresses() {
		return compressionCost * cost
	}
	return cost
}

// savesEnoughTime reports whether a rewrite saves a start more time than it takes, and needs nothing that is scarce.
// A member without a primary waits, because it is about to send or receive a full copy.
func (f rewriteFacts) savesEnoughTime() bool {
	affordable := f.snapshotSize() <= f.room.Spare && !f.overLimit
	occupied := f.rewriting || f.saving || f.unlinked
	return affordable && !occupied && f.replay >= max(f.cost(), minReplay)
}

// shortensRestart reports whether a stop should wait for a rewrite, which may be running already. The server takes no
// more writes, so its fork needs no memory.
func (f rewriteFacts) shortensRestart(limit time.Duration) bool {
	canBegin := !f.saving && f.snapshotSize() <= f.room.Most
	possible := f.writing && !f.rewriteFailed && (f.rewriting || canBegin)
	remaining := elapsedPerCost*f.cost() - f.rewritingFor
	return possible && remaining < min(f.replay, limit)
}

// backstopSize returns the file size from which Redis applies its own rule. It lies beyond the sizes that decide allows,
// and limits the file of a server that has outlived its korvet.
func backstopSize(maxMemory int64) int64 { return 3*maxMemory + 2*minHurriedGain }
