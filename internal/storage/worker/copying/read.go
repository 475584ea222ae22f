package copying

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/storage/l0"
	"github.com/korvet-io/korvet/internal/storage/l0/l0ref"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/stored"
	"github.com/korvet-io/korvet/internal/storage/worker/tick"
)

// errWindowEnds stops a reader at a reference that is left to the next round.
var errWindowEnds = errors.New("the reference is outside this round's window")

// page holds the rows of one page of a stored.Reader, with their values as stored. They are valid until the page is
// recycled.
type page struct {
	rows    []datafile.Row
	arena   stored.Arena
	encoded bool  // the values may be compressed at rest
	err     error // why there is no page after this one
}

// pagePool spares a round over many small partitions from growing pages for each.
var pagePool = sync.Pool{New: func() any { return &page{} }}

// add copies a record into the page.
func (p *page) add(r *stored.Record) {
	p.rows = append(p.rows, datafile.Row{Record: r.Record, AppendMs: r.AppendMs})
	p.arena.Keep(&p.rows[len(p.rows)-1].Record)
	p.encoded = r.Encoded
}

func (p *page) reset() {
	p.rows = p.rows[:0]
	p.arena.Reset()
	p.err = nil
}

// readAhead is the number of filled pages that a reader holds.
const readAhead = 2

// reader runs a stored.Reader ahead of its consumer, so that reading from Redis overlaps with encoding. It holds two
// filled pages and a third that is being filled.
type reader struct {
	ctx    context.Context
	target *tick.Target
	plan   copyPlan

	own   [readAhead + 1]*page
	pages chan *page
	free  chan *page
	stop  context.CancelFunc
	page  *page
	at    int
	batch [1][]byte // the result of Read, whose memory is reused
	// end is the offset up to which the partition was read. It is valid once peek has returned no record and no error.
	end      int64
	resolved atomic.Bool // a reference has been read
	omitted  atomic.Bool // a marker or an aborted record has been read
}

func newReader(ctx context.Context, redis LocalTier, t *tick.Target, plan copyPlan) *reader {
	r := &reader{
		target: t, plan: plan, end: plan.end(), pages: make(chan *page, readAhead-1),
		free: make(chan *page, readAhead+1),
	}
	r.omitted.Store(t.Config.Mirrored) // its gaps are what the source omitted
	for i := range r.own {
		r.own[i] = pagePool.Get().(*page)
		r.free <- r.own[i]
	}
	r.ctx, r.stop = context.WithCancel(ctx)

	records := stored.NewReader(redis, stored.Resolver{Source: r}, plan.span(t))
	records.Prefetch = func(ref l0ref.Ref) { plan.spill.prefetch(ref) }
	go r.run(records)
	return r
}

// close stops the reading goroutine and recycles its pages.
func (r *reader) close() {
	r.stop()
	for range r.pages { // until run has ended
	}
	for _, p := range r.own {
		p.reset()
		clear(p.rows[:cap(p.rows)]) // they may point into memory that the arena has let go
		pagePool.Put(p)
	}
}

// run fills pages until the records end, an error occurs or the reader is closed.
func (r *reader) run(records *stored.Reader) {
	defer close(r.pages)
	for {
		var p *page
		select {
		case p = <-r.free:
		case <-r.ctx.Done():
			return
		}
		p.reset()
		more, err := records.Read(r.ctx, p.add)
		if records.Omitted() {
			r.omitted.Store(true)
		}
		if r.ctx.Err() != nil {
			return
		}
		if errors.Is(err, redisstream.ErrUnsupportedEntry) {
			err = fmt.Errorf("%w: %w", errUnreadable, err)
		}
		unresolved, ok := errors.AsType[*stored.UnresolvedError](err)
		if ok && errors.Is(err, errWindowEnds) { // the next round continues at this reference
			r.end = max(unresolved.Offset, r.plan.from)
		} else if ok && r.givenUp(unresolved) {
			err = nil
		} else if err != nil {
			p.err = fmt.Errorf("read segment %d: %w", records.Segment(), err)
		}
		select {
		case r.pages <- p:
		case <-r.ctx.Done():
			return
		}
		if !more || err != nil {
			return
		}
	}
}

// givenUp reports whether a reference's object is lost, and an operator has accepted that.
func (r *reader) givenUp(e *stored.UnresolvedError) bool {
	lost := errors.Is(e, l0.ErrMissing) || errors.Is(e, l0.ErrDamaged)
	return lost && r.plan.lost.Has(max(e.Offset, r.plan.from))
}

// Read implements l0ref.Source with the round's spill file.
func (r *reader) Read(ctx context.Context, refs []l0ref.Ref) (_ [][]byte, err error) {
	r.batch[0], err = r.plan.spill.read(ctx, refs[0], r.batch[0])
	if err != nil {
		return nil, err
	}

	r.resolved.Store(true)
	return r.batch[:], nil
}

// peek returns the next record without advancing. It returns nil after the last record, or with an error.
func (r *reader) peek() (*datafile.Row, error) {
	for r.page == nil || r.at == len(r.page.rows) {
		if r.page != nil {
			if r.page.err != nil {
				return nil, r.page.err
			}
			r.free <- r.page
		}
		var more bool
		r.page, more = <-r.pages
		if !more {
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
