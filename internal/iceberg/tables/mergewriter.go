package tables

import (
	"context"
	"io"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/jsoncolumns"
	"github.com/korvet-io/korvet/internal/schema"
)

// rowWriter writes one data file, in offset order.
type rowWriter interface {
	Write(r *datafile.Row) error
	Close() (datafile.Summary, error)
}

// fileColumns are the typed columns of rewritten files.
type fileColumns struct {
	list  []jsoncolumns.Column
	learn *jsoncolumns.Set // receives the values that do not fit; may be nil

	untypedUntil Untyped // see State.UntypedUntil
	// learned is set without learn if list has already learned every record with this format.
	learned *jsoncolumns.Format
}

// staysUntyped reports whether a file has no typed columns and must be rewritten without them. Fixed columns cannot
// widen for its values, and a file that has them would not be backfilled later.
func (c fileColumns) staysUntyped(f *File) bool {
	return c.learn == nil && f.NeedsBackfill(c.list, c.untypedUntil)
}

// learningColumns returns a set's current columns, and adds values that do not fit to the set. If that changes the set,
// the written files lack values and must be discarded.
func learningColumns(set *jsoncolumns.Set) fileColumns {
	return fileColumns{list: set.Columns(), learn: set}
}

// fixedColumns returns a state's columns without the pending ones, because a file that has a pending column counts as
// backfilled.
func fixedColumns(s *State) fileColumns {
	return fileColumns{
		list:         jsoncolumns.Without(jsoncolumns.Pending, typedColumns(s.version.Metadata)),
		untypedUntil: s.UntypedUntil(),
	}
}

// newRowWriter begins a data file. Its rows are counted in a.Tally if the columns allow one.
func (fw *fileWriter) newRowWriter(
	ctx context.Context, dst io.Writer, columns fileColumns, a *Added, o datafile.Options,
) rowWriter {
	tallies := columns.learn != nil || columns.learned != nil
	if len(columns.list) == 0 && !tallies {
		return datafile.NewWriter(dst, a.Partition, o)
	}
	s := jsoncolumns.NewShredder(columns.list)
	if columns.learn != nil {
		s = columns.learn.Shredder()
	} else if columns.learned != nil {
		s.Expect(*columns.learned)
	}
	s.Partition = a.Partition
	o = s.FileOptions(o)
	w := &typedRows{Writer: datafile.NewWriter(dst, a.Partition, o), ctx: ctx, schemas: fw.schemas, shredder: s}
	if tallies {
		a.Tally = &w.tally
	}
	return w
}

// typedRows derives the typed cells from each record again, because the record reader skips typed columns.
type typedRows struct {
	*datafile.Writer
	ctx      context.Context // of the file
	schemas  schema.Source
	shredder *jsoncolumns.Shredder
	tally    jsoncolumns.Tally
}

func (t *typedRows) Write(r *datafile.Row) error {
	cells, err := t.shredder.SplitAndLearn(t.ctx, t.schemas, &r.Record)
	if err != nil {
		return err
	}
	t.shredder.Count(&t.tally)
	row := *r
	row.Cells = cells
	return t.Writer.Write(&row)
}
