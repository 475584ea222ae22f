// Package rebatch turns the batches that were read from one log into those that another log takes at the same offsets.
package rebatch

import (
	"cmp"
	"slices"

	"github.com/korvet-io/korvet/internal/record/batch"
)

// Abort is an aborted transaction, as a fetch reports it.
type Abort struct{ ProducerID, First int64 }

// Committed returns the batches of a fetch that hold committed records from an offset on, and the offset after all that
// the fetch covers. It reuses the memory of data, and decompresses nothing. It stops at a message of magic 0 or 1.
func Committed(data []byte, aborts []Abort, from int64) (batches []byte, next int64, _ error) {
	slices.SortFunc(aborts, func(a, b Abort) int { return cmp.Compare(a.First, b.First) })
	aborting := map[int64]bool{}
	kept := 0
	next = from

	for at := 0; batch.FrameSize(data[at:]) > 0 && !batch.BeginsWithOldMessage(data[at:]); {
		h, whole := batch.Peek(data[at:])
		if !whole {
			return nil, from, batch.ErrCorrupt
		}
		for ; len(aborts) > 0 && aborts[0].First <= h.LastOffset; aborts = aborts[1:] {
			aborting[aborts[0].ProducerID] = true
		}

		raw := data[at : at+h.Size]
		switch txn := batch.TxnOf(raw); {
		case batch.IsControl(raw):
			delete(aborting, txn.ProducerID)
		case h.Count == 0, h.LastOffset < from, txn.Transactional && aborting[txn.ProducerID]:
		case kept == at:
			kept += h.Size
		default:
			kept += copy(data[kept:], raw)
		}
		at += h.Size
		next = max(next, h.LastOffset+1)
	}
	return data[:kept], next, nil
}
