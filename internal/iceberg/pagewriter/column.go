package pagewriter

import (
	"encoding/binary"
	"math"
	"sync"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/compress"
	"github.com/parquet-go/parquet-go/encoding"
)

// Column is a leaf of a file's schema. Values must have its physical type, and each comes with its repetition level.
type Column struct {
	// DictionaryBytes limits the memory of each chunk's dictionary, and 0 means that chunks have none. It must be 0 for
	// booleans and byte arrays of a fixed length.
	DictionaryBytes int
	// BoundsText gives the chunks of a column of text their bounds. Its pages get none.
	BoundsText bool

	path          []string
	typ           parquet.Type
	encoding      encoding.Encoding
	codec         compress.Codec
	maxRepetition byte
	maxDefinition byte
	filtered      bool
	alias         func(dst, value []byte) []byte // see Options.Alias

	buffers
	lastSizes [2]int // of the pages before the open one
	chunk     chunk
	hashes    []uint64   // of the row group's values, if the column is filtered
	text      textBounds // of the written chunks
}

// buffers is the memory of a column that the next file can reuse.
type buffers struct {
	page       // the open one
	dictionary dictionary
}

// page holds levels and values as parquet-go's encodings take them.
type page struct {
	count, nulls int
	repetitions  []byte
	definitions  []byte   // up to the last null, until the page ends
	values       []byte   // in the machine's byte order; a boolean is one bit
	offsets      []uint32 // 0, and the end of each byte array
}

const (
	// spareBytes is the capacity that a page's buffers may keep, however little they hold.
	spareBytes = 64 << 10
	// maxPooledBytes limits the capacity that a file's buffers keep for the next file.
	maxPooledBytes = 16 << 20
)

// bufferPool holds the buffers of closed files, in the order of their columns. The next file tends to have the same
// columns, so each finds buffers of its size.
var bufferPool = sync.Pool{New: func() any { return new([]buffers) }}

func takeBuffers(columns []*Column) {
	pooled := *bufferPool.Get().(*[]buffers)
	for i, c := range columns {
		if i < len(pooled) {
			c.buffers = pooled[i]
		}
		c.page.reset()
		c.dictionary.reset()
	}
}

func releaseBuffers(columns []*Column) {
	pooled := make([]buffers, len(columns))
	kept := 0
	for i, c := range columns {
		size := c.page.capacity() + c.dictionary.capacity()
		if kept+size <= maxPooledBytes {
			kept += size
			pooled[i] = c.buffers
		}
		c.buffers = buffers{}
	}
	bufferPool.Put(&pooled)
}

func newColumn(leaf parquet.LeafColumn, codec compress.Codec) *Column {
	c := &Column{
		path: leaf.Path, typ: leaf.Node.Type(), encoding: leaf.Node.Encoding(), codec: leaf.Node.Compression(),
		maxRepetition: byte(leaf.MaxRepetitionLevel), maxDefinition: byte(leaf.MaxDefinitionLevel),
	}
	if c.codec == nil {
		c.codec = codec
	}
	switch {
	case c.encoding != nil:
	case c.typ.Kind() == parquet.ByteArray:
		c.encoding = &parquet.DeltaLengthByteArray
	default:
		c.encoding = &parquet.Plain
	}
	return c
}

// grown returns a slice with room for n more elements. It doubles the capacity, whereas append adds a quarter and leaves
// four times a large page's size as garbage. The few more elements spare a page of 2,048 numbers a doubling in pageValues.
func grown[T any](s []T, n int) []T {
	if cap(s)-len(s) >= n {
		return s
	}
	return append(make([]T, 0, max(2*cap(s), len(s)+n)+fingerprintBytes), s...)
}

func (p *page) reset() {
	*p = page{
		repetitions: p.repetitions[:0], definitions: p.definitions[:0], values: p.values[:0],
		offsets: append(p.offsets[:0], 0),
	}
}

func (p *page) capacity() int {
	return cap(p.repetitions) + cap(p.definitions) + cap(p.values) + 4*cap(p.offsets)
}

// pageValues returns the open page's numbers or byte arrays of any length. Each has the capacity that fingerprintOf needs.
func (c *Column) pageValues() *valueList {
	c.values = grown(c.values, fingerprintBytes)
	return &valueList{data: c.values, offsets: c.offsets, width: c.typ.Length() / 8}
}

// PageBytes returns the size of the open page before encoding. It counts four bytes more for each value or null, so that
// a page of booleans or nulls is bounded too.
func (c *Column) PageBytes() int {
	definitions := c.count * int(min(c.maxDefinition, 1))
	return len(c.repetitions) + definitions + len(c.values) + 4*len(c.offsets) + 4*c.count
}

// Shrink lets go of buffers that are far larger than the last two pages needed, one of which may be the short end of
// a row group. Without it, a file's memory would be the sum of each column's largest page.
func (c *Column) Shrink() {
	if c.count == 0 && c.page.capacity() > 4*max(c.lastSizes[0], c.lastSizes[1])+spareBytes {
		c.page = page{}
		c.page.reset()
	}
}

func (c *Column) addLevel(repetition byte) {
	c.count++
	if c.maxRepetition > 0 {
		c.repetitions = append(c.repetitions, repetition)
	}
}

// fillDefinitions appends the definition levels of the values since the last null.
func (c *Column) fillDefinitions() {
	if c.maxDefinition == 0 {
		return
	}

	levels := grown(c.definitions, c.count-len(c.definitions))
	for len(levels) < c.count {
		levels = append(levels, c.maxDefinition)
	}
	c.definitions = levels
}

// Null appends levels without a value. The definition level must be below the column's highest.
func (c *Column) Null(repetition, definition byte) {
	if len(c.definitions) < c.count {
		c.fillDefinitions()
	}
	c.definitions = append(c.definitions, definition)
	c.addLevel(repetition)
	c.nulls++
}

// Bool appends a boolean.
func (c *Column) Bool(repetition byte, v bool) {
	bit := (c.count - c.nulls) % 8
	if bit == 0 {
		c.values = append(c.values, 0)
	}
	if v {
		c.values[len(c.values)-1] |= 1 << bit
	}
	c.addLevel(repetition)
}

// Int32 appends a number.
func (c *Column) Int32(repetition byte, v int32) {
	c.addLevel(repetition)
	c.values = binary.NativeEndian.AppendUint32(grown(c.values, 4), uint32(v))
}

// Int64 appends a number.
func (c *Column) Int64(repetition byte, v int64) {
	c.addLevel(repetition)
	c.values = binary.NativeEndian.AppendUint64(grown(c.values, 8), uint64(v))
}

// Float appends a number.
func (c *Column) Float(repetition byte, v float32) { c.Int32(repetition, int32(math.Float32bits(v))) }

// Double appends a number.
func (c *Column) Double(repetition byte, v float64) { c.Int64(repetition, int64(math.Float64bits(v))) }

// Bytes appends a copy of a byte array.
func (c *Column) Bytes(repetition byte, v []byte) {
	c.addLevel(repetition)
	c.values = append(grown(c.values, len(v)), v...)
	c.offsets = append(grown(c.offsets, 1), uint32(len(c.values)))
}

// Fixed appends a copy of a byte array of the column's fixed length.
func (c *Column) Fixed(repetition byte, v []byte) {
	c.addLevel(repetition)
	c.values = append(grown(c.values, len(v)), v...)
}
