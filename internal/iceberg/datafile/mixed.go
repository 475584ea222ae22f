package datafile

import (
	"context"
	"fmt"
	"io"
)

// NewMixedWriter begins a data file that holds rows of several partitions, one partition after the other. Only query
// engines and ReadRun can read such a file. The offsets in its Summary are the lowest and the highest of all rows.
func NewMixedWriter(dst io.Writer, o Options) *Writer { return newWriter(dst, o, "") }

// BeginPartition makes the next rows of a mixed file belong to a partition.
func (w *Writer) BeginPartition(partition int32) {
	w.partition = partition
	w.begun = false
}

// ReadRun passes the rows at the positions [from, to) of a mixed file to sink. They must belong to one partition. A row
// and its bytes are valid only until sink returns.
func (f *File) ReadRun(ctx context.Context, src Source, q Request, from, to int64, sink func(*Row)) (err error) {
	if to > f.rows {
		return fmt.Errorf("%w: %d rows, where a run ends at %d", ErrCorrupt, f.rows, to)
	}

	for from < to {
		from, _, _, err = f.readStretch(ctx, src, q, from, to, func(row *Row) bool {
			sink(row)
			return true
		})
		if err != nil {
			return fmt.Errorf("read data file: %w", err)
		}
	}
	return nil
}
