package pagewriter

import (
	"bytes"
	"math"

	"github.com/parquet-go/parquet-go/format"
)

// Matches reports whether another file has the schema, the creator and the bloom filters that this one gets.
func (f *File) Matches(other *format.FileMetaData) bool {
	for _, group := range other.RowGroups {
		if len(group.Columns) != len(f.Columns) {
			return false
		}
		for i, c := range f.Columns {
			if filtered := group.Columns[i].MetaData.BloomFilterOffset != 0; filtered != c.filtered {
				return false
			}
		}
	}

	ours, theirs := newThriftBuffer(), newThriftBuffer()
	ours.add(&format.FileMetaData{Schema: f.meta.Schema, CreatedBy: f.meta.CreatedBy})
	theirs.add(&format.FileMetaData{Schema: other.Schema, CreatedBy: other.CreatedBy})
	return ours.err == nil && theirs.err == nil && bytes.Equal(ours.Bytes(), theirs.Bytes())
}

// CopyRowGroup appends a row group of a file that Matches. data is its chunks and bloom filters, from its FileOffset on,
// and indexes has an element for each column. The file keeps and changes group and indexes. Its own columns must be
// empty.
func (f *File) CopyRowGroup(group format.RowGroup, indexes []PageIndex, data []byte) error {
	if len(f.meta.RowGroups) == math.MaxInt16 {
		return errRowGroups
	}
	if err := f.begin(); err != nil {
		return err
	}

	shift := f.out.position - group.FileOffset
	group.FileOffset += shift
	group.Ordinal = int16(len(f.meta.RowGroups))
	for i, c := range f.Columns {
		meta := &group.Columns[i].MetaData
		meta.DataPageOffset += shift
		if meta.DictionaryPageOffset != 0 {
			meta.DictionaryPageOffset += shift
		}
		if c.filtered {
			meta.BloomFilterOffset += shift
		}
		for page := range indexes[i].Offsets.PageLocations {
			indexes[i].Offsets.PageLocations[page].Offset += shift
		}
	}

	f.indexes = append(f.indexes, indexes...)
	f.meta.RowGroups = append(f.meta.RowGroups, group)
	f.meta.NumRows += group.NumRows
	_, err := f.out.Write(data)
	return err
}
