package engine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/query/result"
	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/util/wait"
)

// errNeedsStream ends an attempt whose output has become a stream.
var errNeedsStream = errors.New("the result is too large to hold")

const (
	// partBytes is how much of a held result a cursor gets at a time.
	partBytes = 64 << 10
	// maxDroppedResults, times Limits.MaxBytes, is how much of a result that cannot be held is still read and dropped.
	// Ending the query sooner means killing its process, and a new one takes longer to start.
	maxDroppedResults = 8
)

// feed is the output that supplies a cursor. Nobody knows a result's size in advance. Most are small, and a stream would
// have one thread and wait for the slots that streams share. So the first attempt holds the result, within the limits
// of Engine.Run. If it does not fit, the query runs again as a stream.
type feed struct {
	engine *Engine
	cursor *Cursor
	form   CellForm

	execution *execution
	columns   []result.Column
	warnings  []string
	isLarge   bool

	streamedBytes int64
	// The stream fills one buffer while the cursor copies the other.
	filling, sent []byte

	held      []byte
	heldBytes int64 // including those that were dropped
	isKept    bool  // the result outlasts the query, and is counted in Engine.heldBytes
}

// feed runs a query, and returns when the cursor has taken its last row.
func (e *Engine) feed(ctx context.Context, q Query, form CellForm, c *Cursor) error {
	user := security.CallerFrom(ctx).Principal
	f := &feed{engine: e, cursor: c, form: form, isLarge: e.largeResults.lookUp(user, q.Text)}
	if err := e.run(ctx, q, f); err != nil {
		return err
	}

	// With other parameters, the result may be small again. The cursor has yet to count the rows of its last part.
	if f.isLarge {
		isStillLarge := f.streamedBytes > e.settings.MaxBytes || c.rowsRead.Load() > int64(e.settings.MaxRows/2)
		e.largeResults.remember(user, q.Text, isStillLarge)
	}

	if !f.isKept {
		return nil
	}

	defer e.heldBytes.Release(f.heldBytes)
	timeout := time.Duration(e.settings.StreamTimeoutMs) * time.Millisecond
	ctx, cancel := context.WithTimeoutCause(ctx, timeout,
		failure(Timeout, "the result was not read within %s (korvet.sql.stream-timeout)", timeout))
	defer cancel()
	return f.sendHeld(ctx)
}

func (f *feed) isStream() bool     { return f.isLarge }
func (f *feed) hasBegun() bool     { return f.cursor.Columns != nil }
func (*feed) finish(time.Duration) {}

func (f *feed) fetch(x *execution, columns []result.Column) error {
	f.execution = x
	f.columns = columns
	f.warnings = x.warnings()
	f.held = nil
	f.heldBytes = 0
	if x.statement.explain != "" {
		return f.holdPlan()
	}

	cells := make([]string, len(columns))
	for i, column := range columns {
		cells[i] = f.form(column.Type, fmt.Sprintf("#%d", i+1))
	}
	selection := "SELECT " + strings.Join(cells, ", ") + " FROM "
	if f.isLarge {
		return x.session.copyOutput(csvStatement(selection+x.statement.source()), writerFunc(f.stream))
	}
	return f.holdRows(fmt.Sprintf("%s(FROM %s LIMIT %d)", selection, x.statement.source(), x.settings.MaxRows+1))
}

func (f *feed) holdRows(query string) error {
	x := f.execution
	err := x.session.copyOutput(csvStatement(query), writerFunc(f.hold))
	if err != nil && !errors.Is(err, errNeedsStream) {
		return err
	}

	if f.heldBytes > x.settings.MaxBytes || countRows(f.held) > x.settings.MaxRows {
		f.isLarge = true
		return errNeedsStream
	}
	x.settings.Throttle(x.job.caller, 0, len(f.held)) // The pause falls on the caller's next query.
	return f.keepOrSend()
}

func (f *feed) hold(part []byte) error {
	limit := f.execution.settings.MaxBytes
	f.heldBytes += int64(len(part))
	switch {
	case f.heldBytes <= limit:
		f.held = append(f.held, part...)
	case f.heldBytes > maxDroppedResults*limit:
		return errNeedsStream
	}
	return nil
}

// holdPlan gives each line of the plan a row, as PostgreSQL does.
func (f *feed) holdPlan() error {
	plan, err := f.execution.drawPlan()
	if err != nil {
		return err
	}
	for line := range strings.SplitSeq(plan, "\n") {
		f.held = fmt.Appendf(f.held, "\"%s\"\n", strings.ReplaceAll(line, `"`, `""`))
	}

	f.columns = planColumns()
	f.heldBytes = int64(len(f.held))
	return f.keepOrSend()
}

func planColumns() []result.Column { return []result.Column{{Name: "QUERY PLAN", Type: "VARCHAR"}} }

// stream blocks until the cursor needs the part. Meanwhile the full pipe holds DuckDB up.
func (f *feed) stream(part []byte) error {
	x := f.execution
	f.streamedBytes += int64(len(part))
	f.cursor.open(f.columns, f.warnings)
	if !wait.Sleep(x.visit.ctx, x.settings.Throttle(x.job.caller, 0, len(part))) {
		return errorOfEnd(x.visit.ctx)
	}

	f.filling, f.sent = f.sent, append(f.filling[:0], part...)
	return f.cursor.send(x.visit.ctx, f.sent)
}

// keepOrSend lets a held result wait for its reader without the query's slots, if there is memory for that. Otherwise
// the reader must take it within the query's time.
func (f *feed) keepOrSend() error {
	f.isKept = f.engine.heldBytes.TryAcquire(f.heldBytes)
	if f.isKept {
		return nil
	}
	return f.sendHeld(f.execution.visit.ctx)
}

func (f *feed) sendHeld(ctx context.Context) error {
	f.cursor.open(f.columns, f.warnings)
	for part := range slices.Chunk(f.held, partBytes) {
		if err := f.cursor.send(ctx, part); err != nil {
			return err
		}
	}
	return nil
}

// writerFunc is an io.Writer that takes all bytes or fails.
type writerFunc func(p []byte) error

func (f writerFunc) Write(p []byte) (int, error) {
	if err := f(p); err != nil {
		return 0, err
	}
	return len(p), nil
}
