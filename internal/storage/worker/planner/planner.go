// Package planner decides which open segments the storage worker seals, and which copied ones leave Redis ahead of
// their local retention. It is a pure function: it sends no commands and reads no clock. See docs/adr/memory-pressure.md.
//
// Only sealed segments are copied, so sealing decides when records reach the table. It is a trade-off: each seal leads
// to a commit and a data file, and an early one makes that file small. A segment therefore stays open until there is a
// Reason: Redis needs its memory, it has reached a limit, or its records are due in the table. Outside this
// package, an erasure seals too, and so does retention if expired records wait for their copy.
//
// Under memory pressure, the oldest copied segments are dropped, since consumers are least likely to want them. The
// largest open segments are sealed, since they free the most memory for each file.
package planner

import (
	"cmp"
	"time"

	"github.com/korvet-io/korvet/internal/storage/pressure"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/topicbucket"
	"github.com/korvet-io/korvet/internal/storage/worker/tick"
)

// Reason is why a segment is sealed or dropped.
type Reason uint8

// The reasons can be combined into a set with |. A segment with several gets the first.
const (
	// MemoryPressure means that the shard is above the high-water mark, or was a few seconds ago.
	MemoryPressure Reason = 1 << iota
	// InlineShare means that inline batches are filling their share of the shard.
	InlineShare
	// References means that segments with references are due, and that this one is copied together with them.
	References
	// SegmentLimit means that the segment has reached segment.ms or segment.bytes.
	SegmentLimit
	// TargetLag means that the first record would otherwise reach the table too late.
	TargetLag
	// Requested means that a live table has asked for a copy.
	Requested
)

// Settings are those of the storage worker.
type Settings struct {
	Tick        time.Duration // interval between two checks of all partitions
	HighWater   int           // percent of maxmemory
	InlineBytes int64         // memory of a shard up to which brokers store inline batches in it
}

// Partition is a partition's status with its memory in Redis.
type Partition struct {
	*tick.Target
	OpenBytes   int64
	SealedBytes map[int64]int64 // by segment number
}

func (p Partition) totalBytes() int64 {
	total := p.OpenBytes
	for _, bytes := range p.SealedBytes {
		total += bytes
	}
	return total
}

// Input is all that a plan depends on. The time is that of each partition's status.
type Input struct {
	Settings
	// Reasons are those to consider. The caller names only those for which its statuses and sizes are recent enough.
	Reasons    Reason
	Partitions []Partition

	// MemoryPressure and InlineShare also need the following, and all partitions must be tiered and on that shard.
	Memory  pressure.Usage
	Buckets int // how many this worker holds
}

// ownPart returns this worker's part of some of the shard's bytes. Other workers count on the rest.
func (in *Input) ownPart(bytes int64) int64 { return bytes * int64(in.Buckets) / topicbucket.Count }

// Plan says which segments to seal and which to remove. Its partitions are indexes into Input.Partitions.
type Plan struct {
	Seals []Seal // at most one for a partition
	Drops []Drop // likewise
	// Backlog means that sealed segments wait for their copies, after which another plan may free memory.
	Backlog bool
}

// Seal seals a partition's open segment.
type Seal struct {
	Partition int
	Reason    Reason
}

// Drop removes a partition's oldest records, which the table holds, from Redis.
type Drop struct {
	Partition int
	Reason    Reason
	Segments  []redisstream.Segment // a prefix of the log
	// HeadOnly means that there is one segment, of which only the part below the tiered end is removed.
	HeadOnly bool
}

// Idle reports whether there is nothing to do, and nothing to wait for.
func (p *Plan) Idle() bool { return len(p.Seals) == 0 && len(p.Drops) == 0 && !p.Backlog }

// Make returns the plan. It does not change its input.
func Make(in Input) Plan {
	var plan Plan
	reasons := make([]Reason, len(in.Partitions)) // for sealing each partition; 0 for none
	seal := func(reason Reason, partitions ...int) {
		for _, i := range partitions {
			reasons[i] = cmp.Or(reasons[i], reason)
		}
	}

	// Drops free memory now. Seals free it only in a later plan, after their segments have been copied.
	if in.considers(MemoryPressure) && in.Memory.Limit > 0 {
		plan.Drops = in.dropsAboveHighWater()
		plan.Backlog = in.anyAwaitsCopy()
		seal(MemoryPressure, in.largestOpen()...)
	}
	if in.considers(InlineShare) {
		plan.Backlog = plan.Backlog || in.inlineBacklog()
		seal(InlineShare, in.largestInline()...)
	}
	if in.considers(References) {
		seal(References, in.dueReferences()...)
	}

	lagging := in.laggingTopics()
	for i, p := range in.Partitions {
		if in.considers(SegmentLimit) && p.atSegmentLimit(p.Status.Now) {
			seal(SegmentLimit, i)
		}
		if lagging[p.Ref.ID] && p.Status.Length > 0 {
			seal(TargetLag, i)
		}
		if in.considers(Requested) && p.Status.Length > 0 {
			seal(Requested, i)
		}
		if reasons[i] != 0 {
			plan.Seals = append(plan.Seals, Seal{Partition: i, Reason: reasons[i]})
		}
	}
	return plan
}

func (in *Input) considers(reason Reason) bool { return in.Reasons&reason != 0 }
