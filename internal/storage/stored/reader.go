package stored

import (
	"cmp"
	"context"
	"errors"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/storage/l0/l0ref"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

const (
	// pageRecords and pageBytes bound a page of decoded batches, whose records may be empty or highly compressed.
	pageRecords = 4096
	pageBytes   = ReplyBytes / 2
	// lookAhead is how many entries ahead references are prefetched or resolved.
	lookAhead = 256
)

// ErrSegmentMissing means that a sealed segment was dropped or lost before it was read to its end.
var ErrSegmentMissing = errors.New("a sealed segment in the registry has no records")

// Record is a record as Redis or an L0 object holds it.
type Record struct {
	record.Record
	AppendMs int64
	// Encoded means that the value needs a ValueDecoder. Values in batches are not compressed at rest.
	Encoded bool
	// Aborted is only set if the Reader has KeepAborted.
	Aborted bool
	Txn     record.Txn
}

// Reader iterates over the committed records of a Range in offset order, a page at a time. It follows the open segment
// when that is sealed. Offsets that fall below the local start during the read may be skipped without an error.
//
// A Reader is not safe for concurrent use, and need not be closed.
type Reader struct {
	// KeepAborted, if set before the first Read, makes it pass aborted records too.
	KeepAborted bool
	// Prefetch, if set before the first Read, is told of each reference that will be resolved soon. It must not block.
	Prefetch func(l0ref.Ref)
	// Marker, if set before the first Read, is told of each transaction marker, possibly before the records that precede
	// it. If the open segment is sealed meanwhile, markers can repeat. It must not block.
	Marker func(offset int64, marker record.Control)

	log      Log
	resolver Resolver
	span     Range
	omitted  bool

	segments []redisstream.Segment // not yet read to their end
	segment  redisstream.Segment   // of the last reply
	scan     redisstream.Scanner
	scanning bool  // scan is positioned in segments[0]
	failure  error // of the last reply; it is returned after the records that precede it

	// An entry is deferred if it needs more work than may be done while a connection is held. So are those after it.
	deferred   []redisstream.Entry
	arena      Arena // holds their bytes
	decoded    int   // how many of them have been started
	prefetched int
	batch      *batch.Batch // the one that cursor is in, or nil
	cursor     batch.Cursor

	page   page
	record Record // the one that is passed to add
	add    func(*Record)
}

// NewReader returns a reader of a range. It makes no request yet.
func NewReader(log Log, resolver Resolver, span Range) *Reader {
	r := &Reader{log: log, resolver: resolver}
	r.begin(span)
	return r
}

func (r *Reader) begin(span Range) {
	r.span = span
	r.segments = span.segments()
	r.scanning = false
	r.scan = redisstream.Scanner{Keys: span.Keys, Next: span.From, Take: r.take}
	r.scan.TrackAborts(r.log, span.Status)
}

// Segment returns the number of the segment that the last Read was in.
func (r *Reader) Segment() int64 { return r.segment.Number }

// Omitted reports whether a marker or an aborted record has been left out so far.
func (r *Reader) Omitted() bool { return r.omitted }

// Read passes the records of the next page to add, and reports whether there may be more. A page may be empty, and its
// records agree in Encoded. add must not block, because a connection may be held. A record is valid until add returns.
//
// The records that were passed before an error are good. An error wraps redisstream.ErrUnsupportedEntry if an entry is
// damaged. After ErrSegmentMissing or an UnresolvedError, a caller that tolerates the gap may read on.
func (r *Reader) Read(ctx context.Context, add func(*Record)) (more bool, err error) {
	r.page = page{}
	r.add = add
	if !r.hasDeferred() && r.failure == nil {
		if len(r.segments) == 0 {
			return false, nil
		}
		r.failure = r.readReply(ctx)
	}
	if err := r.decodeDeferred(ctx); err != nil {
		return true, err
	}
	if r.hasDeferred() {
		return true, nil
	}
	err = r.failure
	r.failure = nil
	return len(r.segments) > 0, err
}

// readReply reads one reply from the first remaining segment.
func (r *Reader) readReply(ctx context.Context) error {
	r.dropDeferred()
	r.segment = r.segments[0]
	if !r.scanning {
		if err := r.span.position(ctx, r.log, &r.scan, r.segment); err != nil {
			return err
		}
		r.scanning = true
	}
	from := r.scan.Next
	more, err := r.scan.Read(ctx, r.log)
	if isOpen(r.segment) {
		sealed, err := r.followSeal(ctx, from)
		if sealed || err != nil {
			r.dropDeferred()
			return err
		}
	}
	if more || err != nil {
		return err
	}
	return r.endSegment(ctx)
}

// followSeal checks whether the open segment has been sealed. The last reply, which was to begin at an offset, may then
// have come from its successor, so reading begins again there.
func (r *Reader) followSeal(ctx context.Context, from int64) (sealed bool, err error) {
	statuses, err := r.log.ReadStatuses(ctx, []redisstream.Keys{r.span.Keys})
	if err != nil {
		return false, err
	}
	status := &statuses[0]
	if status.Err != nil || status.Open == r.span.Status.Open {
		return false, status.Err
	}
	r.begin(Range{Keys: r.span.Keys, Status: status, From: max(from, status.LocalStart), End: r.span.End})
	return true, nil
}

// endSegment moves on to the next segment. A sealed segment whose stream has disappeared must not be mistaken for one
// whose last records were removed.
func (r *Reader) endSegment(ctx context.Context) error {
	endedEarly := r.scan.Next < r.scan.End
	r.scan.Next = r.scan.End
	r.segments = r.segments[1:]
	r.scanning = false
	if !endedEarly || isOpen(r.segment) {
		return nil
	}
	_, found, err := r.log.Seek(ctx, r.span.stream(r.segment), 0)
	if !found {
		return cmp.Or(err, ErrSegmentMissing)
	}
	return err
}

// take receives an entry while the connection is held. Plain records of a sealed segment are passed on without a copy.
func (r *Reader) take(e *redisstream.Entry) bool {
	if e.Kind == redisstream.ControlEntry && r.Marker != nil {
		r.Marker(e.LastOffset, e.Control)
	}
	if r.omits(e) {
		return true
	}
	if e.Kind == redisstream.RecordEntry && len(r.deferred) == 0 && !isOpen(r.segment) {
		r.beginEntry(e)
		r.pass()
		return true
	}
	kept := *e
	kept.Batch = r.arena.copy(e.Batch)
	r.arena.Keep(&kept.Record)
	r.deferred = append(r.deferred, kept)
	return true
}

// omits reports whether an entry gives no records because it is a marker or aborted.
func (r *Reader) omits(e *redisstream.Entry) bool {
	aborted := !r.KeepAborted && r.scan.Aborted(e)
	if e.Kind != redisstream.ControlEntry && !aborted {
		return false
	}
	r.omitted = true
	return true
}

// beginEntry sets r.record from an entry. For a batch, the cursor then fills in each record.
func (r *Reader) beginEntry(e *redisstream.Entry) {
	r.record.Record = e.Record
	r.record.AppendMs = int64(e.ID.Ms)
	r.record.Txn = e.Txn
	r.record.Encoded = e.Kind == redisstream.RecordEntry
	r.record.Aborted = r.KeepAborted && r.scan.Aborted(e)
}
