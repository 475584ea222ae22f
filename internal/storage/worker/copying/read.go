package copying

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/korvet-io/korvet/internal/record"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/tick"
)

var errSegmentMissing = errors.New("a sealed segment in the registry has no records")

// page holds the rows of one Redis reply, with their values as stored. They are valid until the page is recycled.
type page struct {
	rows  []datafile.Row
	arena []byte
	bytes int   // why reading stopped after this page
	plain bool  // the rows come from batches, so their values are not compressed at rest
	err   error // why there is no page after this one
}

// pagePool spares a round over many small partitions from growing pages for each.
var pagePool = sync.Pool{New: func() any { return &page{} }}

// keep copies b into the page's arena. It preserves the difference between nil and empty.
func (p *page) keep(b []byte) []byte {
	if len(b) == 0 {
		return b[:0:0]
	}
	if cap(p.arena)-len(p.arena) < len(b) {
		// Earlier rows keep the old arena alive.
		p.arena = make([]byte, 0, max(redisstream.PageBytes, min(4*cap(p.arena), replyBytes), len(b)))
	}
	from := len(p.arena)
	p.arena = append(p.arena, b...)
	return p.arena[from:len(p.arena):len(p.arena)]
}

// add copies a record into the page.
func (p *page) add(r *record.Record, appendMs uint64) {
	row := datafile.Row{Record: *r, AppendMs: int64(appendMs)}
	row.Key, row.Value, row.Headers = p.keep(r.Key), p.keep(r.Value), p.keep(r.Headers)
	p.rows, p.bytes = append(p.rows, row), p.bytes+len(r.Key)+len(r.Value)+len(r.Headers)
}

// reader reads consecutive sealed segments ahead of its consumer, so that reading from Redis overlaps with encoding. It
// holds two filled pages and a third that is being filled.
type reader struct {
	ctx    context.Context
	redis  LocalTier
	target *tick.Target
	plan   copyPlan

	own   [readAhead + 1]*page
	pages chan *page
	free  chan *page
	stop  context.CancelFunc
	page  *page
	at    int
	// end is the offset up to which the partition was read. It is valid once row has returned no record and no error.
	end      int64
	resolved atomic.Bool // a reference has been read
	omitted  atomic.Bool // a marker or an aborted record has been read

	// These belong to the reading goroutine.
	filled   *page
	scan     redisstream.Scanner
	deferred []redisstream.Entry // the last reply's entries, from its first batch or reference on
	raw      page                // holds their bytes
	batch    []byte              // of the last reference
}

// replyBytes is the size of the replies that the copier asks for. With a remote Redis, round trips limit its speed.
const replyBytes = 1 << 20

// readAhead is the number of filled pages that a reader holds.
const readAhead = 2

func newReader(ctx context.Context, redis LocalTier, t *tick.Target, plan copyPlan) *reader {
	r := &reader{
		redis: redis, target: t, plan: plan, end: plan.end(), pages: make(chan *page, readAhead-1),
		free: make(chan *page, readAhead+1),
	}
	r.scan = redisstream.Scanner{Keys: t.Keys, Next: plan.from, Take: r.take}
	r.scan.TrackAborts(redis, &t.Status)
	r.omitted.Store(t.Config.Mirrored) // its gaps are what the source omitted
	for i := range r.own {
		r.own[i] = pagePool.Get().(*page)
		r.free <- r.own[i]
	}
	r.ctx, r.stop = context.WithCancel(ctx)
	go r.run()
	return r
}

// close stops the reading goroutine and recycles its pages.
func (r *reader) close() {
	r.stop()
	for range r.pages { // until run has ended
	}
	for _, p := range r.own {
		if cap(p.arena) <= replyBytes {
			clear(p.rows[:cap(p.rows)]) // they may point into earlier arenas
			pagePool.Put(p)
		}
	}
}

// run reads all pages.
func (r *reader) run() {
	defer close(r.pages)
	if !r.nextPage() {
		return
	}
	for _, seg := range r.plan.segments {
		err := r.segment(seg)
		if err == nil {
			continue
		}
		if r.ctx.Err() == nil && r.send(r.filled) && !errors.Is(err, errWindowEnds) {
			r.send(&page{err: fmt.Errorf("read segment %d: %w", seg.Number, err)})
		}
		return
	}
}

// nextPage hands the filled page over and takes an empty one. It returns false once the reader is closed.
func (r *reader) nextPage() bool {
	if r.filled != nil && !r.send(r.filled) {
		return false
	}
	select {
	case r.filled = <-r.free:
		*r.filled = page{rows: r.filled.rows[:0], arena: r.filled.arena[:0]}
		return true
	case <-r.ctx.Done():
		return false
	}
}

// send passes a page to the consumer. It returns false once the reader is closed.
func (r *reader) send(p *page) bool {
	select {
	case r.pages <- p:
		return true
	case <-r.ctx.Done():
		return false
	}
}

// openSegment positions a scanner at its next offset in a segment.
func openSegment(ctx context.Context, redis LocalTier, scan *redisstream.Scanner, seg redisstream.Segment) error {
	stream := scan.Keys.Segment(seg.Number)
	var from redisstream.ID
	if scan.Next > seg.Base {
		id, found, err := redis.Seek(ctx, stream, scan.Next)
		if err != nil {
			return err
		}
		if found { // otherwise the segment's last records, or all of them, were removed
			from = id
		}
	}
	scan.Open(stream, from)
	if scan.End, scan.PageBytes = seg.Last+1, replyBytes; seg.HasReferences() {
		scan.PageBytes = redisstream.PageBytes // a decoded reference is several times its size in the reply
	}
	return nil
}

// segment reads one segment's pages.
func (r *reader) segment(seg redisstream.Segment) error {
	scan := &r.scan
	err := openSegment(r.ctx, r.redis, scan, seg)
	for more := true; more && err == nil; {
		more, err = scan.Read(r.ctx, r.redis)
		if errors.Is(err, redisstream.ErrUnsupportedEntry) {
			err = fmt.Errorf("%w: %w", errUnreadable, err)
		}
		if err = cmp.Or(r.decodeDeferred(), err); err == nil && !r.nextPage() {
			return context.Cause(r.ctx)
		}
	}
	if err == nil && scan.Next < scan.End {
		err = r.stillExists(scan.Keys.Segment(seg.Number))
	}
	scan.Next = scan.End
	return err
}

// stillExists returns errSegmentMissing unless a stream has entries. A stream that disappears while it is read must not
// be mistaken for a segment whose last records were removed.
func (r *reader) stillExists(stream string) error {
	_, found, err := r.redis.Seek(r.ctx, stream, 0)
	if err == nil && !found {
		return errSegmentMissing
	}
	return err
}

// take adds an entry's record to the page that is being filled.
func (r *reader) take(e *redisstream.Entry) bool {
	if r.omits(e) {
		return true
	}
	if e.Kind == redisstream.RecordEntry && len(r.deferred) == 0 {
		r.filled.add(&e.Record, e.ID.Ms)
	} else {
		r.deferEntry(e)
	}
	return true
}

// peek returns the next record without advancing. It returns nil after the last record, or with an error.
func (r *reader) peek() (*datafile.Row, error) {
	for r.page == nil || r.at == len(r.page.rows) {
		if r.page != nil {
			if r.page.err != nil {
				return nil, r.page.err
			}
			if cap(r.page.arena) > replyBytes { // grown for a large record
				r.page.arena = nil
			}
			r.free <- r.page
		}
		var more bool
		if r.page, more = <-r.pages; !more {
			return nil, context.Cause(r.ctx)
		}
		r.at = 0
	}
	return &r.page.rows[r.at], nil
}

// buffered returns the record that peek returned and the rest of its page.
func (r *reader) buffered() []datafile.Row { return r.page.rows[r.at:] }

// advance moves past the record that peek returned.
func (r *reader) advance() { r.at++ }
