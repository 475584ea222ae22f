package redisstream

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/resp"
)

// CompactionState is a partition's compaction progress, as stored in the registry. It is zero if the log was never
// compacted.
type CompactionState struct {
	FirstDirty      int64             // first offset that no pass has processed
	CleanBeforeMs   uint64            // all records appended before this time are below FirstDirty
	CleanRecords    int64             // number of records that remain below FirstDirty
	LastPassMs      uint64            // when the last pass ended, in ms on Redis's clock
	MaxClean        TimestampOffset   // largest timestamp among them
	Tombstones      []TombstoneRange  // those that remain, in offset order
	Densities       map[int64]Density // by segment number: the density before compaction removed entries
	PendingRewrites map[int64]string  // by segment number: the fill percentage of streams that await a rewrite
	// Moving means that a rewrite is moving the entries of the next stream to the sealed segment MoveTarget.
	Moving     bool
	MoveTarget int64
}

// TimestampOffset is a set of records' largest timestamp and the first offset that has it. Offset is -1 for an
// empty set.
type TimestampOffset struct {
	Known      bool
	Ms, Offset int64
}

// TombstoneRange counts the tombstones that one or a few passes found. They may be removed once consumers have had time
// to see them.
type TombstoneRange struct {
	End     int64  // they lie below this offset, and at or above the previous element's End
	FoundMs uint64 // when the pass ended
	Count   int64
}

// Density is a stream's number of entries and of radix tree nodes.
type Density struct{ Entries, Nodes int64 }

// Fill returns the entries per node relative to an earlier density. 1 means unchanged.
func (d Density) Fill(before Density) float64 {
	if d.Nodes == 0 || before.Entries == 0 || before.Nodes == 0 {
		return 1
	}
	return float64(d.Entries) / float64(d.Nodes) / (float64(before.Entries) / float64(before.Nodes))
}

// Registry fields that hold the compaction state.
const (
	cleanField      = "clean"
	tombstonesField = "tombstones"
	movingField     = "moving"
	densePrefix     = "dense:"
	holesPrefix     = "holes:"
)

// parseField parses one registry field. An invalid one counts as absent, because compacting from the log start is
// always correct.
func (c *CompactionState) parseField(name string, value resp.Value) {
	switch {
	case name == cleanField:
		var r CompactionState
		n, _ := fmt.Sscan(value.Str, &r.FirstDirty, &r.CleanBeforeMs, &r.CleanRecords, &r.LastPassMs, &r.MaxClean.Ms,
			&r.MaxClean.Offset)
		if n >= 4 && r.FirstDirty >= 0 {
			c.FirstDirty = r.FirstDirty
			c.CleanBeforeMs = r.CleanBeforeMs
			c.CleanRecords = r.CleanRecords
			c.LastPassMs = r.LastPassMs
		}
		if n == 6 && r.FirstDirty >= 0 {
			c.MaxClean = TimestampOffset{Known: true, Ms: r.MaxClean.Ms, Offset: r.MaxClean.Offset}
		}
	case name == movingField:
		target, err := strconv.ParseInt(value.Str, 10, 64)
		c.Moving, c.MoveTarget = err == nil, target
	case name == tombstonesField:
		c.Tombstones = parseTombstones(value.Str)
	case strings.HasPrefix(name, densePrefix):
		var d Density
		stream, err := strconv.ParseInt(name[len(densePrefix):], 10, 64)
		if n, bad := fmt.Sscan(value.Str, &d.Entries, &d.Nodes); err == nil && bad == nil && n == 2 {
			if c.Densities == nil {
				c.Densities = map[int64]Density{}
			}
			c.Densities[stream] = d
		}
	case strings.HasPrefix(name, holesPrefix):
		if stream, err := strconv.ParseInt(name[len(holesPrefix):], 10, 64); err == nil {
			if c.PendingRewrites == nil {
				c.PendingRewrites = map[int64]string{}
			}
			c.PendingRewrites[stream] = value.Str
		}
	}
}

func parseTombstones(text string) (all []TombstoneRange) {
	for word := range strings.FieldsSeq(text) {
		var t TombstoneRange
		if n, err := fmt.Sscanf(word, "%d:%d:%d", &t.End, &t.FoundMs, &t.Count); n != 3 || err != nil {
			return nil
		}
		all = append(all, t)
	}
	return all
}

func (c *CompactionState) text() string {
	text := fmt.Sprintf("%d %d %d %d", c.FirstDirty, c.CleanBeforeMs, c.CleanRecords, c.LastPassMs)
	if c.MaxClean.Known {
		text += fmt.Sprintf(" %d %d", c.MaxClean.Ms, c.MaxClean.Offset)
	}
	return text
}

func (c *CompactionState) tombstonesText() string {
	words := make([]string, len(c.Tombstones))
	for i, t := range c.Tombstones {
		words[i] = fmt.Sprintf("%d:%d:%d", t.End, t.FoundMs, t.Count)
	}
	return strings.Join(words, " ")
}

// Fields returns the registry fields and values that store c. For segments that status no longer has, it returns
// empty values, which delete their fields. open is the number of the open segment.
func (c *CompactionState) Fields(status *PartitionStatus, open int64) []string {
	args := []string{cleanField, c.text(), tombstonesField, c.tombstonesText()}
	for number, fill := range c.PendingRewrites {
		args = append(args, holesPrefix+redisio.Decimal(number), fill)
	}
	for number := range status.Compaction.Densities {
		sealed := slices.ContainsFunc(status.Segments, func(s Segment) bool { return s.Number == number })
		if number != open && !sealed {
			n := redisio.Decimal(number)
			args = append(args, densePrefix+n, "", holesPrefix+n, "")
		}
	}
	return args
}
