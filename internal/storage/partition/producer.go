package partition

import (
	"github.com/korvet-io/korvet/internal/record/batch"
)

// windowSize is how many batches are tracked per producer. As in Kafka, a client has at most five in flight.
const windowSize = 5

// batchMeta describes one appended batch of an idempotent producer.
type batchMeta struct {
	first, last int32 // sequence numbers
	base        int64 // offset of the first record
	ms          int64 // append time; -1 if unknown
}

// producer is the state of one producer id.
type producer struct {
	epoch  int16
	n      uint8                 // valid entries of window
	window [windowSize]batchMeta // oldest first
	usedMs int64                 // Redis's time of the last append
	// timestamp is the largest record timestamp of the last batch.
	timestamp int64
	txn       txnState
}

// add records an appended batch.
func (p *producer) add(b *batch.Batch, base, nowMs, timestamp int64) {
	if b.ProducerEpoch != p.epoch {
		*p = producer{epoch: b.ProducerEpoch, txn: p.txn}
	}
	if p.n == windowSize {
		copy(p.window[:], p.window[1:])
		p.n--
	}
	p.window[p.n] = batchMeta{b.BaseSequence, lastSequence(b), base, nowMs}
	p.n++
	p.usedMs, p.timestamp = nowMs, timestamp
}

// dropVoid removes the batches in a void range. It reports whether any state is left.
func (p *producer) dropVoid(v voidRange) bool {
	kept := uint8(0)
	for _, s := range p.window[:p.n] {
		if s.base < v.from || s.base >= v.to {
			p.window[kept] = s
			kept++
		}
	}
	p.n = kept
	return kept > 0 || p.txn != txnState{}
}

func lastSequence(b *batch.Batch) int32 { return (b.BaseSequence + b.Count - 1) & 0x7fffffff }

func nextSequence(last int32) int32 { return (last + 1) & 0x7fffffff }

// lastBefore reports whether the producer's last batch lies below offset.
func (p *producer) lastBefore(offset int64) bool { return p.n > 0 && p.window[p.n-1].base < offset }
