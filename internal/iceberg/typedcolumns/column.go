package typedcolumns

import (
	"cmp"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
)

// Column is a typed column and the field that fills it.
type Column struct {
	datafile.Column
	Field  string // empty if the column holds its whole source
	Source Source
	Role   Role
	New    bool // not in the table until the next commit
	Schema int  // id of the schema that its Set was read from
	// Retyped is set if a record's schema has turned the column into text.
	Retyped *Retyping

	kind   kind
	origin origin
	input  input
	path   bool // Field is also a path into nested objects

	decoding   *Decoding      // of its table; nil for the zero value
	fixed      datafile.Names // of its table
	rank       int            // orders the columns that one commit adds
	place      int            // among the table's columns, from 1, if the format prescribes their order
	firstNewID int            // the lowest of its field ids that the table does not have yet, or 0
}

// Source is the part of a record that has a column's field.
type Source uint8

// The sources.
const (
	Value     Source = iota
	Row              // the row after a change, in a value that is one of Debezium's events
	Operation        // of such an event
	Key
	Leftovers // the values of the others that have no column
	sources
)

// String is the source as users see it.
func (s Source) String() string {
	return [...]string{Value: "value", Row: "row", Operation: "operation", Key: "key", Leftovers: "misfits"}[s]
}

// field identifies the field of the records that a column holds. name is Column.Field, which stays the same when a
// schema renames the field. A field has several columns while one of them is being replaced.
type field struct {
	source Source
	name   string
}

// input says which records fill a column: those of plain JSON, those that have a schema, or both.
type input uint8

const (
	plainJSON input = iota
	schemaOrJSON
	schemaOnly
)

// Role says which of a field's values a column holds.
type Role uint8

const (
	// Primary has the field's name and holds all its values, unless a Pending column is about to replace it.
	Primary Role = iota
	// Variant holds the values of one JSON type, as price_double does. It is not written, and Convert retires it.
	Variant
	// Pending is being backfilled, and becomes Primary once every data file has it.
	Pending
	// Retired is no longer written. It stays in the schema while data files contain it.
	Retired
	// Empty stands for a field that has only been null. No data file contains it.
	Empty
)

// String is the role as users see it.
func (r Role) String() string {
	return [...]string{Primary: "primary", Variant: "variant", Pending: "pending", Retired: "retired", Empty: "empty"}[r]
}

// origin says how a column got its type.
type origin uint8

const (
	inferred origin = iota
	widened
	declared
)

// kind is a column's type together with the way in which plain JSON converts to it. Several kinds share a stored type:
// kindJSON and kindString are both strings in the table. A value is written as one of the kinds up to kindString.
type kind uint8

const (
	kindBool kind = iota
	kindLong
	kindDouble
	kindJSON // objects and arrays, as JSON text
	kindString
	kindTimestamp        // numbers are epoch milliseconds
	kindTimestampSeconds // numbers are epoch seconds
	kindTimestampMicros  // numbers are epoch microseconds
	kindDecimalBytes     // strings are the unscaled value in base64, as Kafka Connect writes it
	kindTyped            // any other type
	kinds
)

var kindOf = [kinds]struct {
	name    string
	comment string
	stored  datafile.Kind
}{
	kindBool:             {"boolean", "", datafile.Bool},
	kindLong:             {"long", "", datafile.Long},
	kindDouble:           {"double", "", datafile.Double},
	kindJSON:             {"json", "JSON text ", datafile.String},
	kindString:           {"string", "", datafile.String},
	kindTimestamp:        {"timestamp", "", datafile.Timestamp},
	kindTimestampSeconds: {"timestamp_s", "epoch seconds ", datafile.Timestamp},
	kindTimestampMicros:  {"timestamp_us", "epoch microseconds ", datafile.Timestamp},
	kindDecimalBytes:     {"decimal_bytes", "unscaled bytes ", datafile.Decimal},
}

// Type is the column's type in the table.
func (c Column) Type() iceberg.Type { return icebergType(&c.Column) }

// Declared reports whether the topic declares the column's type.
func (c Column) Declared() bool { return c.origin == declared }

// Auto reports whether package autotype reads plain JSON into the column.
func (c Column) Auto() bool {
	ofObjects := c.Field != "" && (c.Source == Value || c.Source == Row)
	return ofObjects && c.origin != declared && c.kind != kindJSON
}

// HoldsJSONMember reports whether records of plain JSON fill the column from the member Field of their value.
func (c Column) HoldsJSONMember() bool {
	return c.Source == Value && c.Field != "" && !c.path && c.input != schemaOnly
}

// HasSchemas reports whether records with a schema fill the column.
func (c Column) HasSchemas() bool { return c.input != plainJSON }

// isLocalEpoch reports whether the column has times without a zone, and reads numbers as a declaration says. Its kind is
// then that of the same unit with a zone.
func (c *Column) isLocalEpoch() bool {
	hasUnit := c.kind == kindTimestampSeconds || c.kind == kindTimestampMicros || (c.kind == kindTimestamp && c.Declared())
	return hasUnit && c.Kind == datafile.LocalTimestamp
}

// NeedsFormat3 reports whether korvet 0.2.0 would not recognize the column, and would write files without it.
func (c Column) NeedsFormat3() bool {
	return c.Source != Value || c.input != plainJSON || c.path || c.kind > kindTimestampSeconds || c.isLocalEpoch()
}

// NeedsFormat9 reports whether korvet 0.8.0 would not recognize the column's comment, or its declaration.
func (c Column) NeedsFormat9() bool {
	newKinds := []datafile.Kind{datafile.Int, datafile.Float, datafile.Binary, datafile.UUID}
	hasNewType := c.Declared() && slices.Contains(newKinds, c.Kind)
	return hasNewType || c.HasDefaults() || c.HasDeclaredType() || (c.isLocalEpoch() && c.kind != kindTimestamp)
}

// UsesIDUpTo reports whether the column, or a field that was added to it, has an uncommitted id that is at most lastID.
// If lastID is the highest id that the table has assigned by now, another commit has taken that id meanwhile.
func (c Column) UsesIDUpTo(lastID int) bool { return c.firstNewID != 0 && c.firstNewID <= lastID }

func (c *Column) key() field { return field{c.Source, c.Field} }

// hasTypeOf reports whether the column converts values as a declared one does.
func (c *Column) hasTypeOf(want *Column) bool {
	return c.kind == want.kind && c.path == want.path && sameDeclaration(&c.Column, &want.Column)
}

func (c *Column) setKind(k kind) {
	c.kind, c.Kind = k, kindOf[k].stored
	c.Unbounded = k == kindJSON
	c.Undecided = false
	c.Precision, c.Scale = 0, 0
	c.Fields = nil
}

// setType gives the column a type from a schema.
func (c *Column) setType(t datafile.Column) {
	dropsZone := c.Declared() && t.Kind == datafile.LocalTimestamp // see withZoneOf
	if t.Kind != c.Kind && !dropsZone {
		c.kind = kindTyped
		for _, k := range []kind{kindBool, kindLong, kindDouble, kindString, kindTimestamp} {
			if kindOf[k].stored == t.Kind {
				c.kind = k
			}
		}
	}
	c.Column = t
}

// typeName names the column's type in one word.
func (c *Column) typeName() string {
	name, _, _ := strings.Cut(c.Type().Type(), "(")
	return cmp.Or(kindOf[c.kind].name, name)
}

// Without returns the columns that do not have a role.
func Without(role Role, columns []Column) []Column {
	return slices.DeleteFunc(slices.Clone(columns), func(c Column) bool { return c.Role == role })
}

// Written returns the columns that new data files have.
func Written(columns []Column) []Column {
	return slices.DeleteFunc(slices.Clone(columns), func(c Column) bool { return !c.isWritten() })
}

func (c *Column) isWritten() bool { return c.Role == Primary || c.Role == Pending }

// DataColumns returns columns as data files store them.
func DataColumns(columns []Column) []datafile.Column {
	list := make([]datafile.Column, len(columns))
	for i, c := range columns {
		list[i] = c.Column
	}
	return list
}

// IsPending reports whether the column has the role Pending.
func (c Column) IsPending() bool { return c.Role == Pending }

// FromSchema reports whether records are decoded with their schemas to fill the column.
func (c Column) FromSchema() bool { return c.input != plainJSON }

// Adapts reports whether the column may have to change in order to hold a record's value.
func (c Column) Adapts() bool {
	return c.Role == Primary && (c.FromSchema() || (!c.Declared() && c.kind != kindString))
}
