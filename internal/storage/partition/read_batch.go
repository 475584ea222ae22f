package partition

import (
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// accepts reports whether the consumer may get a stored batch with this codec unchanged.
func (r *ReadRequest) accepts(codec batch.Codec) bool {
	return !r.AppendTimeHeader && (!r.NoZstd || codec != batch.Zstd) &&
		(!r.Values.FetchUncompressed || codec == batch.None)
}

// takeBatch appends a stored batch whole, even if it begins below the requested offset: consumers skip those records.
// It rebuilds the batch only for a consumer that cannot accept it unchanged.
func (a *assembler) takeBatch(e *redisstream.Entry) bool {
	a.txn = e.Txn
	h, _ := batch.Peek(e.Batch)
	// A compacted batch may have no record left from the requested offset on, and some clients stall on such a
	// response.
	inGaps := h.BaseOffset < a.request.Offset && int64(h.Count) <= h.LastOffset-h.BaseOffset
	if inGaps || !a.request.accepts(h.Codec) {
		return a.rebuildBatch(e)
	}
	if !a.beginBatch(len(e.Batch)) {
		return false
	}
	a.out = append(a.out, e.Batch...)
	a.lastBatch = len(e.Batch)
	a.values.storedBytes += e.Size
	a.values.plainBytes += e.Size
	return true
}

// takeMarker appends a marker's control batch.
func (a *assembler) takeMarker(e *redisstream.Entry) bool {
	if !a.beginBatch(batch.MarkerSize) {
		return false
	}
	epoch, _ := epochOf(a.epochs, e.LastOffset)
	a.out = batch.AppendMarker(a.out, e.Control, e.LastOffset, int64(e.ID.Ms), epoch)
	return true
}

// beginBatch ends the batch being rebuilt, and reports whether another batch of the given size fits.
func (a *assembler) beginBatch(bytes int) bool {
	a.flush()
	size := a.size()
	return size+bytes <= a.limit || size == 0 && a.atLeastOne
}

func (a *assembler) rebuildBatch(e *redisstream.Entry) bool {
	before := a.size()
	all, err := e.EachRecord(a.request.Offset, func(rec *record.Record) bool {
		return a.takePlain(rec, int64(e.ID.Ms), e.AppendTime)
	})
	if err != nil {
		a.fail(e, err)
	}
	if all {
		a.values.storedBytes += e.Size
		a.values.plainBytes += max(a.size()-before, 1)
	}
	return all
}
