package datafile

import (
	"encoding/binary"
	"io"

	parquetthrift "github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"
)

// For a column with SkipPageBounds, parquet-go still writes a column index, with min = max = "" for every page. Engines
// that trust it skip matching rows. The library cannot omit an index, so the writer removes those from the end of the
// file.

// hasBounds reports whether Parquet's statistics include the bounds of columns of a type. Manifests have them anyway.
// The footer would hold byte arrays untruncated, and parquet-go compares decimals as unsigned. Trino fails on the
// bounds of a float column that was later promoted to double (trinodb/trino#30544).
func hasBounds(t format.Type) bool {
	return t != format.ByteArray && t != format.FixedLenByteArray && t != format.Float
}

// tailWriter passes writes on until hold is set, and collects them from then on.
type tailWriter struct {
	dst  io.Writer
	hold bool
	tail part
}

func (t *tailWriter) Write(p []byte) (int, error) {
	if t.hold {
		t.tail.data = append(t.tail.data, p...)
		return len(p), nil
	}
	t.tail.off += int64(len(p))
	return t.dst.Write(p)
}

// finish writes the collected end of the file without the column indexes of columns without bounds. The other indexes
// stay contiguous, which parquet-go's own reader requires.
func (t *tailWriter) finish(meta *format.FileMetaData) error {
	var chunks []*format.ColumnChunk
	for i := range meta.RowGroups {
		for j := range meta.RowGroups[i].Columns {
			chunks = append(chunks, &meta.RowGroups[i].Columns[j])
		}
	}
	if len(chunks) == 0 {
		_, err := t.dst.Write(t.tail.data)
		return err
	}
	out := t.tail.data[:chunks[0].ColumnIndexOffset-t.tail.off]
	keep := func(offset *int64, length int32) {
		index := t.tail.data[*offset-t.tail.off:][:length]
		*offset = t.tail.off + int64(len(out))
		out = append(out, index...)
	}
	for _, c := range chunks {
		if !hasBounds(c.MetaData.Type) {
			c.ColumnIndexOffset, c.ColumnIndexLength = 0, 0
			continue
		}
		keep(&c.ColumnIndexOffset, c.ColumnIndexLength)
	}
	for _, c := range chunks {
		keep(&c.OffsetIndexOffset, c.OffsetIndexLength)
	}
	encoded, err := parquetthrift.Marshal(new(parquetthrift.CompactProtocol), meta)
	if err != nil {
		return err
	}
	out = binary.LittleEndian.AppendUint32(append(out, encoded...), uint32(len(encoded)))
	_, err = t.dst.Write(append(out, "PAR1"...))
	return err
}

// hasBinaryIndex reports whether a text or binary column has a column index.
func (f *footer) hasBinaryIndex() bool {
	for _, g := range f.groups {
		for i := range g.chunks {
			if g.chunks[i].kind == kindBytes && g.chunks[i].columnIndex.size > 0 {
				return true
			}
		}
	}
	return false
}

// FalsePageIndex reports whether an earlier korvet wrote the file with empty page bounds for text and binary columns.
// Its rows are intact, but filtered queries can miss them.
func (f *File) FalsePageIndex() bool { return f.falseIndex }
