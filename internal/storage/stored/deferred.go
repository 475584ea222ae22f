package stored

import (
	"context"

	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// page counts what one Read has passed on.
type page struct {
	records, bytes int
	encoded        bool
}

// takes reports whether the page has room for another record of a kind.
func (p *page) takes(encoded bool) bool {
	if p.records == 0 {
		return true
	}
	return p.encoded == encoded && p.records < pageRecords && p.bytes < pageBytes
}

// pass adds r.record to the page.
func (r *Reader) pass() {
	r.page.records++
	r.page.bytes += len(r.record.Key) + len(r.record.Value) + len(r.record.Headers)
	r.page.encoded = r.record.Encoded
	r.add(&r.record)
}

func (r *Reader) hasDeferred() bool { return r.batch != nil || r.decoded < len(r.deferred) }

func (r *Reader) dropDeferred() {
	clear(r.deferred)
	r.deferred = r.deferred[:0]
	r.arena.Reset()
	r.decoded, r.prefetched = 0, 0
}

// decodeDeferred passes on the records of the deferred entries, until the page is full.
func (r *Reader) decodeDeferred(ctx context.Context) error {
	for r.hasDeferred() {
		encoded := r.batch == nil && r.deferred[r.decoded].Kind == redisstream.RecordEntry
		if !r.page.takes(encoded) {
			return nil
		}
		if r.batch != nil {
			r.decodeBatch()
		} else if err := r.decodeEntry(ctx); err != nil {
			return err
		}
	}
	return nil
}

// decodeEntry passes on the record of the next deferred entry, or opens its batch.
func (r *Reader) decodeEntry(ctx context.Context) (err error) {
	r.prefetch()
	ahead := r.deferred[r.decoded:r.lookAheadEnd()]
	e := &ahead[0]
	r.decoded++

	if e.Kind == redisstream.RefEntry {
		if _, err := r.resolver.Resolve(ctx, ahead); err != nil {
			return &UnresolvedError{Offset: e.FirstOffset, Err: err}
		}
	}
	// One reply can refer to gigabytes, so an entry must not keep its batch in memory until the next reply.
	defer func() { e.Batch = nil }()

	// A reference does not name its producer. Only the resolved batch shows whether its transaction was aborted.
	if e.Kind == redisstream.BatchEntry && r.omits(e) {
		return nil
	}

	r.beginEntry(e)
	if e.Kind == redisstream.RecordEntry {
		r.pass()
		return nil
	}

	r.batch, err = e.OpenBatch()
	if err != nil {
		return err
	}
	r.cursor.Reset(r.batch)
	return nil
}

func (r *Reader) lookAheadEnd() int { return min(len(r.deferred), r.decoded+lookAhead) }

// prefetch announces the references among the next deferred entries.
func (r *Reader) prefetch() {
	if r.Prefetch == nil {
		return
	}
	for ; r.prefetched < r.lookAheadEnd(); r.prefetched++ {
		if e := &r.deferred[r.prefetched]; e.Kind == redisstream.RefEntry {
			r.Prefetch(e.Ref)
		}
	}
}

// decodeBatch passes on the open batch's records within the range, until the page is full or the batch ends.
func (r *Reader) decodeBatch() {
	for r.page.takes(false) {
		if !r.cursor.Next(&r.record.Record) {
			r.batch.Release()
			r.batch = nil
			return
		}
		if r.span.From <= r.record.Offset && r.record.Offset < r.span.End {
			r.pass()
		}
	}
}
