package pagewriter

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"math/bits"
	"sync"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/encoding/rle"
	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"
)

// encodedPage is a data page of version 2, and the buffers that it is made in.
type encodedPage struct {
	fields                   format.PageHeader
	header                   *thriftBuffer
	repetitions, definitions []byte
	plain, compressed        []byte
	values                   []byte // one of those two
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
	if cap(e.plain)+cap(e.compressed) <= maxPooledBytes {
		encodedPages.Put(e)
	}
	c.lastSize = c.PageBytes()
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
	e.plain, err = c.typ.Encode(e.plain[:0], c.typ.NewValues(c.values, c.offsets), c.encoding)
	if err != nil {
		return err
	}
	e.values = e.plain
	if c.isCompressed() {
		e.compressed, err = c.codec.Encode(e.compressed[:0], e.plain)
		if err != nil {
			return err
		}
		e.values = e.compressed
	}
	return c.encodeHeader(e)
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

func (c *Column) encodeHeader(e *encodedPage) error {
	levels := len(e.repetitions) + len(e.definitions)
	if levels+max(len(e.plain), len(e.values)) > math.MaxInt32 {
		return errPageSize
	}
	var checksum uint32
	for _, part := range [][]byte{e.repetitions, e.definitions, e.values} {
		checksum = crc32.Update(checksum, crc32.IEEETable, part)
	}
	e.fields = format.PageHeader{
		Type:                 format.DataPageV2,
		UncompressedPageSize: int32(levels + len(e.plain)),
		CompressedPageSize:   int32(levels + len(e.values)),
		CRC:                  int32(checksum),
		DataPageHeaderV2: thrift.New(format.DataPageHeaderV2{
			NumValues:                  int32(c.count),
			NumNulls:                   int32(c.nulls),
			NumRows:                    int32(c.rows()),
			Encoding:                   c.encoding.Encoding(),
			DefinitionLevelsByteLength: int32(len(e.definitions)),
			RepetitionLevelsByteLength: int32(len(e.repetitions)),
			IsCompressed:               thrift.New(c.isCompressed()),
		}),
	}
	e.header.Reset()
	e.header.add(&e.fields)
	return e.header.err
}
