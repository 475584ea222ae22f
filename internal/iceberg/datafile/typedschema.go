package datafile

import (
	"math"
	"slices"

	"github.com/parquet-go/parquet-go"
)

// node is a typed column or one of its fields, with its place in a file.
type node struct {
	*Column
	parent   *node
	children []node
	index    int // among its siblings
	// definition is the level of a value that is not null, and repetition counts the lists and maps around it.
	definition, repetition byte
	leaf, endLeaf          int   // the range of its Parquet columns
	bounds, endBounds      int   // the range of its and its fields' statistics in layout.measured
	bounded                bool  // its statistics have bounds
	physical               int64 // the Parquet type of a primitive
}

// layout is how typed columns are stored.
type layout struct {
	roots    []node
	leaves   []*node
	measured []Column // see Summary.Typed
}

func layOut(typed []Column) *layout {
	l := &layout{}
	l.roots = l.place(typed, nil)
	return l
}

func (l *layout) place(columns []Column, parent *node) []node {
	nodes := make([]node, len(columns))
	for i := range nodes {
		n := &nodes[i]
		*n = node{
			Column: &columns[i], parent: parent, index: i, definition: 1, leaf: fixedLeaves + len(l.leaves),
			bounds: len(l.measured),
		}
		if parent != nil {
			n.definition, n.repetition = parent.definition+1, parent.repetition
			if parent.Kind != Struct {
				n.repetition++
			}
			isMapValue := parent.Kind == Map && i == 1
			if parent.Kind == List || isMapValue { // unlike a key, it is optional within its entry
				n.definition++
			}
		}
		singleValue := n.repetition == 0 && !n.Kind.Nested()
		n.physical = n.stored()
		if parent == nil || singleValue {
			n.bounded = n.Bounded()
			l.measured = append(l.measured, columns[i])
		}
		n.children = l.place(n.Fields, n)
		if !n.Kind.Nested() {
			l.leaves = append(l.leaves, n)
		}
		n.endLeaf, n.endBounds = fixedLeaves+len(l.leaves), len(l.measured)
	}
	return nodes
}

// ordered is a Parquet group whose fields keep their order.
type ordered struct {
	parquet.Group
	fields []parquet.Field
}

func (o *ordered) Fields() []parquet.Field { return o.fields }

// orderedGroup returns a group of the given fields followed by typed columns.
func orderedGroup(first []parquet.Field, typed []Column) *ordered {
	o := &ordered{Group: parquet.Group{}, fields: slices.Clone(first)}
	for _, f := range first {
		o.Group[f.Name()] = f
	}
	for i := range typed {
		o.Group[typed[i].Name] = typed[i].optional()
	}
	byName := map[string]parquet.Field{}
	for _, f := range o.Group.Fields() {
		byName[f.Name()] = f
	}
	for i := range typed {
		o.fields = append(o.fields, byName[typed[i].Name])
	}
	return o
}

// schemaWith returns the schema of a file with the fixed columns followed by typed ones.
func schemaWith(names Names, typed []Column) *parquet.Schema {
	if len(typed) == 0 && names.Prefix == "" {
		return schema
	}

	var fixed []parquet.Field
	for _, f := range schema.Fields() {
		fixed = append(fixed, renamedField{f, names.Of(f.ID())})
	}
	return parquet.NewSchema(schema.Name(), orderedGroup(fixed, typed))
}

type renamedField struct {
	parquet.Field
	name string
}

func (f renamedField) Name() string { return f.name }

func (c *Column) optional() parquet.Node { return parquet.FieldID(parquet.Optional(c.parquet()), c.ID) }

// parquet returns the column's type (Iceberg spec, "Appendix A: Format-specific Requirements").
func (c *Column) parquet() parquet.Node {
	switch c.Kind {
	case Bool:
		return parquet.Leaf(parquet.BooleanType)
	case Int:
		return parquet.Int(32)
	case Long:
		return parquet.Int(64)
	case Float:
		return parquet.Leaf(parquet.FloatType)
	case Double:
		return parquet.Leaf(parquet.DoubleType)
	case Date:
		return parquet.Date()
	case Timestamp, LocalTimestamp:
		times := parquet.TimestampAdjusted(parquet.Microsecond, c.Kind == Timestamp)
		return parquet.Encoded(times, &parquet.DeltaBinaryPacked)
	case Decimal:
		return parquet.Decimal(c.Scale, c.Precision, c.decimalType())
	case UUID:
		return parquet.UUID()
	case Binary:
		return parquet.Leaf(parquet.ByteArrayType)
	case Struct:
		return orderedGroup(nil, c.Fields)
	case List:
		return parquet.List(c.Fields[0].optional())
	case Map:
		return parquet.Map(parquet.FieldID(c.Fields[0].parquet(), c.Fields[0].ID), c.Fields[1].optional())
	}
	return parquet.String()
}

func (c *Column) decimalType() parquet.Type {
	switch c.stored() {
	case kindInt32:
		return parquet.Int32Type
	case kindInt64:
		return parquet.Int64Type
	}
	return parquet.FixedLenByteArrayType(decimalBytes[c.Precision])
}

// decimalBytes is the fewest bytes that hold the signed numbers of each precision.
var decimalBytes = func() (sizes [MaxPrecision + 1]int) {
	for precision := range sizes {
		sizes[precision] = int(math.Ceil((float64(precision)*math.Log2(10) + 1) / 8))
	}
	return sizes
}()

// stored returns a primitive column's physical Parquet type.
func (c *Column) stored() int64 {
	switch c.Kind {
	case Bool:
		return kindBool
	case Int, Date:
		return kindInt32
	case Long, Timestamp, LocalTimestamp:
		return kindInt64
	case Float:
		return kindFloat
	case Double:
		return kindDouble
	case UUID:
		return kindFixed
	case Decimal:
		switch {
		case c.Precision <= 9:
			return kindInt32
		case c.Precision <= 18:
			return kindInt64
		}
		return kindFixed
	}
	return kindBytes
}
