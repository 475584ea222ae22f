package planner

import (
	"cmp"
	"slices"

	"github.com/korvet-io/korvet/internal/storage/pressure"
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

// MinSealBytes returns the fewest open bytes that are worth a commit. Above LargeLimit, only small topics may still
// append, up to RecordLimit. The result is a small part of that margin, so that they are sealed before they use it up.
func MinSealBytes(u pressure.Usage) int64 {
	return min(u.Limit/minSealShare, (u.RecordLimit()-u.LargeLimit())/8)
}

func (in *Input) anyAwaitsCopy() bool {
	return slices.ContainsFunc(in.Partitions, func(p Partition) bool {
		return !p.Config.RemoteCopyDisable && p.AwaitsCopy()
	})
}

// dropsAboveHighWater picks the copied records that bring the shard down to the high-water mark.
func (in *Input) dropsAboveHighWater() (drops []Drop) {
	excess := in.Memory.Used - in.Memory.Limit*int64(in.HighWater)/100
	if excess <= 0 {
		return nil
	}
	counts := in.oldestCopies(excess)
	for i, p := range in.Partitions {
		switch segments := p.Status.Segments; {
		case counts[i] > 0:
			drops = append(drops, Drop{Partition: i, Reason: MemoryPressure, Segments: segments[:counts[i]]})
		case p.hasCopiedHead():
			drops = append(drops, Drop{Partition: i, Reason: MemoryPressure, Segments: segments[:1], HeadOnly: true})
		}
	}
	return drops
}

// oldestCopies picks verified segments that add up to at least the given bytes, oldest first over all partitions. It
// returns how many that are of each partition.
func (in *Input) oldestCopies(bytes int64) (counts []int) {
	type candidate struct {
		partition int
		lastMs    uint64
	}
	var candidates []candidate
	for i, p := range in.Partitions {
		for _, seg := range p.VerifiedCopies() {
			candidates = append(candidates, candidate{i, seg.LastMs})
		}
	}
	slices.SortStableFunc(candidates, func(a, b candidate) int { return cmp.Compare(a.lastMs, b.lastMs) })
	counts = make([]int, len(in.Partitions))
	for _, c := range candidates {
		if bytes <= 0 {
			break
		}
		p := in.Partitions[c.partition]
		seg := p.Status.Segments[counts[c.partition]] // always a prefix of the log
		counts[c.partition]++
		bytes -= p.SealedBytes[seg.Number]
	}
	return counts
}

// hasCopiedHead reports whether the oldest segment is copied up to the start of an open transaction. It cannot be
// dropped before that ends, and the transaction may need the memory of the earlier records to get there.
func (p Partition) hasCopiedHead() bool {
	status := &p.Status
	stable, known := status.LastStable()
	copied := p.Verified && known && status.TieredEnd >= stable
	if !copied || len(status.Segments) == 0 || status.Compaction.Moving {
		return false
	}
	seg := status.Segments[0]
	return seg.Base < status.TieredEnd && status.TieredEnd <= seg.Last && !seg.HasReferences()
}

// largestOpen picks the open segments to seal. Memory that the tier cannot free, such as other topics, lowers the
// threshold, but does not cause a seal by itself.
func (in *Input) largestOpen() []int {
	var candidates []int
	var open int64

	// The memory available to tiered topics is this worker's part of what is free, and all that they hold now.
	available := in.ownPart(in.Memory.Ceiling() - in.Memory.Used)
	for i, p := range in.Partitions {
		if p.Config.RemoteCopyDisable {
			continue
		}
		available += p.totalBytes()
		if p.Status.Length > 0 {
			open += p.OpenBytes
			candidates = append(candidates, i)
		}
	}

	// If Redis is full, what the topics hold has not become available: an open transaction or a failing table may pin
	// it. Anything that is worth a commit is then sealed.
	if in.Memory.Full() {
		available = 0
	}
	if open < max(available/openShare, MinSealBytes(in.Memory)) {
		return nil
	}
	return pickLargest(candidates, open, func(i int) int64 { return in.Partitions[i].OpenBytes })
}

// pickLargest picks the largest of the open segments that together have open bytes, and leaves the smallest to grow.
func pickLargest(candidates []int, open int64, openBytes func(int) int64) (picked []int) {
	slices.SortStableFunc(candidates, func(a, b int) int { return cmp.Compare(openBytes(b), openBytes(a)) })
	left := open
	for _, i := range candidates {
		if left <= open/leftOpenShare {
			break
		}
		picked = append(picked, i)
		left -= openBytes(i)
	}
	return picked
}
