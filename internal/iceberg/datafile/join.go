package datafile

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	parquetthrift "github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"

	"github.com/korvet-io/korvet/internal/iceberg/pagewriter"
)

// ErrUnjoinable means that a file's row groups cannot be copied, although its rows may be readable.
var ErrUnjoinable = errors.New("the file has other columns, options or another writer")

// maxJoinedGroup limits the bytes of the row group that a Joiner holds in memory.
const maxJoinedGroup = 32 << 20

// Joiner writes a data file from the row groups of others. It verifies the checksums of their pages, but does not decode
// them. It must not be used after an error.
type Joiner struct {
	file *pagewriter.File
	data []byte // of one row group

	appendTimeRows appendTimeRows
}

// NewJoiner begins a file. It takes those that a Writer has written with the same columns, KeyBloom and CreatedBy.
func NewJoiner(dst io.Writer, o Options) *Joiner {
	return &Joiner{file: newWriter(dst, o, o.Names.Of(OffsetID)).file}
}

// Measured returns Summary.Typed of a file with the given typed columns.
func Measured(typed []Column) []Column { return layOut(typed).measured }

// Add appends a file of a known size and number of rows. Its offsets must be above those before it.
func (j *Joiner) Add(ctx context.Context, src Source, size, rows int64) error {
	tail, footer, err := readTail(ctx, src, size)
	if err != nil {
		return err
	}
	// Metadata that keeps this file from being opened would do the same to the joined one.
	f := &File{size: size, rows: rows}
	if err := f.readGroups(footer, dataColumns); err != nil {
		return err
	}
	if err := f.readIndexes(ctx, src, footer, tail); err != nil {
		return err
	}

	var meta format.FileMetaData
	if err := decodeWhole(footer.encoded, &meta); err != nil {
		return err
	}
	if !j.file.Matches(&meta) {
		return ErrUnjoinable
	}

	before := j.file.Footer().NumRows
	for _, r := range f.appendTimeRows {
		j.appendTimeRows.add(before+r[0], before+r[1])
	}

	from := joinedFile{src: src, size: size, tail: tail}
	for i := range meta.RowGroups {
		if err := j.addGroup(ctx, &from, &meta.RowGroups[i]); err != nil {
			return fmt.Errorf("row group %d: %w", i, err)
		}
	}
	return nil
}

func (j *Joiner) addGroup(ctx context.Context, from *joinedFile, group *format.RowGroup) error {
	length, err := groupLength(group)
	if err != nil {
		return err
	}
	if !from.holds(area{group.FileOffset, length}) {
		return fmt.Errorf("%w: %d bytes at %d", ErrCorrupt, length, group.FileOffset)
	}
	j.data = slices.Grow(j.data[:0], int(length))[:length]
	if err := from.src.ReadRange(ctx, j.data, group.FileOffset); err != nil {
		return err
	}

	indexes := make([]pagewriter.PageIndex, len(group.Columns))
	for i := range group.Columns {
		indexes[i], err = from.index(ctx, &group.Columns[i])
		if err != nil {
			return err
		}

		meta := &group.Columns[i].MetaData
		pages := j.data[chunkStart(meta)-group.FileOffset:][:meta.TotalCompressedSize]
		if err := verifyPages(pages, meta, indexes[i].Offsets.PageLocations); err != nil {
			return err
		}
	}
	return j.file.CopyRowGroup(*group, indexes, j.data)
}

// Close writes the footer, and sets RowGroups and ColumnSizes of the file's summary.
func (j *Joiner) Close(s *Summary) (err error) {
	j.appendTimeRows.store(j.file.Footer())
	s.RowGroups, err = j.file.Close()
	s.ColumnSizes = columnSizes(j.file.Footer())
	return err
}

// groupLength returns the bytes of a row group's chunks and the bloom filters after them, which must leave no gaps.
func groupLength(group *format.RowGroup) (length int64, err error) {
	var chunks, filters []area
	for i := range group.Columns {
		meta := &group.Columns[i].MetaData
		chunks = append(chunks, area{chunkStart(meta), meta.TotalCompressedSize})
		if meta.BloomFilterOffset != 0 {
			filters = append(filters, area{meta.BloomFilterOffset, int64(meta.BloomFilterLength)})
		}
	}

	for _, a := range append(chunks, filters...) {
		if a.off != group.FileOffset+length || a.size <= 0 || a.size > maxJoinedGroup-length {
			return 0, ErrUnjoinable
		}
		length += a.size
	}
	return length, nil
}

// chunkStart returns the position of a chunk's first page, which is its dictionary if it has one.
func chunkStart(meta *format.ColumnMetaData) int64 {
	return cmp.Or(meta.DictionaryPageOffset, meta.DataPageOffset)
}

// verifyPages checks that a chunk consists of its dictionary and the pages in its index, and that they are intact.
func verifyPages(pages []byte, meta *format.ColumnMetaData, locations []format.PageLocation) error {
	position := meta.DataPageOffset
	var values, uncompressed int64
	if meta.DictionaryPageOffset != 0 {
		header, _, rest, err := nextPage(pages)
		if err != nil {
			return err
		}
		size := int64(len(pages) - len(rest))
		if header.kind != pageDictionary || meta.DictionaryPageOffset+size != position {
			return fmt.Errorf("%w: the page at %d is not a dictionary", ErrCorrupt, meta.DictionaryPageOffset)
		}

		pages = rest
		uncompressed = size - header.stored + header.raw
	}

	for _, location := range locations {
		header, _, rest, err := nextPage(pages)
		if err != nil {
			return err
		}
		size := int64(len(pages) - len(rest))
		if header.kind != pageDataV2 || location.Offset != position || int64(location.CompressedPageSize) != size {
			return fmt.Errorf("%w: the page at %d is not the one in the index", ErrCorrupt, position)
		}

		pages = rest
		position += size
		values += header.values
		uncompressed += size - header.stored + header.raw
	}

	if len(pages) > 0 || values != meta.NumValues || uncompressed != meta.TotalUncompressedSize {
		return fmt.Errorf("%w: the pages of column %v do not add up", ErrCorrupt, meta.PathInSchema)
	}
	return nil
}

// joinedFile is a file whose row groups are being copied.
type joinedFile struct {
	src  Source
	size int64
	tail part
}

func (f *joinedFile) holds(a area) bool { return a.off > 0 && a.size > 0 && a.off <= f.size-a.size }

// index reads the page index of a chunk.
func (f *joinedFile) index(ctx context.Context, c *format.ColumnChunk) (index pagewriter.PageIndex, err error) {
	if c.ColumnIndexOffset != 0 || c.ColumnIndexLength != 0 {
		index.Bounds = &format.ColumnIndex{}
		if err := f.decode(ctx, area{c.ColumnIndexOffset, int64(c.ColumnIndexLength)}, index.Bounds); err != nil {
			return index, err
		}
	}
	err = f.decode(ctx, area{c.OffsetIndexOffset, int64(c.OffsetIndexLength)}, &index.Offsets)
	return index, err
}

// decode reads an index. If that lies before the tail, the tail grows, and then holds the following ones too.
func (f *joinedFile) decode(ctx context.Context, a area, into any) error {
	if !f.holds(a) || f.size-a.off > maxFooter {
		return fmt.Errorf("%w: page index of %d bytes at %d", ErrCorrupt, a.size, a.off)
	}

	if a.off < f.tail.off {
		f.tail = part{off: a.off, data: make([]byte, f.size-a.off)}
		if err := f.src.ReadRange(ctx, f.tail.data, a.off); err != nil {
			return err
		}
	}
	return decodeWhole(f.tail.data[a.off-f.tail.off:][:a.size], into)
}

// decodeWhole decodes all fields of a structure with parquet-go, which allocates whatever length it reads. Skipping the
// structure first proves that its lengths are real, and strict decoding keeps the library from reading others.
func decodeWhole(encoded []byte, into any) error {
	t := thrift{b: encoded}
	t.skip(wireStruct)
	if t.bad || len(t.b) > 0 {
		return fmt.Errorf("%w: malformed metadata", ErrCorrupt)
	}

	decoder := parquetthrift.NewDecoder(new(parquetthrift.CompactProtocol).NewReader(bytes.NewReader(encoded)))
	decoder.SetStrict(true)
	if err := decoder.Decode(into); err != nil {
		return fmt.Errorf("%w: %v", ErrCorrupt, err)
	}
	return nil
}
