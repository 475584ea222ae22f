package partition

import (
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// Position places a batch of a mirror topic at its own offsets. See docs/adr/mirror-topics.md.
type Position struct {
	// LogEnd is where the log must end, or the batch fails with ErrOutOfOrderSequence. So a retry is never appended
	// twice, and records that Redis has lost never become a gap.
	LogEnd int64
	// Base is the batch's base offset. The offsets from LogEnd up to it stay empty.
	Base int64
}

// Skip moves the log end from one offset to a higher one without records, under the condition of Position.LogEnd. It
// appends a marker without a producer at the last offset, so the log still ends with an entry. done is called as for
// Append.
func (m *Manager) Skip(ref Ref, from, to int64, opt AppendOptions, done func(Appended, error)) {
	p, err := m.get(ref)
	if err != nil {
		done(Appended{}, err)
		return
	}
	pb := p.pendingMarker(Marker{ProducerID: -1}, opt, done)
	pb.opt.At = &Position{LogEnd: from, Base: to - 1}
	p.enqueue(pb)
}

// skipMarker returns the stored form of Skip's marker. Consumers get it as batch.AppendSkipMarker writes it.
func skipMarker() *redisstream.Marker {
	return &redisstream.Marker{Control: record.Control{ProducerID: -1, ProducerEpoch: -1, Commit: true}}
}

// check compares a batch with the log as it is after the group so far.
func (g *appendGroup) check(pb *pendingBatch, producers *producerState) verdict {
	switch at := pb.opt.At; {
	case at == nil:
		return producers.check(pb, g.producers)
	case at.LogEnd != g.end:
		return rejectf(ErrOutOfOrderSequence, "the log ends at offset %d, not at %d", g.end, at.LogEnd)
	}
	return verdict{}
}
