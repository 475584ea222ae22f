// Package avrobinary reads the primitives of Avro's binary encoding. Its callers walk the schema.
package avrobinary

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"github.com/korvet-io/korvet/internal/schema"
)

var (
	errTruncated = errors.New("the data ends too early")
	errVarint    = errors.New("the integer has more than 64 bits")
)

// Reader reads one datum. After its first failure it has no data left, and its methods return zero values. It allocates
// only for errors, and the slices that it returns alias the data.
type Reader struct {
	data []byte
	err  error
}

// NewReader returns a reader of data.
func NewReader(data []byte) Reader { return Reader{data: data} }

// Err returns the first failure, or nil.
func (r *Reader) Err() error { return r.err }

// Len returns how many bytes are left.
func (r *Reader) Len() int { return len(r.data) }

// Fail ends the reading with err, unless it has failed already.
func (r *Reader) Fail(err error) {
	if r.err == nil {
		r.err = err
	}
	r.data = nil
}

// Long reads a long.
func (r *Reader) Long() int64 {
	if len(r.data) > 0 && r.data[0] < 0x80 { // most lengths, counts and indexes have one byte
		zigzag := int64(r.data[0])
		r.data = r.data[1:]
		return zigzag>>1 ^ -(zigzag & 1)
	}
	n, size := binary.Varint(r.data)
	switch {
	case size > 0:
		r.data = r.data[size:]
		return n
	case size == 0:
		r.Fail(errTruncated)
	default:
		r.Fail(errVarint)
	}
	return 0
}

// Int reads an int, which has 32 bits.
func (r *Reader) Int() int64 {
	n := r.Long()
	if n != int64(int32(n)) {
		r.Fail(fmt.Errorf("%d is out of range for an int", n))
		return 0
	}
	return n
}

// Bool reads a boolean.
func (r *Reader) Bool() bool {
	b := r.Fixed(1)
	if b == nil {
		return false
	}
	if b[0] > 1 {
		r.Fail(fmt.Errorf("%d is not a boolean", b[0]))
	}
	return b[0] == 1
}

// Float reads a float.
func (r *Reader) Float() float32 {
	if b := r.Fixed(4); b != nil {
		return math.Float32frombits(binary.LittleEndian.Uint32(b))
	}
	return 0
}

// Double reads a double.
func (r *Reader) Double() float64 {
	if b := r.Fixed(8); b != nil {
		return math.Float64frombits(binary.LittleEndian.Uint64(b))
	}
	return 0
}

// Fixed reads size bytes.
func (r *Reader) Fixed(size int) []byte {
	if size < 0 || size > len(r.data) {
		r.Fail(errTruncated)
		return nil
	}
	return r.take(size)
}

// Bytes reads bytes or a string. It does not check that a string is UTF-8.
func (r *Reader) Bytes() []byte {
	size := r.Long()
	if size < 0 || size > int64(len(r.data)) {
		r.Fail(fmt.Errorf("its length is %d, but %d bytes are left", size, len(r.data)))
		return nil
	}
	return r.take(int(size))
}

func (r *Reader) take(size int) []byte {
	b := r.data[:size:size]
	r.data = r.data[size:]
	return b
}

// Index reads the position of a union's branch or an enum's symbol, which must be below count.
func (r *Reader) Index(of schema.AvroKind, count int) (index int, ok bool) {
	n := r.Long()
	if n < 0 || n >= int64(count) {
		r.Fail(fmt.Errorf("the index is %d, but the %s has %d choices", n, of, count))
		return 0, false
	}
	return int(n), r.err == nil
}

// Block is the header of a block of an array or a map. Items and Size are what the data claims, and the Reader does not
// check them. Corrupt data can claim far more than it holds, so a caller must not allocate by them, and must bound its
// loop over the items.
type Block struct {
	Items uint64 // 0 after the last block
	Sized bool   // the block states its size
	Size  int64  // of the items, in bytes
}

// Block reads the header of the next block.
func (r *Reader) Block() Block {
	count := r.Long()
	if count >= 0 {
		return Block{Items: uint64(count)}
	}
	size := r.Long()
	if r.err != nil {
		return Block{}
	}
	return Block{Items: -uint64(count), Sized: true, Size: size}
}
