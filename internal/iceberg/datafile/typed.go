package datafile

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"slices"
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
	// Undecided marks a primitive column that has had no real value, and whose type the first may change. Data files do
	// not store this either.
	Undecided bool

	// These are not stored in data files either.
	Defaults     []Default
	DeclaredType string // of a nested field, as its topic spells it; empty without a declaration
}

// Default is the value of a field in the records of one type whose own schema lacks the field. Tables store it as JSON.
type Default struct {
	Value json.RawMessage `json:"value"`
	// Names are those of the record type. If it has none, Fields has the names of its first fields instead.
	Names  []string `json:"of,omitempty"`
	Fields []string `json:"with,omitempty"`
}

// Leaves counts the Parquet columns that store the column.
func (c *Column) Leaves() int {
	n := 0
	for i := range c.Fields {
		n += c.Fields[i].Leaves()
	}
	return max(n, 1)
}

// HasDeclaredType reports whether the column, or a field nested in it, has a DeclaredType.
func (c *Column) HasDeclaredType() bool {
	for i := range c.Fields {
		if c.Fields[i].HasDeclaredType() {
			return true
		}
	}
	return c.DeclaredType != ""
}

// Bounded reports whether a manifest can have bounds for the column. Engines disagree on the order of UUIDs, and
// ClickHouse overflows on the bounds of large decimals.
func (c *Column) Bounded() bool {
	otherBinary := c.Kind == Binary && c.ID != KeyID
	return !c.Unbounded && !c.Kind.Nested() && !otherBinary && c.stored() != kindFixed
}

// Cell is a value of a typed column. The zero Cell is null.
type Cell struct {
	Valid   bool
	Lost    bool    // the record has a value here that the cell lacks, such as NaN; files do not store this
	Inexact bool    // the record says more, such as a zone or a repeated key; files do not store this either
	Int     int64   // an integer, a date or a timestamp; 1 or 0 for a Bool; the low half of an unscaled Decimal
	High    int64   // the high half of an unscaled Decimal, in two's complement
	Float   float64 // a Double or a Float
	Bytes   []byte  // a String, a Binary or a UUID
	Items   []Cell  // one for each field of a Struct; a List's elements; a Map's keys and values in turn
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
