package engine

import (
	"context"
	"errors"
	"io"
	"sync/atomic"
	"time"

	"github.com/korvet-io/korvet/internal/query/result"
)

// Describe returns the columns of a query's result, without running the query. Its errors are those of Run.
func (e *Engine) Describe(ctx context.Context, q Query) ([]result.Column, error) {
	out := &description{}
	err := e.run(ctx, q, out)
	return out.columns, err
}

// description is an output without rows.
type description struct{ columns []result.Column }

func (*description) isStream() bool       { return false }
func (*description) hasBegun() bool       { return false }
func (*description) finish(time.Duration) {}

func (d *description) fetch(x *execution, columns []result.Column) error {
	d.columns = columns
	if x.statement.explain != "" {
		d.columns = planColumns()
	}
	return nil
}

// CellForm returns an expression for the text of a value, given the name of its type and an expression for the value.
type CellForm func(typeName, value string) string

// Cursor reads a whole result row by row. One goroutine at a time may use it.
type Cursor struct {
	Columns  []result.Column
	Warnings []string

	limits *Limits
	stop   context.CancelCauseFunc
	opened chan struct{} // closed when Columns and Warnings are set
	parts  chan []byte   // of the result as CSV; closed when the query has ended
	err    error         // of the query; set before parts is closed

	rows     rowReader
	rowsRead atomic.Int64
}

// Open runs a query like Run, and returns when its first rows are ready. The cursor must be closed, and ends with ctx.
// The query fails if nobody reads its rows for the time of Limits.TimeoutMs.
func (e *Engine) Open(ctx context.Context, q Query, form CellForm) (*Cursor, error) {
	c := &Cursor{limits: &e.settings.Limits, opened: make(chan struct{}), parts: make(chan []byte)}
	ctx, c.stop = context.WithCancelCause(ctx)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		defer close(c.parts)
		c.err = e.feed(ctx, q, form, c)
	}()

	select {
	case <-c.opened:
	case <-ended:
		if c.Columns == nil {
			c.Close()
			return nil, c.err
		}
	}
	return c, nil
}

// Next returns a row's cells, of which nil is NULL. They are valid until the next call. After the last row it returns
// io.EOF, and otherwise an *Error.
func (c *Cursor) Next() ([][]byte, error) {
	for {
		if cells, isComplete := c.rows.next(); isComplete {
			c.rowsRead.Add(1)
			return c.checked(cells)
		}
		if int64(c.rows.pendingBytes()) > c.limits.MaxBytes {
			return nil, failure(OutOfMemory, "one row of the result is larger than korvet.sql.max-bytes")
		}

		part, isOpen := <-c.parts
		switch {
		case isOpen:
			c.rows.add(part)
		case c.err != nil:
			return nil, c.err
		case c.rows.pendingBytes() > 0:
			return nil, errMalformedRow
		default:
			return nil, io.EOF
		}
	}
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
	for range c.parts {
	}
}

// open lets Engine.Open return. Later calls do nothing.
func (c *Cursor) open(columns []result.Column, warnings []string) {
	if c.Columns == nil {
		c.Columns = columns
		c.Warnings = warnings
		close(c.opened)
	}
}

// send waits until the reader needs another part of the result, and gives it this one. The reader
// uses it until the next call returns.
func (c *Cursor) send(ctx context.Context, part []byte) error {
	for {
		rowsRead := c.rowsRead.Load()
		select {
		case c.parts <- part:
			return nil
		case <-ctx.Done():
			return errorOfEnd(ctx)
		case <-time.After(c.limits.timeout()):
		}

		if c.rowsRead.Load() == rowsRead {
			return failure(Timeout, "the query was stopped, because nobody has read its rows for %s (korvet.sql.timeout)",
				c.limits.timeout())
		}
	}
}

// errorOfEnd returns the cause of a context's end as an *Error.
func errorOfEnd(ctx context.Context) *Error {
	if known, ok := errors.AsType[*Error](context.Cause(ctx)); ok {
		return known
	}
	return errCanceled
}
