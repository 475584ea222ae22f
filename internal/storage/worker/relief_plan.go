package worker

import (
	"cmp"
	"slices"

	"github.com/korvet-io/korvet/internal/storage/l0/l0ref"
	"github.com/korvet-io/korvet/internal/storage/pressure"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/tick"
)

const (
	// openShare: open segments are sealed when they hold a third of the memory available to tiered topics. The other
	// two thirds hold the segments being copied and the writes that arrive meanwhile.
	openShare = 3
	// leftOpenShare: the smallest open segments, up to a quarter of the open bytes, stay open to grow into larger
	// files.
	leftOpenShare = 4
	// minSealShare is the part of maxmemory below which open segments are not worth a commit.
	minSealShare = 256
)

// minSealBytes returns the fewest open bytes that are worth a commit. On a large Redis it stays within the memory that
// a small topic may still use while the large ones are held back.
func minSealBytes(u pressure.Usage) int64 {
	return min(u.Limit/minSealShare, (u.RecordLimit()-u.LargeLimit())/8)
}

// reliefPlan says how to free memory. Partitions are indexes into the planned targets.
type reliefPlan struct {
	drop    map[int][]redisstream.Segment // verified copies, oldest first
	trim    map[int]redisstream.Segment   // oldest segments, whose heads are copied
	seal    map[int]bool
	backlog bool // some sealed segment has no verified copy yet
}

func (p *reliefPlan) idle() bool {
	return len(p.drop)+len(p.trim) == 0 && len(p.seal) == 0 && !p.backlog
}

// planRelief plans a pass over one shard's tiered partitions. buckets is how many this worker holds.
func planRelief(targets []tick.Target, all sizes, u pressure.Usage, highWater, buckets int) reliefPlan {
	excess := u.Used - u.Limit*int64(highWater)/100
	p := reliefPlan{drop: oldestCopies(targets, all, excess), seal: largestOpen(targets, all, u, buckets)}
	if excess > 0 {
		p.trim = copiedHeads(targets)
	}
	p.backlog = slices.ContainsFunc(targets, func(t tick.Target) bool {
		return !t.Config.RemoteCopyDisable && len(verified(&t)) < len(t.Status.Segments)
	})
	return p
}

// verified lists the sealed segments that the table is known to hold.
func verified(t *tick.Target) []redisstream.Segment {
	if !t.Verified {
		return nil
	}
	return t.Status.Segments[:len(t.Status.Segments)-len(uncopied(t))]
}

// oldestCopies picks verified segments that add up to at least the given bytes, oldest first over all partitions.
func oldestCopies(targets []tick.Target, all sizes, bytes int64) map[int][]redisstream.Segment {
	type candidate struct {
		target int
		lastMs uint64
	}
	var candidates []candidate
	for i := range targets {
		for _, seg := range verified(&targets[i]) {
			candidates = append(candidates, candidate{i, seg.LastMs})
		}
	}
	slices.SortStableFunc(candidates, func(a, b candidate) int { return cmp.Compare(a.lastMs, b.lastMs) })
	picked := map[int][]redisstream.Segment{}
	for _, c := range candidates {
		if bytes <= 0 {
			break
		}
		t := &targets[c.target]
		seg := t.Status.Segments[len(picked[c.target])] // always a prefix of the log
		picked[c.target] = append(picked[c.target], seg)
		bytes -= all.of(t).sealed[seg.Number]
	}
	return picked
}

// copiedHeads picks the oldest segments that are copied up to the start of an open transaction. They cannot be dropped
// before it ends, and it may need the memory of their earlier records to get there.
func copiedHeads(targets []tick.Target) map[int]redisstream.Segment {
	picked := map[int]redisstream.Segment{}
	for i := range targets {
		g := &targets[i].Status
		stable, known := g.LastStable()
		copied := targets[i].Verified && known && g.TieredEnd >= stable
		if !copied || len(g.Segments) == 0 || g.Compaction.Moving {
			continue
		}
		if seg := g.Segments[0]; seg.Base < g.TieredEnd && g.TieredEnd <= seg.Last && !seg.HasReferences() {
			picked[i] = seg
		}
	}
	return picked
}

// largestOpen picks the open segments to seal. Memory that the tier cannot free, such as other topics, lowers the
// threshold, but does not cause a seal by itself.
func largestOpen(targets []tick.Target, all sizes, u pressure.Usage, buckets int) map[int]bool {
	var candidates []int
	available, open := (u.Ceiling()-u.Used)*int64(buckets)/l0ref.Buckets, int64(0) // other workers count on the rest
	openBytes := func(i int) int64 { return all.of(&targets[i]).open }
	for i := range targets {
		t := &targets[i]
		if t.Config.RemoteCopyDisable {
			continue
		}
		available += all.of(t).total()
		if t.Status.Length > 0 {
			open += openBytes(i)
			candidates = append(candidates, i)
		}
	}
	if u.Full() { // the tiered bytes may be pinned, by a transaction or a failing table, and never become available
		available = 0
	}
	if open < max(available/openShare, minSealBytes(u)) {
		return nil
	}
	return pickLargest(candidates, open, openBytes)
}

// pickLargest picks the largest of the open segments that together have open bytes, and leaves the smallest to grow.
func pickLargest(candidates []int, open int64, openBytes func(int) int64) map[int]bool {
	slices.SortStableFunc(candidates, func(a, b int) int { return cmp.Compare(openBytes(b), openBytes(a)) })
	picked, left := map[int]bool{}, open
	for _, i := range candidates {
		if left <= open/leftOpenShare {
			break
		}
		picked[i] = true
		left -= openBytes(i)
	}
	return picked
}
