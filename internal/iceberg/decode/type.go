// Package decode turns keys and values that have a schema into trees of cells. It maps Avro, Protobuf, JSON Schema and
// Kafka Connect's schemas to the types of table columns; docs/reference/column-types.md has the mapping.
package decode

import "github.com/korvet-io/korvet/internal/iceberg/datafile"

// Type is a type of a writer's schema, in terms of table columns. The types of a recursive schema form cycles. A Type
// never changes once it is built.
type Type struct {
	Kind             datafile.Kind
	Precision, Scale int     // of a Decimal
	Fields           []Field // a Struct's fields, which may be none; a List's element; a Map's key and value
	// Union marks a Struct of which at most one field is set, and which has that field's text.
	Union bool
	// Opaque marks a Struct whose column is JSON text.
	Opaque bool
	// Positional marks a Protobuf message whose fields have the numbers from 1 on, without a gap.
	Positional bool
	// Numeric marks a String that is the text of a decimal for which no Decimal is wide enough.
	Numeric bool
	// Missing marks a String of a document whose text MeansMissing.
	Missing bool
	// Null marks a String that is always null.
	Null bool
	// Branch is set for each type of Avro that is neither null nor a union, also outside a union.
	Branch *Branch

	refined  *Type // see For
	verbatim bool  // a cell's Bytes hold the value's JSON text
	encoded  *Type // of a logical type: the type that is read first
	// interpret turns a cell of the encoded type, which is not null, into one of this type.
	interpret func(*datafile.Cell)
	byName    map[string]int // the indexes of Fields, for JSON
}

// Branch is what tells a type from the others in an Avro union.
type Branch struct {
	Name     string   // without a namespace; that of the kind, such as long, if the type has none
	FullName string   // the same with the namespace
	Aliases  []string // earlier full names
}

// Field is a part of a nested type.
type Field struct {
	Name    string
	Aliases []string // its earlier names
	Number  int      // of a Protobuf field
	Tag     string   // what a Protobuf field keeps when it is renamed; empty if Connect has numbered it
	Type    *Type
}

func primitive(k datafile.Kind) *Type { return &Type{Kind: k} }

func listOf(element *Type) *Type {
	return &Type{Kind: datafile.List, Fields: []Field{{Name: "element", Type: element}}}
}

func mapOf(key, value *Type) *Type {
	return &Type{Kind: datafile.Map, Fields: []Field{{Name: "key", Type: key}, {Name: "value", Type: value}}}
}

// logical returns a type that is read as another and then interpreted.
func logical(k datafile.Kind, encoded *Type, interpret func(*datafile.Cell)) *Type {
	return &Type{Kind: k, encoded: encoded, interpret: interpret}
}

// finish interprets a cell that was read as the encoded type.
func (t *Type) finish(c *datafile.Cell) {
	if t.interpret != nil && c.Valid {
		t.interpret(c)
	}
}

// IsRecord reports whether the type is a Struct whose fields can all have values.
func (t *Type) IsRecord() bool { return t.Kind == datafile.Struct && !t.Union }

// HasBranches reports whether the type is an Avro union of several types besides null, which are its Fields.
func (t *Type) HasBranches() bool { return t.Union && !t.Opaque }

// Index returns the position of the field with a name, or -1.
func (t *Type) Index(name string) int {
	for i := range t.Fields {
		if t.Fields[i].Name == name {
			return i
		}
	}
	return -1
}

// hasFields reports whether the type is a Struct whose fields have exactly these kinds.
func (t *Type) hasFields(kinds ...datafile.Kind) bool {
	if t.Kind != datafile.Struct || len(t.Fields) != len(kinds) {
		return false
	}
	for i, k := range kinds {
		if f := t.Fields[i].Type; f == nil || f.Kind != k {
			return false
		}
	}
	return true
}

// indexNames prepares a Struct for reading JSON.
func (t *Type) indexNames() {
	t.byName = make(map[string]int, len(t.Fields))
	for i, f := range t.Fields {
		t.byName[f.Name] = i
	}
}

// ColumnType returns the type that reads JSON into cells of a column.
func ColumnType(c *datafile.Column) *Type {
	t := &Type{Kind: c.Kind, Precision: c.Precision, Scale: c.Scale, byName: map[string]int{}}
	for i := range c.Fields {
		f := &c.Fields[i]
		t.Fields, t.byName[f.Name] = append(t.Fields, Field{Name: f.Name, Type: ColumnType(f)}), i
		for _, alias := range f.Aliases {
			t.byName[alias] = i
		}
	}
	return t
}

// lost is the cell of a value that no column can hold.
var lost = datafile.Cell{Lost: true}
