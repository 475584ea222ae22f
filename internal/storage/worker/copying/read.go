package copying

import (
	"context"
	"errors"
	"fmt"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/tick"
)

// errGone is a sealed segment whose records are not where the registry says.
var errGone = errors.New("the registry names a sealed segment that has no records")

// page is what one answer of Redis gave, values as they are stored. Its rows are valid until it is given back.
type page struct {
	rows  []datafile.Row
	arena []byte
	next  int64 // offset after the last entry that was looked at
	err   error // why there is no page after this one
}

// keep copies b; nil stays nil, and empty empty.
func (p *page) keep(b []byte) []byte {
	if len(b) == 0 {
		return b[:0:0]
	}
	if cap(p.arena)-len(p.arena) < len(b) {
		p.arena = make([]byte, 0, max(redisstream.PageBytes, min(4*cap(p.arena), replyBytes), len(b))) // rows before keep the old one alive
	}
	from := len(p.arena)
	p.arena = append(p.arena, b...)
	return p.arena[from:len(p.arena):len(p.arena)]
}

// reader reads a stretch of sealed segments, a page ahead of who takes them: so Redis, the reading and the encoding go on
// side by side. Two pages are in memory, and a third that is being read.
type reader struct {
	ctx    context.Context
	redis  Sources
	target *tick.Target
	plan   stretchPlan

	pages  chan *page
	free   chan *page
	stop   context.CancelFunc
	page   *page
	at     int
	filled *page // by take, on the reading goroutine
	scan   redisstream.Scanner
}

// replyBytes is the size of the replies that the copier asks for. With a remote Redis, round trips limit its speed.
const replyBytes = 1 << 20

// readAhead is how many pages wait.
const readAhead = 2

func newReader(ctx context.Context, redis Sources, t *tick.Target, plan stretchPlan) *reader {
	r := &reader{redis: redis, target: t, plan: plan, pages: make(chan *page, readAhead-1), free: make(chan *page, readAhead+1)}
	r.scan = redisstream.Scanner{Keys: t.Keys, Next: plan.from, Take: r.take, PageBytes: replyBytes}
	for range cap(r.free) {
		r.free <- &page{}
	}
	r.ctx, r.stop = context.WithCancel(ctx)
	go r.run()
	return r
}

// close ends the reading.
func (r *reader) close() {
	r.stop()
	for range r.pages { // until run has ended
	}
}

// run reads all pages.
func (r *reader) run() {
	defer close(r.pages)
	for _, seg := range r.plan.segments {
		if err := r.segment(seg); err != nil {
			r.give(&page{err: err})
			return
		}
	}
}

// give hands a page over; false when nobody takes it any more.
func (r *reader) give(p *page) bool {
	select {
	case r.pages <- p:
		return true
	case <-r.ctx.Done():
		return false
	}
}

// segment reads one segment's pages.
func (r *reader) segment(seg redisstream.Segment) error {
	stream, scan := r.target.Keys.Segment(seg.Number), &r.scan
	var from redisstream.ID
	if scan.Next > seg.Base {
		id, found, err := r.redis.Seek(r.ctx, stream, scan.Next)
		if err != nil {
			return fmt.Errorf("read segment %d: %w", seg.Number, err)
		}
		if found { // else its last ones were removed, or all of it
			from = id
		}
	}
	scan.Open(stream, from)
	scan.End = seg.Last + 1
	for more := true; more; {
		select {
		case r.filled = <-r.free:
		case <-r.ctx.Done():
			return context.Cause(r.ctx)
		}
		r.filled.rows, r.filled.arena = r.filled.rows[:0], r.filled.arena[:0]
		var err error
		if more, err = scan.Read(r.ctx, r.redis); err != nil {
			return fmt.Errorf("read segment %d: %w", seg.Number, err)
		}
		if !more && scan.Next < scan.End {
			if err := r.stillExists(stream); err != nil {
				return fmt.Errorf("read segment %d: %w", seg.Number, err)
			}
		}
		if !more {
			scan.Next = scan.End
		}
		r.filled.next = scan.Next
		if !r.give(r.filled) {
			return context.Cause(r.ctx)
		}
	}
	return nil
}

// stillExists returns errGone unless a stream has entries. One that disappears while it is read must not pass for a
// segment whose last records were removed.
func (r *reader) stillExists(stream string) error {
	_, found, err := r.redis.Seek(r.ctx, stream, 0)
	if err == nil && !found {
		return errGone
	}
	return err
}

// take adds an entry's record to the page that is being filled.
func (r *reader) take(e *redisstream.Entry) bool {
	row := datafile.Row{Record: e.Record, AppendMs: int64(e.ID.Ms)}
	p := r.filled
	row.Key, row.Value, row.Headers = p.keep(e.Record.Key), p.keep(e.Record.Value), p.keep(e.Record.Headers)
	p.rows = append(p.rows, row)
	return true
}

// row returns the next record without taking it; nil after the last, or with an error.
func (r *reader) row() (*datafile.Row, error) {
	for r.page == nil || r.at == len(r.page.rows) {
		if r.page != nil {
			if r.page.err != nil {
				return nil, r.page.err
			}
			if cap(r.page.arena) > replyBytes { // a large record's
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

// rest is the record that row returned, and those in memory after it.
func (r *reader) rest() []datafile.Row { return r.page.rows[r.at:] }

// taken goes on to the record after the one that row returned.
func (r *reader) taken() { r.at++ }
