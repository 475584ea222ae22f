package datafile

import "encoding/binary"

// thrift decodes Thrift's compact protocol, which Parquet uses for all metadata. The input is untrusted: after the
// first error, bad is set and every read returns a zero value. It does not allocate.
type thrift struct {
	b     []byte
	bad   bool
	depth int
}

// Types on the wire.
const (
	wireTrue   = 1
	wireFalse  = 2
	wireByte   = 3
	wireInt64  = 6 // int16 and int32 are 4 and 5
	wireDouble = 7
	wireBinary = 8
	wireList   = 9
	wireSet    = 10
	wireMap    = 11
	wireStruct = 12
)

// maxDepth limits the nesting of skipped values and of schemas.
const maxDepth = 64

func (t *thrift) fail() { t.bad, t.b = true, nil }

func (t *thrift) byte() byte {
	if len(t.b) == 0 {
		t.fail()
		return 0
	}
	c := t.b[0]
	t.b = t.b[1:]
	return c
}

func (t *thrift) uvarint() uint64 {
	v, n := binary.Uvarint(t.b)
	if n <= 0 {
		t.fail()
		return 0
	}
	t.b = t.b[n:]
	return v
}

func (t *thrift) zigzag() int64 {
	v := t.uvarint()
	return int64(v>>1) ^ -int64(v&1)
}

func (t *thrift) take(n uint64) []byte {
	if n > uint64(len(t.b)) {
		t.fail()
		return nil
	}
	taken := t.b[:n:n]
	t.b = t.b[n:]
	return taken
}

// field reads the header of a struct's next field, and returns false after the last. last holds the previous field's
// ID, initially 0.
func (t *thrift) field(last *int16) (id int16, kind byte, ok bool) {
	head := t.byte()
	if head&15 == 0 || t.bad {
		return 0, 0, false
	}
	if step := int16(head >> 4); step != 0 {
		*last += step
	} else {
		*last = int16(t.zigzag())
	}
	return *last, head & 15, !t.bad
}

// int reads an integer field.
func (t *thrift) int(kind byte) int64 {
	if kind < wireByte || kind > wireInt64 {
		t.fail()
		return 0
	}
	if kind == wireByte {
		return int64(int8(t.byte()))
	}
	return t.zigzag()
}

// bytes reads a binary field. The result aliases the input.
func (t *thrift) bytes(kind byte) []byte {
	if kind != wireBinary {
		t.fail()
		return nil
	}
	return t.take(t.uvarint())
}

// list reads the header of a list field with elements of type of, and returns its length. Each element takes at least
// one byte, which bounds the length.
func (t *thrift) list(kind, of byte) int {
	if kind != wireList && kind != wireSet {
		t.fail()
		return 0
	}
	element, n := t.listHead()
	if n > 0 && element != of && !(of == wireTrue && element == wireFalse) {
		t.fail()
		return 0
	}
	return n
}

func (t *thrift) listHead() (element byte, n int) {
	head := t.byte()
	size := uint64(head >> 4)
	if size == 15 {
		size = t.uvarint()
	}
	if size > uint64(len(t.b)) {
		t.fail()
		return 0, 0
	}
	return head & 15, int(size)
}

// structure calls do for each field of a struct. do returns true if it has read the field's value, which is otherwise
// skipped.
func (t *thrift) structure(kind byte, do func(id int16, kind byte) bool) {
	if kind != wireStruct {
		t.fail()
		return
	}
	last := int16(0)
	for {
		id, kind, ok := t.field(&last)
		if !ok {
			return
		}
		if !do(id, kind) {
			t.skip(kind)
		}
	}
}

// skip discards a field's value.
func (t *thrift) skip(kind byte) {
	t.depth++
	if t.depth > maxDepth {
		t.fail()
	}
	defer func() { t.depth-- }()
	switch kind {
	case wireTrue, wireFalse:
	case wireByte:
		t.byte()
	case wireByte + 1, wireByte + 2, wireInt64:
		t.uvarint()
	case wireDouble:
		t.take(8)
	case wireBinary:
		t.take(t.uvarint())
	case wireList, wireSet:
		element, n := t.listHead()
		t.skipElements(n, element)
	case wireMap:
		if n := t.uvarint(); n > 0 && n <= uint64(len(t.b)) {
			kinds := t.byte()
			t.skipElements(int(n), kinds>>4, kinds&15)
		} else if n > 0 {
			t.fail()
		}
	case wireStruct:
		t.structure(kind, func(int16, byte) bool { return false })
	default:
		t.fail()
	}
}

func (t *thrift) skipElements(n int, kinds ...byte) {
	for range n {
		for _, kind := range kinds {
			if kind == wireTrue || kind == wireFalse { // a boolean in a list takes one byte
				kind = wireByte
			}
			t.skip(kind)
		}
		if t.bad {
			return
		}
	}
}
