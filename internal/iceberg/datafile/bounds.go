package datafile

import (
	"bytes"
	"encoding/binary"
	"math/bits"
	"unicode/utf8"
)

const (
	// BoundLength is how many characters of a string's bounds are kept.
	BoundLength = 16
	// KeyBoundLength is how many bytes of the keys' bounds are kept.
	KeyBoundLength = 64
)

// KeyColumn describes the fixed column of the keys.
var KeyColumn = Column{ID: KeyID, Name: "key", Kind: Binary}

// Bounds holds the statistics of a column in a file.
type Bounds struct {
	Nulls       int64
	Least, Most Cell // cut by Column.Shorten; unknown unless Valid
	cut         bool // Most is a prefix of a longer value

	leastHead, mostHead head // of byte arrays, until close
}

// head is the first 16 bytes of a value as a big-endian number, padded with zeros. Values with different heads are
// ordered as those are, and so are their bounds, which keep at least that many bytes.
type head struct{ high, low uint64 }

func headOf(value []byte) (h head) {
	n := min(len(value), 16)
	if n >= 8 { // the second word overlaps the first, and the shift drops what they share
		return head{binary.BigEndian.Uint64(value), binary.BigEndian.Uint64(value[n-8:]) << uint(8*(16-n))}
	}

	for _, c := range value {
		h.high = h.high<<8 | uint64(c)
	}
	h.high <<= uint(8 * (8 - n))
	return h
}

func (h head) below(other head) bool {
	_, borrow := bits.Sub64(h.low, other.low, 0)
	_, borrow = bits.Sub64(h.high, other.high, borrow)
	return borrow != 0
}

// add updates the statistics with a cell that is not null, of a column that is Bounded.
func (b *Bounds) add(k Kind, c *Cell) {
	switch k {
	case String, Binary:
		b.addBytes(k, c.Bytes)
		return
	case Double, Float:
		if b.Least.Valid && b.Least.Float <= c.Float && c.Float <= b.Most.Float {
			return
		}
	case Int, Long, Timestamp:
		if b.Least.Valid && b.Least.Int <= c.Int && c.Int <= b.Most.Int {
			return
		}
	}

	if !b.Least.Valid || compare(k, c, &b.Least) < 0 {
		b.Least.setNumber(c)
	}
	if !b.Most.Valid || compare(k, c, &b.Most) > 0 {
		b.Most.setNumber(c)
	}
}

func (c *Cell) setNumber(from *Cell) {
	c.Valid = true
	c.Int, c.High = from.Int, from.High
	c.Float = from.Float
}

func (b *Bounds) addBytes(k Kind, value []byte) {
	h := headOf(value)
	aboveLeast := b.leastHead.below(h)
	belowMost := h.below(b.mostHead)
	if aboveLeast && belowMost {
		return
	}

	short := value[:shortLength(k, value)]
	cut := len(short) < len(value)
	if !b.Least.Valid || !aboveLeast && bytes.Compare(short, b.Least.Bytes) < 0 {
		b.Least.setBytes(short)
		b.leastHead = h
	}
	if belowMost {
		return
	}

	order := 1
	if b.Most.Valid {
		order = bytes.Compare(short, b.Most.Bytes)
	}
	switch {
	case order > 0:
		b.Most.setBytes(short)
		b.mostHead = h
		b.cut = cut
	case order == 0:
		b.cut = b.cut || cut
	}
}

// setBytes reuses the cell's memory, since each row of an ascending column sets a bound.
func (c *Cell) setBytes(value []byte) {
	if !c.Valid {
		*c = Cell{Valid: true, Bytes: []byte{}}
	}
	c.Bytes = append(c.Bytes[:0], value...)
}

// Compare orders two values of a primitive column. Null is the least.
func (c *Column) Compare(a, b *Cell) int {
	switch {
	case a.Valid && b.Valid:
		return compare(c.Kind, a, b)
	case a.Valid:
		return 1
	case b.Valid:
		return -1
	}
	return 0
}

// Shorten cuts a string or a key to the length that bounds keep.
func (c *Column) Shorten(v Cell) Cell {
	v.Bytes = v.Bytes[:shortLength(c.Kind, v.Bytes)]
	return v
}

// shortLength returns how many bytes of a value its bounds keep.
func shortLength(k Kind, value []byte) int {
	switch {
	case k == Binary:
		return min(len(value), KeyBoundLength)
	case k != String || len(value) <= BoundLength:
		return len(value)
	}
	const highBits = 0x8080808080808080
	if (binary.LittleEndian.Uint64(value)|binary.LittleEndian.Uint64(value[8:BoundLength]))&highBits == 0 {
		return BoundLength // ASCII
	}
	at := 0
	for n := 0; n < BoundLength && at < len(value); n++ {
		_, size := utf8.DecodeRune(value[at:])
		at += size
	}
	return at
}

// close turns a truncated maximum into a valid upper bound.
func (b *Bounds) close(k Kind) {
	b.leastHead, b.mostHead = head{}, head{}
	if b.cut {
		b.Most.Bytes = BoundAbove(k, b.Most.Bytes)
		b.Most.Valid = b.Most.Bytes != nil
	}
}

// BoundAbove returns a String or Binary that is above all those with a prefix, or nil if there is none.
func BoundAbove(k Kind, prefix []byte) []byte {
	for k == Binary && len(prefix) > 0 {
		last := prefix[len(prefix)-1]
		prefix = prefix[:len(prefix)-1]
		if last < 0xff {
			return append(bytes.Clone(prefix), last+1)
		}
	}
	for len(prefix) > 0 {
		r, size := utf8.DecodeLastRune(prefix)
		prefix = prefix[:len(prefix)-size]
		r++
		if r == 0xd800 {
			r = 0xe000 // skip the surrogates
		}
		if r <= utf8.MaxRune {
			return utf8.AppendRune(bytes.Clone(prefix), r)
		}
	}
	return nil
}
