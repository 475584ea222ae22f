package retryorder

import (
	"hash/maphash"

	"github.com/korvet-io/korvet/internal/record/batch"
)

// maxGaps bounds the memory of one connection's Gaps to about a megabyte.
const maxGaps = 16384

// Gaps remembers which batches of idempotent producers were refused on one connection before they reached their
// partition. The partition knows nothing of those, and would take the batches behind them for out of order.
//
// The zero value is ready for use. Only the connection's reader may use it.
type Gaps struct {
	seed maphash.Seed
	last map[uint64]batch.Sequence // the latest refused batch, by a hash of its partition and producer
}

func (g *Gaps) slot(key Key, producerID int64) uint64 {
	return maphash.Comparable(g.seed, key) ^ uint64(producerID)
}

// Refused records a batch that has not reached its partition.
func (g *Gaps) Refused(key Key, s batch.Sequence) {
	if g.last == nil || len(g.last) >= maxGaps {
		g.seed = maphash.MakeSeed()
		g.last = map[uint64]batch.Sequence{}
	}
	g.last[g.slot(key, s.ProducerID)] = s
}

// Admit reports whether a batch may go to its partition. It may not if it continues after a refused one. The gap ends
// as soon as the producer goes back to any sequence that it has sent, or begins a new epoch, so a producer that does
// not repeat the refused batch is delayed by one retry.
func (g *Gaps) Admit(key Key, s batch.Sequence) bool {
	if len(g.last) == 0 {
		return true
	}

	slot := g.slot(key, s.ProducerID)
	last, found := g.last[slot]
	if found && s.Epoch == last.Epoch && batch.SequenceAfter(s.First, last.First) {
		return false
	}
	delete(g.last, slot)
	return true
}
