package copying

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/merge"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// columns returns the typed columns for a round, or nil if the table stores only raw values.
func (c *Copier) columns(j *Job, state *tables.State) *typedcolumns.Set {
	config := &j.Topic.Config
	return state.ColumnsFor(c.Settings().JSON, typedcolumns.Format(config.ColumnFormat()), config.DeclaredColumns())
}

// columnsOn returns the columns to commit on a state, for files that were written with a set. A live table may have
// added columns meanwhile, which need not cost the round its files.
func columnsOn(state *tables.State, set *typedcolumns.Set) []typedcolumns.Column {
	written := set.Columns()
	if len(written) == 0 || written[0].Schema == state.Schema().ID {
		return written
	}

	latest := state.Columns(typedcolumns.Limits{}).Columns()
	if typedcolumns.OnlyAdds(written, latest) {
		return latest
	}
	return written
}

// widenAhead backfills a small table for the columns that a live table has added or widened, before the round's files
// can make it a large one. It returns the columns for the round.
func (c *Copier) widenAhead(ctx context.Context, j *Job, r *round) (*typedcolumns.Set, error) {
	set := c.columns(j, r.state)
	after, _, err := c.widenTable(ctx, j, r.table, r.state, nil, set)
	if after == nil {
		return set, err
	}
	if !maps.Equal(after.Ends, r.state.Ends) {
		return nil, fmt.Errorf("widen columns: %w", chain.ErrConflict)
	}

	r.state = after
	return c.columns(j, after), nil
}

// widen backfills a small table before files that widen a column are appended, so that no query sees the column
// incomplete. It returns the files and columns to commit.
func (c *Copier) widen(
	ctx context.Context, j *Job, table *Table, state *tables.State, files []copied, set *typedcolumns.Set,
) ([]copied, *typedcolumns.Set, error) {
	list := make([]manifest.Added, len(files))
	for i := range files {
		list[i] = files[i].Added
	}
	_ = merge.Review(ctx, table.Table, state, set, list) // Appending does not depend on the old files.
	after, list, err := c.widenTable(ctx, j, table, state, list, set)
	if after == nil {
		return files, set, err
	}

	for i := range files {
		files[i].Added = list[i]
	}
	widened := c.columns(j, after)
	widened.Unfit.Store(set.Unfit.Load())
	return files, widened, nil
}

// widenTable is Table.Widen on one of the copier's threads.
func (c *Copier) widenTable(
	ctx context.Context, j *Job, table *Table, state *tables.State, incoming []manifest.Added, set *typedcolumns.Set,
) (*tables.State, []manifest.Added, error) {
	if !merge.MayAwaitBackfill(state, set) {
		return nil, nil, nil
	}
	s := c.Settings()
	if err := c.slots.acquire(ctx, s, s.RowGroupBytes); err != nil { // a backfill encodes files, as a copy does
		return nil, nil, err
	}
	defer c.slots.release(s.RowGroupBytes)

	after, replacements, err := merge.Widen(ctx, table.Table, state, j.fence(), set, incoming, c.fileOptions())
	if errors.Is(err, tables.ErrFenced) {
		err = fmt.Errorf("%w: %w", redisstream.ErrFenced, err)
	}
	if after != nil {
		c.Log.Info("changed column types and backfilled the table", "topic", j.Topic.Name,
			"columns", after.Columns(s.JSON).String())
	}
	return after, replacements, err
}

// columns splits the records of one partition into typed columns. A nil *columns does nothing.
type columns struct {
	set       *typedcolumns.Set
	partition int32
	schemas   schema.Source
	ahead     *valueDecoder          // decodes records ahead of the writer, to infer columns from them
	current   *typedcolumns.Shredder // for the columns of the file being written
	next      *typedcolumns.Shredder // for all columns known so far
	tally     *typedcolumns.Tally    // of the file being written
	fixed     bool                   // the set is a copy of another worker's, so no row may be written once it has changed
}

// errOutgrown means that a record needs a change of columns that are fixed.
var errOutgrown = errors.New("a record needs a change of the columns")

// fix makes the copy stop at the first record that changes the columns.
func (c *columns) fix() {
	if c != nil {
		c.fixed = true
	}
}

// outgrownBy reports whether fixed columns have changed, or do so for the decoded row that would begin a file.
func (c *columns) outgrownBy(ctx context.Context, row *datafile.Row) bool {
	if c == nil || !c.fixed {
		return false
	}
	c.shredder().Learn(ctx, c.schemas, slices.Values([]*record.Record{&row.Record}))
	return c.set.Version() > 0
}

func newColumns(set *typedcolumns.Set, partition int32, schemas schema.Source, ahead *valueDecoder) *columns {
	if set == nil {
		return nil
	}
	return &columns{set: set, partition: partition, schemas: schemas, ahead: ahead}
}

// shredder returns one for all columns known so far.
func (c *columns) shredder() *typedcolumns.Shredder {
	s := c.set.Shredder()
	s.Partition = c.partition
	return s
}

// begin chooses the columns of a new file from the known columns and its first rows.
func (c *columns) begin(ctx context.Context, v *valueDecoder, rows []datafile.Row) {
	if c == nil {
		return
	}
	c.current = c.shredder()
	learned := !c.fixed && c.current.Learn(ctx, c.schemas, c.records(ctx, v, rows))
	if learned {
		c.current = c.shredder()
	}
	for !c.fixed && c.changesForFirst(ctx, v, rows) {
		c.current = c.shredder()
	}
	c.next = c.current
	c.tally = &typedcolumns.Tally{}
}

// changesForFirst has the set learn what only splitting a file's first row shows, such as a value without a column, and
// reports whether the set has changed. A file cannot end before that row.
func (c *columns) changesForFirst(ctx context.Context, v *valueDecoder, rows []datafile.Row) bool {
	for first := range c.records(ctx, v, rows[:min(1, len(rows))]) {
		_, _ = c.current.SplitAndLearn(ctx, c.schemas, first) // The copy reports a failure when it comes to the row.
	}
	return c.current.Stale()
}

// fileOptions adds the columns of the file that began last to its options.
func (c *columns) fileOptions(o datafile.Options) datafile.Options {
	if c == nil {
		return o
	}
	return c.current.FileOptions(o)
}

// split fills a row's cells from its record. It reports whether the file must end before the row, because the row has a
// field that only the next file has a column for. rows holds this row and the buffered rows after it. It fails while
// the row's schema cannot be read, so that the copy waits instead of writing nulls.
func (c *columns) split(ctx context.Context, v *valueDecoder, row *datafile.Row, rows []datafile.Row) (bool, error) {
	if c == nil {
		return false, nil
	}
	cells, fits, err := c.current.Split(ctx, c.schemas, &row.Record)
	row.Cells = cells
	if err != nil {
		return false, fmt.Errorf("offset %d: %w", row.Offset, err)
	}
	ends := !fits && c.outgrown(ctx, v, row, rows)
	if c.fixed && c.current.Stale() {
		return true, errOutgrown
	}
	if ends {
		return true, nil
	}
	if n := c.current.Unfit(); n > 0 {
		c.set.Unfit.Add(int64(n))
	}
	return false, nil
}

// written counts the row of the last split as part of the file.
func (c *columns) written() {
	if c != nil {
		c.current.Count(c.tally)
	}
}

// fileTally returns the tally of the file that began last, or nil.
func (c *columns) fileTally() *typedcolumns.Tally {
	if c == nil {
		return nil
	}
	return c.tally
}

// outgrown learns from a row that does not fit the current file, and reports whether the next file has other columns.
func (c *columns) outgrown(ctx context.Context, v *valueDecoder, row *datafile.Row, rows []datafile.Row) bool {
	if c.current.MustLearn() {
		c.current.LearnFor(ctx, c.schemas, &row.Record, func(yield func(*record.Record) bool) {
			if yield(&row.Record) {
				c.records(ctx, v, rows)(yield)
			}
		})
	}
	if c.next.Stale() {
		c.next = c.shredder()
	}
	return c.next != c.current
}

// records yields rows with decoded values, some of which v has already decoded. It stops at an unreadable one.
func (c *columns) records(ctx context.Context, v *valueDecoder, rows []datafile.Row) iter.Seq[*record.Record] {
	return func(yield func(*record.Record) bool) {
		var row datafile.Row
		for _, row = range rows {
			if row.Offset >= v.ready {
				if err := c.ahead.decode(ctx, &row); err != nil {
					return
				}
			}
			if !yield(&row.Record) {
				return
			}
		}
	}
}
