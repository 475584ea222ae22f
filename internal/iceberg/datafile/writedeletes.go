package datafile

import (
	"fmt"
	"io"

	"github.com/parquet-go/parquet-go"
)

// deleteRow is a row of a position delete file, in encodings that every engine reads.
type deleteRow struct {
	Path     string `parquet:"file_path,dict,id(2147483546)"`
	Position int64  `parquet:"pos,plain,id(2147483545)"`
}

// deleteGroupRows bounds a row group of position deletes, which is held in memory.
const deleteGroupRows = 1 << 20

// WriteDeletes writes a position delete file for one data file, whose location must be spelled as in its manifest. It
// returns the bytes of each column, by field id.
func WriteDeletes(dst io.Writer, location string, positions *Positions, o Options) (sizes map[int]int64, err error) {
	w := parquet.NewGenericWriter[deleteRow](dst, parquet.Compression(&pageCodec{}),
		parquet.ColumnIndexSizeLimit(func([]string) int { return len(location) }), // engines filter by the whole path
		parquet.MaxRowsPerRowGroup(deleteGroupRows), parquet.DataPageStatistics(false),
		parquet.CreatedBy(creator, o.CreatedBy, ""))
	rows, left := make([]deleteRow, 0, batchRows), positions.Count()
	positions.All(func(position int64) bool {
		rows, left = append(rows, deleteRow{location, position}), left-1
		if len(rows) == batchRows || left == 0 {
			_, err = w.Write(rows)
			rows = rows[:0]
		}
		return err == nil
	})
	if err == nil {
		err = w.Close()
	}
	if err != nil {
		return nil, fmt.Errorf("write position deletes: %w", err)
	}
	return columnSizes(w.File().Metadata()), nil
}
