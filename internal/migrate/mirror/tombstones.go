package mirror

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/record/rebatch"
)

// Compaction removes a tombstone after delete.retention.ms. A copy that has been away for longer finds only a gap, and
// the mirror would keep the deleted key for good. So it passes no gap that may have held a tombstone before it has
// compared the keys of both sides. See docs/adr/mirror-topics.md.

// deletions tracks whether a partition's copy can have missed a tombstone.
type deletions struct {
	// safeSince is a time, in Unix ms, at which the source still had every tombstone that the target needs.
	safeSince atomic.Int64
	checkedTo int64           // the gaps below are accounted for
	restored  []record.Record // tombstones to copy even if the source no longer has them, by offset
	sentTo    int64           // the highest log end that this run has given the target

	due     bool // the copy waits for a check
	results chan keyCheck
	cancel  context.CancelFunc // of the running check, or nil
}

// stopCheck abandons the running check.
func (d *deletions) stopCheck() {
	if d.cancel != nil {
		d.cancel()
	}
	d.cancel, d.results = nil, nil
}

// continueAt forgets what is known if the target has lost records, or another run has added some.
func (d *deletions) continueAt(p *partition) {
	if p.sent < p.end.Load() || p.sent > d.sentTo {
		d.stopCheck()
		d.safeSince.Store(0)
		d.checkedTo = 0
		d.restored = nil
		d.sentTo = p.sent
	}
	if p.sent <= p.start.Load() { // an empty log needs no tombstone
		d.safeSince.Store(time.Now().UnixMilli())
	}
}

// mayPass reports whether the gaps below an offset are harmless. It allows half of the tombstones' time, because the
// setting and the clocks are not exact.
func (d *deletions) mayPass(t *topic, gapsEnd int64) bool {
	return !t.compacted || gapsEnd <= d.checkedTo || time.Now().UnixMilli()-d.safeSince.Load() < t.tombstoneMs/2
}

// lastGapEnd returns an offset after the last one for which a response has no record or transaction marker, or 0
// for none.
func lastGapEnd(resp *kmsg.FetchResponseTopicPartition, from int64) (end int64) {
	data := resp.RecordBatches
	if batch.BeginsWithOldMessage(data) { // compressed messages do not show their offsets
		return max(resp.LastStableOffset, resp.HighWatermark)
	}
	for h := range eachBatch(data) {
		if h.LastOffset >= from && (h.BaseOffset > from || h.Span() != int64(h.Count)) {
			end = h.LastOffset + 1
		}
		from = max(from, h.LastOffset+1)
	}
	return end
}

// restore adds the restored tombstones to the batches of the offsets [from, next). It may end before next, so that the
// result is not much larger than a response.
func (d *deletions) restore(batches []byte, from, next int64) (_ []byte, end int64, _ error) {
	pending := d.restored[d.search(from):d.search(next)]
	if len(pending) == 0 {
		return batches, next, nil
	}
	size := 0
	for i, r := range pending {
		if size > minFetchBytes {
			pending, next = pending[:i], r.Offset
			break
		}
		size += len(r.Key) + len(r.Headers) + batch.HeaderSize
	}
	var out rebatch.Builder
	putBefore := func(offset int64) {
		for ; len(pending) > 0 && pending[0].Offset < offset; pending = pending[1:] {
			out.Finish()
			out.Put(&pending[0], batch.None)
			out.Finish()
		}
	}
	for _, raw := range eachBatch(batches) {
		err := eachRecord(raw, func(r *record.Record, codec batch.Codec) {
			putBefore(r.Offset)
			if len(pending) > 0 && pending[0].Offset == r.Offset { // the source still has it
				pending = pending[1:]
			}
			if from <= r.Offset && r.Offset < next {
				out.Put(r, codec)
			}
		})
		if err != nil {
			return nil, from, err
		}
		out.Finish()
	}
	putBefore(next)
	return out.Finish(), next, nil
}

// search returns the number of restored tombstones below an offset.
func (d *deletions) search(offset int64) int {
	i, _ := slices.BinarySearchFunc(d.restored, offset, func(r record.Record, offset int64) int {
		return cmp.Compare(r.Offset, offset)
	})
	return i
}

// detached returns a tombstone that shares no memory with a response.
func detached(r *record.Record) record.Record {
	return record.Record{
		Offset: r.Offset, Timestamp: r.Timestamp, LogAppendTime: r.LogAppendTime,
		Key: bytes.Clone(r.Key), Headers: bytes.Clone(r.Headers),
	}
}
