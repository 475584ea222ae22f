// Package pagewriter writes Parquet files whose caller appends values to each column and decides where pages and row
// groups end. Schemas, encodings, statistics and metadata types are parquet-go's. Its own writer takes each value as a
// parquet.Value, which is slow; docs/adr/data-files.md has the reasons.
package pagewriter

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/compress"
	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"
)

const magic = "PAR1"

// Options configures a File.
type Options struct {
	CreatedBy string
	Codec     compress.Codec // of the columns for which the schema names none
	SortedBy  string         // a top-level column whose values ascend, or ""
	Filtered  string         // a top-level column of byte arrays that gets bloom filters, or ""
	// Alias appends another form of a value, which the bloom filters hold too. It may be nil.
	Alias func(dst, value []byte) []byte
}

// File writes one Parquet file. It buffers a row group in memory, compressed. It is not safe for concurrent use, and
// must not be used after an error.
type File struct {
	Columns []*Column // the schema's leaves

	out     output
	meta    format.FileMetaData
	sorting []format.SortingColumn
	indexes []PageIndex // by row group and column
}

// New begins a file. Its schema must not ask for dictionaries: see Column.DictionaryBytes.
func New(dst io.Writer, schema *parquet.Schema, o Options) *File {
	f := &File{out: output{dst: dst}, sorting: []format.SortingColumn{}}
	f.meta = format.FileMetaData{
		Version: 2, CreatedBy: o.CreatedBy, Schema: appendElements(nil, schema.Name(), schema),
		KeyValueMetadata: []format.KeyValue{},
	}
	f.meta.Schema[0].RepetitionType = thrift.Null[format.FieldRepetitionType]{} // the root has none
	for _, path := range schema.Columns() {
		leaf, _ := schema.Lookup(path...)
		leaf.Path = path // Lookup gives only the last name
		c := newColumn(leaf, o.Codec)
		topLevel := len(path) == 1
		c.filtered = topLevel && o.Filtered != "" && path[0] == o.Filtered
		c.alias = o.Alias
		if topLevel && o.SortedBy != "" && path[0] == o.SortedBy {
			f.sorting = []format.SortingColumn{{ColumnIdx: int32(leaf.ColumnIndex)}}
		}
		f.Columns = append(f.Columns, c)
		f.meta.ColumnOrders = append(f.meta.ColumnOrders, *c.typ.ColumnOrder())
	}
	takeBuffers(f.Columns)
	return f
}

// BufferedBytes returns the memory of the open row group: its ended pages, open pages and dictionaries.
func (f *File) BufferedBytes() (bytes int) {
	for _, c := range f.Columns {
		bytes += int(c.chunk.meta.TotalCompressedSize) + c.PageBytes() + c.dictionary.bytes()
	}
	return bytes
}

var errRowGroups = errors.New("too many row groups")

// EndRowGroup ends the open pages, and writes the row group unless it is empty. Each column must have the same rows.
func (f *File) EndRowGroup() error {
	for _, c := range f.Columns {
		if err := c.EndPage(); err != nil {
			return err
		}
	}
	rows := f.Columns[0].chunk.rows
	if rows == 0 {
		return nil
	}
	if len(f.meta.RowGroups) == math.MaxInt16 {
		return errRowGroups
	}
	if err := f.begin(); err != nil {
		return err
	}
	group := format.RowGroup{
		Columns: make([]format.ColumnChunk, len(f.Columns)), NumRows: rows, SortingColumns: f.sorting,
		FileOffset: f.out.position, Ordinal: int16(len(f.meta.RowGroups)),
	}
	for i, c := range f.Columns {
		if c.chunk.rows != rows {
			return fmt.Errorf("column %v has %d rows, and the first has %d", c.path, c.chunk.rows, rows)
		}
		meta, index, err := c.writeChunk(&f.out)
		if err != nil {
			return err
		}
		group.Columns[i].MetaData = meta
		group.TotalByteSize += meta.TotalUncompressedSize
		group.TotalCompressedSize += meta.TotalCompressedSize
		f.indexes = append(f.indexes, index)
	}
	for i, c := range f.Columns {
		if err := c.writeFilter(&f.out, &group.Columns[i].MetaData); err != nil {
			return err
		}
	}
	f.meta.RowGroups = append(f.meta.RowGroups, group)
	f.meta.NumRows += rows
	return nil
}

// begin writes the magic number, if nothing has been written yet.
func (f *File) begin() error {
	if f.out.position > 0 {
		return nil
	}
	_, err := f.out.Write([]byte(magic))
	return err
}

// Close writes the last row group, the page index and the footer, and returns the position of each row group. It does
// not close the destination.
func (f *File) Close() (rowGroups []int64, err error) {
	if err := f.EndRowGroup(); err != nil {
		return nil, err
	}
	releaseBuffers(f.Columns)
	if err := f.begin(); err != nil {
		return nil, err
	}
	tail, err := f.encodeTail()
	if err != nil {
		return nil, err
	}
	for i := range f.meta.RowGroups {
		rowGroups = append(rowGroups, f.meta.RowGroups[i].FileOffset)
	}
	_, err = f.out.Write(tail)
	return rowGroups, err
}

// Footer returns the file's metadata, which is complete after Close. The caller may only add key-value metadata.
func (f *File) Footer() *format.FileMetaData { return &f.meta }

// encodeTail returns the column indexes, the offset indexes and the footer. Indexes of one kind are contiguous, which
// parquet-go's reader requires.
func (f *File) encodeTail() ([]byte, error) {
	tail := newThriftBuffer()
	chunkOf := func(index int) *format.ColumnChunk {
		return &f.meta.RowGroups[index/len(f.Columns)].Columns[index%len(f.Columns)]
	}
	for i, index := range f.indexes {
		if index.Bounds != nil {
			chunkOf(i).ColumnIndexOffset = f.out.position + int64(tail.Len())
			chunkOf(i).ColumnIndexLength = tail.add(index.Bounds)
		}
	}
	for i, index := range f.indexes {
		chunkOf(i).OffsetIndexOffset = f.out.position + int64(tail.Len())
		chunkOf(i).OffsetIndexLength = tail.add(&index.Offsets)
	}
	length := tail.add(&f.meta)
	return append(binary.LittleEndian.AppendUint32(tail.Bytes(), uint32(length)), magic...), tail.err
}

// output counts the bytes of the file.
type output struct {
	dst      io.Writer
	position int64
}

func (o *output) Write(p []byte) (int, error) {
	n, err := o.dst.Write(p)
	o.position += int64(n)
	return n, err
}
