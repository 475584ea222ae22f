package pagewriter

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"
	"math/bits"
	"sync"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/encoding/rle"
	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"
)

// encodedPage is a dictionary page or a data page of version 2, and the buffers that it is made in.
type encodedPage struct {
	fields                   format.PageHeader
	header                   *thriftBuffer
	repetitions, definitions []byte
	plain, compressed        []byte
	values                   []byte // one of those two
	indexes                  []int32
	encoding                 format.Encoding
}

// writeTo writes the page, and adds its sizes to those of its chunk. It returns the bytes that it wrote.
func (e *encodedPage) writeTo(dst io.Writer, meta *format.ColumnMetaData) (size int, err error) {
	for _, part := range [][]byte{e.header.Bytes(), e.repetitions, e.definitions, e.values} {
		if _, err := dst.Write(part); err != nil {
			return 0, err
		}
		size += len(part)
	}

	meta.TotalCompressedSize += int64(size)
	meta.TotalUncompressedSize += int64(size - len(e.values) + len(e.plain))
	return size, nil
}

func (e *encodedPage) release() {
	if cap(e.plain)+cap(e.compressed)+4*cap(e.indexes) <= maxPooledBytes {
		encodedPages.Put(e)
	}
}

var encodedPages = sync.Pool{New: func() any { return &encodedPage{header: newThriftBuffer()} }}

var (
	errPageSize    = errors.New("the page exceeds 2 GiB")
	errValueLength = errors.New("a value does not have the column's length")
)

// EndPage encodes and compresses the open page, unless it is empty. A page must end with a whole row.
func (c *Column) EndPage() error {
	if c.count == 0 {
		return nil
	}
	c.fillDefinitions()
	e := encodedPages.Get().(*encodedPage)
	err := c.encode(e)
	if err == nil {
		err = c.addPage(e)
	}
	if err != nil {
		return fmt.Errorf("write a page of column %v: %w", c.path, err)
	}
	e.release()
	c.lastSizes = [2]int{c.lastSizes[1], c.PageBytes()}
	c.page.reset()
	return nil
}

func (c *Column) encode(e *encodedPage) (err error) {
	if c.PageBytes() > math.MaxInt32 {
		return errPageSize
	}
	if c.typ.Kind() == parquet.FixedLenByteArray && len(c.values) != (c.count-c.nulls)*c.typ.Length() {
		return errValueLength
	}
	e.repetitions, err = encodeLevels(e.repetitions, c.repetitions, c.maxRepetition)
	if err != nil {
		return err
	}
	e.definitions, err = encodeLevels(e.definitions, c.definitions, c.maxDefinition)
	if err != nil {
		return err
	}
	if err := c.encodeValues(e); err != nil {
		return err
	}

	e.fields = format.PageHeader{
		Type: format.DataPageV2,
		DataPageHeaderV2: thrift.New(format.DataPageHeaderV2{
			NumValues:                  int32(c.count),
			NumNulls:                   int32(c.nulls),
			NumRows:                    int32(c.rows()),
			Encoding:                   e.encoding,
			DefinitionLevelsByteLength: int32(len(e.definitions)),
			RepetitionLevelsByteLength: int32(len(e.repetitions)),
			IsCompressed:               thrift.New(c.isCompressed()),
		}),
	}
	return c.seal(e)
}

// encodeValues encodes the open page's values as indexes if the dictionary takes them, and else in the column's encoding.
func (c *Column) encodeValues(e *encodedPage) (err error) {
	indexed := false
	if c.DictionaryBytes > 0 {
		e.indexes, indexed = c.dictionary.encode(e.indexes, c.pageValues(), c.DictionaryBytes)
	}

	if indexed {
		e.encoding = format.RLEDictionary
		e.plain, err = parquet.RLEDictionary.EncodeInt32(e.plain[:0], e.indexes)
		return err
	}
	e.encoding = c.encoding.Encoding()
	e.plain, err = c.typ.Encode(e.plain[:0], c.typ.NewValues(c.values, c.offsets), c.encoding)
	return err
}

// encodeDictionary makes the page that holds the chunk's dictionary.
func (c *Column) encodeDictionary(e *encodedPage) (err error) {
	entries := &c.dictionary.entries
	e.repetitions, e.definitions = e.repetitions[:0], e.definitions[:0]
	e.plain, err = c.typ.Encode(e.plain[:0], c.typ.NewValues(entries.data, entries.offsets), &parquet.Plain)
	if err != nil {
		return err
	}

	header := format.DictionaryPageHeader{NumValues: int32(entries.len()), Encoding: format.Plain}
	e.fields = format.PageHeader{Type: format.DictionaryPage, DictionaryPageHeader: thrift.New(header)}
	return c.seal(e)
}

func encodeLevels(dst, levels []byte, highest byte) ([]byte, error) {
	if highest == 0 {
		return dst[:0], nil
	}
	runs := rle.Encoding{BitWidth: bits.Len8(highest)}
	return runs.EncodeLevels(dst[:0], levels)
}

func (c *Column) isCompressed() bool { return c.codec.CompressionCodec() != format.Uncompressed }

// rows returns how many rows begin in the open page.
func (c *Column) rows() int {
	if c.maxRepetition == 0 {
		return c.count
	}
	return bytes.Count(c.repetitions, []byte{0})
}

// seal compresses a page's values, and encodes its header with the sizes and the checksum.
func (c *Column) seal(e *encodedPage) (err error) {
	e.values = e.plain
	if c.isCompressed() {
		e.compressed, err = c.codec.Encode(e.compressed[:0], e.plain)
		if err != nil {
			return err
		}
		e.values = e.compressed
	}

	levels := len(e.repetitions) + len(e.definitions)
	if levels+max(len(e.plain), len(e.values)) > math.MaxInt32 {
		return errPageSize
	}
	var checksum uint32
	for _, part := range [][]byte{e.repetitions, e.definitions, e.values} {
		checksum = crc32.Update(checksum, crc32.IEEETable, part)
	}

	e.fields.UncompressedPageSize = int32(levels + len(e.plain))
	e.fields.CompressedPageSize = int32(levels + len(e.values))
	e.fields.CRC = int32(checksum)
	e.header.Reset()
	e.header.add(&e.fields)
	return e.header.err
}
