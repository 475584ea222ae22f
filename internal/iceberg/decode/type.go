package decode

import "github.com/korvet-io/korvet/internal/iceberg/datafile"

// Type is a type of a writer's schema, in terms of table columns. The types of a recursive schema form cycles. A Type
// never changes once it is built.
type Type struct {
	Kind             datafile.Kind
	Precision, Scale int     // of a Decimal
	Fields           []Field // a Struct's fields, which may be none; a List's element; a Map's key and value
	// Union marks a Struct of which at most one field is set. As text or JSON, it is just that field's value.
	Union bool
	// Opaque marks a Struct that gets a column of JSON text instead of nested columns, as google.protobuf.Struct does.
	Opaque bool
	// Positional marks a Protobuf message whose fields have the numbers from 1 on, without a gap.
	Positional bool
	// Numeric marks a String that holds the digits of a decimal, which has no fixed scale or is too wide for a Decimal.
	Numeric bool
	// Missing marks a String in a document of MongoDB whose text, such as "N/A", stands for null: see MeansMissing.
	Missing bool
	// Null marks a String that is always null.
	Null bool
	// Branch is set for every Avro type except null and unions. A type outside a union has it too, because another
	// version of the schema may have that type as a branch.
	Branch *Branch

	refined       *Type // the type that a new column gets instead of this one, or nil; see For
	verbatim      bool  // a cell's Bytes hold the value's JSON text
	takesComputed bool  // see TakingComputed
	encoded       *Type // of a logical type: the type that is read first
	// interpret turns a cell of the encoded type, which is not null, into one of this type.
	interpret func(*datafile.Cell)
	byName    map[string]int // the indexes of Fields, for JSON
	title     string         // of a record that is not Avro's; see Names
}

// Branch identifies an Avro type among the branches of a union.
type Branch struct {
	Name     string   // without the namespace, as in Card; for an unnamed type, its kind, as in long
	FullName string   // with the namespace, as in shop.Card
	Aliases  []string // earlier full names
}

// Field is a part of a nested type.
type Field struct {
	Name    string
	Aliases []string // its earlier names
	Number  int      // of a Protobuf field
	Tag     string   // recognizes a renamed Protobuf field (see tagOf); empty in Connect's schemas
	Type    *Type

	readDefault defaultReader // nil without a default
}

func primitive(k datafile.Kind) *Type { return &Type{Kind: k} }

func listOf(element *Type) *Type {
	return &Type{Kind: datafile.List, Fields: []Field{{Name: "element", Type: element}}}
}

func mapOf(key, value *Type) *Type {
	return &Type{Kind: datafile.Map, Fields: []Field{{Name: "key", Type: key}, {Name: "value", Type: value}}}
}

// logical returns a logical type of kind k. Its values are read as the encoded type, and interpret then converts the
// cell in place, for example from a count of milliseconds to a Timestamp.
func logical(k datafile.Kind, encoded *Type, interpret func(*datafile.Cell)) *Type {
	return &Type{Kind: k, encoded: encoded, interpret: interpret}
}

// finish converts a cell of a logical type, which has been read as the encoded type. It leaves any other cell alone.
func (t *Type) finish(c *datafile.Cell) {
	if t.interpret != nil && c.Valid {
		t.interpret(c)
	}
}

// IsRecord reports whether the type is a Struct and not a union.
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
