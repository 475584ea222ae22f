package engine

import (
	"context"
	"errors"
	"io"
	"sync/atomic"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/korvet-io/korvet/internal/query/result"
	"github.com/korvet-io/korvet/internal/query/spool"
	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/util/wait"
)

// Cursor reads a whole result row by row. One goroutine at a time may use it.
type Cursor struct {
	Columns  []result.Column
	Warnings []string

	settings *Settings
	ctx      context.Context
	stop     context.CancelCauseFunc
	ended    chan struct{} // closed when the query has returned its slots
	spool    *spool.Spool  // has the result as CSV

	rows      rowReader
	rowsRead  atomic.Int64
	isWaiting atomic.Bool   // Next waits for the query or for a quota
	pause     time.Duration // what the caller's quota asks for before the next part
}

// Open runs a query like Run, and returns when its first rows are ready. The query goes on to its end whether or not
// anybody reads them. The cursor must be closed, and ends with ctx. It also ends if nobody reads its rows for the time
// of Limits.TimeoutMs, or if they take too much of Limits.SpillBytes.
func (e *Engine) Open(ctx context.Context, q Query) (*Cursor, error) {
	c := &Cursor{settings: &e.settings, ended: make(chan struct{})}
	c.ctx, c.stop = context.WithCancelCause(ctx)
	f := &feed{spools: e.spools, opened: make(chan struct{})}

	failed := make(chan error, 1)
	go func() {
		defer close(c.ended)
		if err := e.fill(c.ctx, q, f); err != nil {
			failed <- err
		}
	}()

	select {
	case err := <-failed:
		c.Close()
		return nil, err
	case <-f.opened:
	}

	c.Columns = f.columns
	c.Warnings = f.warnings
	c.spool = f.spool
	go c.dropWhenAbandoned()
	return c, nil
}

// fill runs a query into a feed. It either opens the feed or returns an error.
func (e *Engine) fill(ctx context.Context, q Query, f *feed) error {
	err := e.run(ctx, q, f)
	switch {
	case err == nil:
		f.spool.Finish(io.EOF)
		f.open()
	case !f.hasBegun():
		f.discard()
		return err
	case isKind(err, Invalid): // As in PostgreSQL, the rows before the faulty one can still be read.
		f.spool.Finish(err)
	default:
		f.spool.Drop(err)
	}
	return nil
}

// dropWhenAbandoned frees the unread rows when the cursor ends, and ends a cursor whose reader takes too long.
func (c *Cursor) dropWhenAbandoned() {
	idle := time.Tick(c.settings.timeout())
	tooOld := time.After(c.settings.streamTimeout())
	for rowsRead := int64(0); c.ctx.Err() == nil; {
		select {
		case <-c.ctx.Done():
		case <-tooOld:
			c.stop(failure(Timeout, "the result was not read within %s (korvet.sql.stream-timeout)", c.settings.streamTimeout()))
		case <-idle:
			if c.rowsRead.Load() == rowsRead && !c.isWaiting.Load() {
				c.stop(failure(Timeout, "the result was dropped, because nobody has read its rows for %s (korvet.sql.timeout)",
					c.settings.timeout()))
			}
			rowsRead = c.rowsRead.Load()
		}
	}
	c.spool.Drop(errorOfEnd(c.ctx))
}

// Next returns a row's cells, of which nil is NULL. They are valid until the next call. After the last row it returns
// io.EOF, and otherwise an *Error.
func (c *Cursor) Next() ([][]byte, error) {
	for {
		if cells, isComplete := c.rows.next(); isComplete {
			c.rowsRead.Add(1)
			return c.checked(cells)
		}
		if int64(c.rows.pendingBytes()) > c.settings.MaxBytes {
			return nil, failure(OutOfMemory, "one row of the result is larger than korvet.sql.max-bytes")
		}
		if err := c.readPart(); err != nil {
			return nil, err
		}
	}
}

// readPart counts the bytes against the caller's quota. The pause for the last part falls on the caller's next query.
func (c *Cursor) readPart() error {
	c.isWaiting.Store(true)
	defer c.isWaiting.Store(false)

	part, err := c.spool.Next()
	switch {
	case errors.Is(err, io.EOF) && c.rows.pendingBytes() > 0:
		return errMalformedRow
	case errors.Is(err, io.EOF):
		return io.EOF
	case err != nil:
		return c.settings.wordSpoolError(err)
	case c.pause > 0 && !wait.Sleep(c.ctx, c.pause):
		return errorOfEnd(c.ctx)
	}

	c.pause = c.settings.Throttle(security.CallerFrom(c.ctx), 0, len(part))
	c.rows.add(part)
	return nil
}

func (s *Settings) wordSpoolError(err error) *Error {
	if known, ok := errors.AsType[*Error](err); ok {
		return known
	}
	if !errors.Is(err, spool.ErrFull) {
		return failure(Failed, "%v: set korvet.sql.spill-dir to a writable folder", err)
	}
	return failure(OutOfMemory, "the rows that you have not read yet do not fit on the broker's disk, where all unread results "+
		"share %s (korvet.sql.spill-bytes, or the free space): add a LIMIT or a filter, read fewer columns, "+
		"or export the result with `korvet sql`", humanize.IBytes(uint64(s.SpillBytes)))
}

var errMalformedRow = failure(Failed, "DuckDB has printed a malformed row")

func (c *Cursor) checked(cells [][]byte) ([][]byte, error) {
	if len(cells) != len(c.Columns) {
		return nil, errMalformedRow
	}
	return cells, nil
}

// BufferBytes returns about how much memory the cursor keeps outside of the engine's limits.
func (c *Cursor) BufferBytes() int { return cap(c.rows.buffer) }

// Close stops the query if it still runs, and waits until it has returned its slots.
func (c *Cursor) Close() {
	c.stop(errors.New("the cursor was closed"))
	<-c.ended
}

// errorOfEnd returns the cause of a context's end as an *Error.
func errorOfEnd(ctx context.Context) *Error {
	if known, ok := errors.AsType[*Error](context.Cause(ctx)); ok {
		return known
	}
	return errCanceled
}
