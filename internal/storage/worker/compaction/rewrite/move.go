package rewrite

import (
	"context"
	_ "embed"

	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

//go:embed scripts/compact_move.lua
var compactMoveLua string

var compactMoveScript = redisstream.NewRestructuringScript(compactMoveLua)

// StreamMove is a rewrite that needs no memory for a copy. It moves the stream's oldest entries, step by step, to a
// sealed segment just before it, which finally takes the stream's place. A partition has at most one move. A move
// renumbers the partition's streams, so any status read earlier is outdated; the Writer is kept current.
type StreamMove struct {
	writer   *Writer
	target   int64   // number of the segment that receives the entries; the source has the next
	base     int64   // first offset after the segment before the target
	renumber []int64 // the source and all later streams, until the first step
}

// NewMove prepares the move of one of the partition's streams.
func (w *Writer) NewMove(status *redisstream.PartitionStatus, number int64) *StreamMove {
	m := &StreamMove{writer: w, target: w.Open, base: baseOf(status, number)}
	for _, seg := range status.Segments {
		if seg.Number >= number {
			m.renumber = append(m.renumber, seg.Number)
		}
	}
	m.renumber = append(m.renumber, w.Open)
	return m
}

// ResumeMove continues the move that the status shows as unfinished.
func (w *Writer) ResumeMove(status *redisstream.PartitionStatus) *StreamMove {
	target := status.Compaction.MoveTarget
	return &StreamMove{writer: w, target: target, base: baseOf(status, target)}
}

// baseOf returns the first offset after the segments before a stream.
func baseOf(status *redisstream.PartitionStatus, number int64) (base int64) {
	for _, seg := range status.Segments {
		if seg.Number < number {
			base = seg.Last + 1
		}
	}
	return base
}

// Source returns the current number of the stream whose entries are moved. It is valid after the first step.
func (m *StreamMove) Source() int64 { return m.target + 1 }

// Replace moves the entries up to id, and gives that entry another batch. Ids must rise from call to call.
func (m *StreamMove) Replace(ctx context.Context, id redisstream.ID, batch []byte) error {
	return m.run(ctx, id.String(), string(batch))
}

// Finish moves the remaining entries and returns the number of the rewritten stream.
func (m *StreamMove) Finish(ctx context.Context) (number int64, err error) {
	open := len(m.renumber) == 1
	if m.renumber == nil {
		open = m.Source() == m.writer.Open
	}
	if err := m.run(ctx, "", ""); err != nil || !open {
		return m.target, err
	}
	return m.writer.Open, nil
}

// run repeats the script until the entry with ID stop is moved or, if stop is empty, until all entries are. A move
// cannot be abandoned. If writers outpace it, it ends once Redis is full and holds them back.
func (m *StreamMove) run(ctx context.Context, stop, batch string) error {
	var pace pace
	for w := m.writer; ; {
		entries, bytes := pace.limits()
		args := []string{
			redisio.Decimal(w.Open), redisio.Decimal(m.target), redisio.Decimal(m.base),
			entries, bytes, stop, batch, redisstream.MirrorPrefix,
		}
		for _, number := range m.renumber {
			args = append(args, redisio.Decimal(number))
		}
		result, v, err := w.run(ctx, "move entries", compactMoveScript, m.keys(), args...)
		if err != nil {
			return err
		}
		w.Open = v[0].Int
		m.renumber = nil
		if result != "MORE" {
			return nil
		}
		if stop == "" {
			pace.record(v[1].Int, v[2].Int)
		}
	}
}

func (m *StreamMove) keys() []string {
	k := m.writer.Keys
	source := m.writer.Stream(m.Source())
	if len(m.renumber) == 1 {
		source = k.Stream
	}
	keys := []string{source, k.Times(m.Source()), k.Segment(m.target), k.Times(m.target)}
	for i, old := range m.renumber {
		if old != m.writer.Open {
			next := m.Source() + int64(i)
			keys = append(keys, k.Segment(old), k.Segment(next), k.Times(old), k.Times(next))
		}
	}
	return keys
}
