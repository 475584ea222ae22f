package datafile

import (
	"context"
	"fmt"
	"io"
	"math"

	"github.com/parquet-go/parquet-go"
)

// deleteRow is a row of a position delete file, in encodings that every engine reads.
type deleteRow struct {
	Path     string `parquet:"file_path,dict,id(2147483546)"`
	Position int64  `parquet:"pos,plain,id(2147483545)"`
}

// deleteGroupRows bounds a row group of position deletes, which is held in memory.
const deleteGroupRows = 1 << 20

// renamedVersion is the writer's version in the files of RenameDeletes. It is fixed, so that their bytes do not depend
// on the build.
const renamedVersion = "0.6.0"

// WriteDeletes writes a position delete file for one data file, whose location must be spelled as in its manifest. It
// returns the bytes of each column, by field id.
func WriteDeletes(dst io.Writer, location string, positions *Positions, o Options) (sizes map[int]int64, err error) {
	w := newDeleteWriter(dst, o)
	w.path = location
	positions.All(func(position int64) bool {
		err = w.add(position)
		return err == nil
	})
	if err == nil {
		err = w.close()
	}
	if err != nil {
		return nil, fmt.Errorf("write position deletes: %w", err)
	}
	return columnSizes(w.out.File().Metadata()), nil
}

// RenameDeletes copies a position delete file, and gives each data file that it lists the name that rename returns. It
// leaves out the optional copies of the deleted rows. The same input gives the same bytes.
func RenameDeletes(
	ctx context.Context, dst io.Writer, src Source, size int64, rename func(file string) (string, error),
) error {
	w := newDeleteWriter(dst, Options{CreatedBy: renamedVersion})
	begin := func(file string) (err error) {
		w.path, err = rename(file)
		return err
	}

	r := &deleteReader{onFile: begin, onPosition: w.add}
	if err := r.readAll(ctx, src, size); err != nil {
		return err
	}
	return w.close()
}

// deleteWriter writes the rows of a delete file in batches.
type deleteWriter struct {
	out  *parquet.GenericWriter[deleteRow]
	path string // of the rows that are added next
	rows []deleteRow
}

func newDeleteWriter(dst io.Writer, o Options) *deleteWriter {
	return &deleteWriter{out: parquet.NewGenericWriter[deleteRow](dst, parquet.Compression(&pageCodec{}),
		parquet.ColumnIndexSizeLimit(func([]string) int { return math.MaxInt32 }), // engines filter by the whole path
		parquet.MaxRowsPerRowGroup(deleteGroupRows), parquet.DataPageStatistics(false),
		parquet.CreatedBy(creator, o.CreatedBy, ""))}
}

func (w *deleteWriter) add(position int64) error {
	w.rows = append(w.rows, deleteRow{w.path, position})
	if len(w.rows) < batchRows {
		return nil
	}
	return w.flush()
}

func (w *deleteWriter) flush() error {
	_, err := w.out.Write(w.rows)
	w.rows = w.rows[:0]
	return err
}

func (w *deleteWriter) close() error {
	if err := w.flush(); err != nil {
		return err
	}
	return w.out.Close()
}
