package partition

import (
	"context"
	"errors"
	"fmt"

	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// readLocal rebuilds batches from Redis's entries. rebuilt is false if all of them were stored as batches.
func (r *logReader) readLocal(
	ctx context.Context, s snapshot, req ReadRequest, dst []byte,
) (out []byte, rebuilt bool, err error) {
	a := assemblers.Get().(*assembler)
	defer assemblers.Put(a)
	a.begin(s.epochs, req, dst, r.env.MaxValueBytes)
	a.values.Topic = r.topicDictionaries(req.Values)
	err = r.scanValues(ctx, s, req.Offset, a)
	out = a.finish()
	if closeErr := r.closed(); closeErr != nil { // the records may belong to a re-created topic
		return dst, false, closeErr
	}
	switch {
	case err != nil && len(out) > len(dst): // return the complete batches read before the error
		err = nil
	case errors.Is(err, ErrCorruptValue):
		r.reportCorrupt(ctx, &a.values, err)
	}
	return out, a.rebuilt, err
}

// pageSize returns how many bytes to request from Redis at once.
func (r *logReader) pageSize(want int) int {
	return min(max(want, 1024), r.env.ReadReplyBytes)
}

// scan passes the entries with offsets in [offset, end) to the sink, in order, until it has enough. Foreign entries are
// skipped.
//
// Missing offsets are either a hole or a sign that the segment was sealed or dropped. They count as a hole only if the
// registry, read after the page, still maps them to the same stream, or if the page began with the previous page's last
// entry.
func (r *logReader) scan(ctx context.Context, s snapshot, offset, end int64, sink entrySink) error {
	f := scanFilter{next: offset, end: end, sink: sink}
	for registry := s.registry; f.next < end && !f.done && sink.remaining() >= 0; {
		if f.next < registry.LocalStart {
			return &tieredError{registry}
		}
		page, err := r.scanPage(ctx, registry, &f, r.pageSize(sink.remaining()))
		if err != nil {
			return err
		}
		if f.holes {
			r.cache.holes.Store(true)
		}
		if page.Entries > 0 && f.gapEnd == 0 {
			r.cache.positions.save(f.next, f.last)
			continue
		}
		if !f.anchored {
			before := registry
			if registry, err = r.reload(ctx); err != nil {
				return err
			}
			if !sameStream(before, registry, f.next) {
				continue
			}
		}
		switch segment := registry.SegmentOf(f.next); {
		case f.gapEnd > 0:
			f.holeEnd = f.gapEnd
		case segment >= 0:
			f.next = registry.Segments[segment].Last + 1
		default:
			return nil
		}
	}
	return nil
}

// sameStream reports whether the stream that held offset in the earlier registry was neither renamed nor dropped before
// the later one.
func sameStream(earlier, later *redisstream.PartitionStatus, offset int64) bool {
	i, j := earlier.SegmentOf(offset), later.SegmentOf(offset)
	switch {
	case offset < later.LocalStart:
		return false
	case i < 0:
		return j < 0 && earlier.Open == later.Open
	}
	return j >= 0 && earlier.Segments[i].Number == later.Segments[j].Number
}

// scanPage passes one page of entries to the filter, starting at its next offset.
func (r *logReader) scanPage(
	ctx context.Context, registry *redisstream.PartitionStatus, f *scanFilter, bytes int,
) (redisstream.Page, error) {
	f.forwarded, f.gapEnd, f.anchor, f.anchored = 0, 0, redisstream.ID{}, false
	stream := registry.StreamOf(r.keys, f.next)
	from, inclusive := r.cache.positions.find(f.next), false
	if from == (redisstream.ID{}) {
		id, found, err := r.env.localStore.Seek(ctx, stream, f.next)
		if err != nil || !found {
			return redisstream.Page{}, readErrorOrNil(err)
		}
		from, inclusive = id, true
	}
	q := redisstream.PageRequest{Stream: stream, From: from, Inclusive: inclusive, Bytes: bytes}
	if !inclusive && r.cache.holes.Load() {
		f.anchor, q.Overlap = from, true
	}
	page, err := r.env.localStore.ReadPage(ctx, r.keys, &r.cache.positions.sizes, q, f)
	if f.err != nil {
		return page, fmt.Errorf("%w: %w", ErrCorruptValue, f.err)
	}
	if f.anchored {
		page.Entries--
	}
	return page, readErrorOrNil(err)
}

// entrySink receives the log's entries in offset order.
type entrySink interface {
	// take reports whether it took the entry and wants more.
	take(e *redisstream.Entry) bool
	// remaining returns how many more bytes the sink wants. If it is negative, no further page is read.
	remaining() int
}

// scanFilter forwards the entries that belong to the log to a sink, and detects gaps.
type scanFilter struct {
	next, end int64 // offsets still to forward
	sink      entrySink
	holeEnd   int64          // missing offsets below it are known to be a hole
	gapEnd    int64          // offset of the page's first entry if an unexplained gap precedes it, else 0
	forwarded int            // entries forwarded from this page
	done      bool           // the end was reached, or the sink wants no more
	last      redisstream.ID // newest entry handled
	holes     bool           // offsets were missing between entries
	anchor    redisstream.ID // the previous page's last entry; if it recurs, the stream is still the same
	anchored  bool           // the anchor recurred
	err       error          // an entry could not be decoded
}

// BeginReply forgets what earlier replies showed: only a gap between two entries of one reply is certainly a hole.
func (f *scanFilter) BeginReply() { f.forwarded, f.anchored = 0, false }

// PutEntry implements redisstream.EntrySink.
func (f *scanFilter) PutEntry(e *redisstream.Entry) bool {
	offset := e.FirstOffset
	switch {
	case f.done:
		return false
	case e.Skipped(f.next):
		f.last = e.ID
		if e.ID == f.anchor {
			f.anchored = true
		}
		return true
	case offset > max(f.next, f.holeEnd) && f.forwarded == 0 && !f.anchored:
		f.gapEnd = offset
		return false
	case offset < f.end && e.Err() != nil:
		f.err = e.Err()
		return false
	case offset >= f.end || !f.sink.take(e):
		f.done = true
		return false
	}
	f.forwarded++
	f.holes = f.holes || offset > f.next
	f.next = e.LastOffset + 1
	f.last = e.ID
	return true
}
