package datafile

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"
	"unicode/utf8"
)

// Kind is the type of a typed column.
type Kind uint8

// The kinds of typed column. All typed columns are optional, except the keys of maps.
const (
	Bool           Kind = iota + 1
	Long                // 64 bits
	Double              // 64 bits
	String              // UTF-8
	Timestamp           // microseconds since the epoch, UTC
	Int                 // 32 bits
	Float               // 32 bits
	Binary              // any bytes
	Date                // days since the epoch
	LocalTimestamp      // microseconds since the epoch, without a time zone
	Decimal             // at most MaxPrecision digits
	UUID                // 16 bytes
	Struct              // has at least one field
	List                // has the one field "element"
	Map                 // has the fields "key" and "value"
)

// MaxPrecision is the most digits of a Decimal.
const MaxPrecision = 38

// Nested reports whether a column of the kind has fields.
func (k Kind) Nested() bool { return k >= Struct }

// Column is a typed column, which holds a field of the records' values in addition to the fixed columns, or a field of
// a nested one. Record readers skip it.
type Column struct {
	ID   int
	Name string
	Kind Kind
	// Unbounded means that no bounds are kept, because the order of the column's strings is meaningless, as for nested
	// JSON.
	Unbounded        bool
	Precision, Scale int      // of a Decimal
	Fields           []Column // of a nested kind
	Aliases          []string // which field of a record it holds; data files do not store this
}

// Leaves counts the Parquet columns that store the column.
func (c *Column) Leaves() int {
	n := 0
	for i := range c.Fields {
		n += c.Fields[i].Leaves()
	}
	return max(n, 1)
}

// bounded reports whether a manifest has bounds for the column. Engines disagree on the order of UUIDs, and ClickHouse
// overflows on the bounds of large decimals.
func (c *Column) bounded() bool {
	return !c.Unbounded && !c.Kind.Nested() && c.Kind != Binary && c.stored() != kindFixed
}

// Cell is a value of a typed column. The zero Cell is null.
type Cell struct {
	Valid bool
	Lost  bool    // the record has a value here that the cell lacks, such as NaN; files do not store this
	Int   int64   // an integer, a date or a timestamp; 1 or 0 for a Bool; the low half of an unscaled Decimal
	High  int64   // the high half of an unscaled Decimal, in two's complement
	Float float64 // a Double or a Float
	Bytes []byte  // a String, a Binary or a UUID
	Items []Cell  // one for each field of a Struct; a List's elements; a Map's keys and values in turn
}

// MaxCells is the most cells that a row may have, including nested ones.
const MaxCells = 500_000

// SetUnscaled sets a Decimal from its big-endian two's complement, and reports whether that fits in 128 bits.
func (c *Cell) SetUnscaled(b []byte) bool {
	c.Int, c.High = 0, 0
	if len(b) > 0 && b[0] >= 0x80 {
		c.Int, c.High = -1, -1
	}
	for _, octet := range b {
		if top := c.High >> 55; top != 0 && top != -1 {
			return false
		}
		c.Int, c.High = c.Int<<8|int64(octet), c.High<<8|int64(uint64(c.Int)>>56)
	}
	return true
}

// Unscaled returns a Decimal's big-endian two's complement.
func (c *Cell) Unscaled() (b [16]byte) {
	binary.BigEndian.PutUint64(b[:], uint64(c.High))
	binary.BigEndian.PutUint64(b[8:], uint64(c.Int))
	return b
}

// BoundLength is how many characters of a string's bounds are kept.
const BoundLength = 16

// Bounds holds the statistics of a typed column in a file.
type Bounds struct {
	Nulls       int64
	Least, Most Cell // strings are cut to BoundLength characters; unknown unless Valid
	cut         bool // Most is a prefix of a longer string
}

// add updates the statistics with a cell that is not null.
func (b *Bounds) add(col *Column, c *Cell) {
	if !col.bounded() {
		return
	}
	v, cut := c, false
	if col.Kind == String && len(c.Bytes) > BoundLength {
		v = &Cell{Valid: true, Bytes: shorten(c.Bytes)}
		cut = len(v.Bytes) < len(c.Bytes)
	}
	if !b.Least.Valid || compare(col.Kind, v, &b.Least) < 0 {
		b.Least = v.clone()
	}
	order := 1
	if b.Most.Valid {
		order = compare(col.Kind, v, &b.Most)
	}
	switch {
	case order > 0:
		b.Most, b.cut = v.clone(), cut
	case order == 0:
		b.cut = b.cut || cut
	}
}

func compare(k Kind, a, b *Cell) int {
	switch k {
	case Double, Float:
		return cmp.Compare(a.Float, b.Float)
	case String, Binary, UUID:
		return bytes.Compare(a.Bytes, b.Bytes)
	case Decimal:
		return cmp.Or(cmp.Compare(a.High, b.High), cmp.Compare(uint64(a.Int), uint64(b.Int)))
	default:
		return cmp.Compare(a.Int, b.Int)
	}
}

func (c Cell) clone() Cell {
	c.Bytes, c.Items = bytes.Clone(c.Bytes), slices.Clone(c.Items)
	for i := range c.Items {
		c.Items[i] = c.Items[i].clone()
	}
	return c
}

// shorten cuts a string to BoundLength characters.
func shorten(b []byte) []byte {
	at := 0
	for n := 0; n < BoundLength && at < len(b); n++ {
		_, size := utf8.DecodeRune(b[at:])
		at += size
	}
	return b[:at]
}

// close turns a truncated maximum string into a valid upper bound.
func (b *Bounds) close() {
	if !b.cut {
		return
	}
	most := b.Most.Bytes
	for len(most) > 0 {
		r, size := utf8.DecodeLastRune(most)
		most = most[:len(most)-size]
		r++
		if r == 0xd800 {
			r = 0xe000 // skip the surrogates
		}
		if r <= utf8.MaxRune {
			b.Most.Bytes = utf8.AppendRune(bytes.Clone(most), r)
			return
		}
	}
	b.Most = Cell{}
}
