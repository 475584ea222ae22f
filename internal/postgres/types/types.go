// Package types has PostgreSQL's types, the forms in which DuckDB holds their values, and their text and binary forms.
package types

import (
	"cmp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgtype"
)

// Type is one of PostgreSQL's types.
type Type struct {
	OID      uint32
	Name     string // in pg_type, such as int8
	SQLName  string // as PostgreSQL prints it, such as bigint
	Size     int16  // in bytes, or -1 if it varies
	Category byte   // as in pg_type.typcategory
	ArrayOID uint32 // 0 for an array
	Element  *Type  // nil unless this is an array
	Modifier int32  // holds a numeric's precision and scale or a text's length, or is -1

	Decimal Decimal // of a numeric
	Fields  []Field // of a record
	// IsVector marks an array that clients get as an int2vector. A cast makes it a plain array.
	IsVector bool

	duckDB string // see DuckDB
	codec  *codec // nil for an array
}

func scalar(oid, arrayOID uint32, name, sqlName string, size int16, category byte, duckDB string, c *codec) Type {
	return Type{
		OID: oid, ArrayOID: arrayOID, Name: name, SQLName: sqlName, Size: size, Category: category, Modifier: -1,
		duckDB: duckDB, codec: c,
	}
}

// The types that are no arrays.
var (
	Text     = scalar(pgtype.TextOID, pgtype.TextArrayOID, "text", "text", -1, 'S', "VARCHAR", &textCodec)
	Varchar  = scalar(pgtype.VarcharOID, pgtype.VarcharArrayOID, "varchar", "character varying", -1, 'S', "VARCHAR", &textCodec)
	BPChar   = scalar(pgtype.BPCharOID, pgtype.BPCharArrayOID, "bpchar", "character", -1, 'S', "VARCHAR", &textCodec)
	Name     = scalar(pgtype.NameOID, pgtype.NameArrayOID, "name", "name", 64, 'S', "VARCHAR", &textCodec)
	Char     = scalar(pgtype.QCharOID, pgtype.QCharArrayOID, "char", `"char"`, 1, 'Z', "VARCHAR", &textCodec)
	JSON     = scalar(pgtype.JSONOID, pgtype.JSONArrayOID, "json", "json", -1, 'U', "VARCHAR", &textCodec)
	JSONB    = scalar(pgtype.JSONBOID, pgtype.JSONBArrayOID, "jsonb", "jsonb", -1, 'U', "VARCHAR", &jsonbCodec)
	JSONPath = scalar(pgtype.JSONPathOID, pgtype.JSONPathArrayOID, "jsonpath", "jsonpath", -1, 'U', "VARCHAR", &printedCodec)
	Bool     = scalar(pgtype.BoolOID, pgtype.BoolArrayOID, "bool", "boolean", 1, 'B', "BOOLEAN", &boolCodec)
	Bytea    = scalar(pgtype.ByteaOID, pgtype.ByteaArrayOID, "bytea", "bytea", -1, 'U', "BLOB", &byteaCodec)
	UUID     = scalar(pgtype.UUIDOID, pgtype.UUIDArrayOID, "uuid", "uuid", 16, 'U', "UUID", &uuidCodec)

	Int2    = scalar(pgtype.Int2OID, pgtype.Int2ArrayOID, "int2", "smallint", 2, 'N', "SMALLINT", integerCodec(2))
	Int4    = scalar(pgtype.Int4OID, pgtype.Int4ArrayOID, "int4", "integer", 4, 'N', "INTEGER", integerCodec(4))
	Int8    = scalar(pgtype.Int8OID, pgtype.Int8ArrayOID, "int8", "bigint", 8, 'N', "BIGINT", integerCodec(8))
	OID     = scalar(pgtype.OIDOID, pgtype.OIDArrayOID, "oid", "oid", 4, 'N', "UINTEGER", &oidCodec)
	Float4  = scalar(pgtype.Float4OID, pgtype.Float4ArrayOID, "float4", "real", 4, 'N', "FLOAT", floatCodec(32))
	Float8  = scalar(pgtype.Float8OID, pgtype.Float8ArrayOID, "float8", "double precision", 8, 'N', "DOUBLE", floatCodec(64))
	Numeric = scalar(pgtype.NumericOID, pgtype.NumericArrayOID, "numeric", "numeric", -1, 'N',
		"VARCHAR", &numericCodec)

	Date      = scalar(pgtype.DateOID, pgtype.DateArrayOID, "date", "date", 4, 'D', "DATE", &dateCodec)
	Time      = scalar(pgtype.TimeOID, pgtype.TimeArrayOID, "time", "time without time zone", 8, 'D', "TIME", &timeCodec)
	Interval  = scalar(pgtype.IntervalOID, pgtype.IntervalArrayOID, "interval", "interval", 16, 'T', "INTERVAL", &intervalCodec)
	Timestamp = scalar(pgtype.TimestampOID, pgtype.TimestampArrayOID, "timestamp", "timestamp without time zone", 8, 'D',
		"TIMESTAMP", &timestampCodec)
	Timestamptz = scalar(pgtype.TimestamptzOID, pgtype.TimestamptzArrayOID, "timestamptz", "timestamp with time zone", 8, 'D',
		"TIMESTAMP WITH TIME ZONE", &timestamptzCodec)

	// Unknown is the type of NULL, of a constant in quotes and of a parameter, until its use decides.
	Unknown = scalar(pgtype.UnknownOID, 0, "unknown", "unknown", -2, 'X', "VARCHAR", &textCodec)
	Void    = scalar(2278, 0, "void", "void", 4, 'P', "VARCHAR", &textCodec)
	Record  = scalar(pgtype.RecordOID, pgtype.RecordArrayOID, "record", "record", -1, 'P', "STRUCT", &printedCodec)

	scalars = []Type{
		Text, Varchar, BPChar, Name, Char, JSON, JSONB, JSONPath, Bool, Bytea, UUID, Int2, Int4, Int8, OID, Float4, Float8, Numeric,
		Date, Time, Interval, Timestamp, Timestamptz, Void, Record,
		RegClass, RegType, RegProc, RegProcedure, RegNamespace, RegRole, NodeTree, ACLItem, XID,
	}
)

// Is reports whether the type is one of some others, whatever its modifier and its form in DuckDB.
func (t Type) Is(others ...Type) bool {
	return slices.ContainsFunc(others, func(other Type) bool { return other.OID == t.OID })
}

// IsPreferred reports whether PostgreSQL prefers the type to others of its category.
func (t Type) IsPreferred() bool { return t.Is(Bool, Text, OID, Float8, Timestamptz, Interval) }

// Array returns the type of an array of this type's values, or this type if it is an array.
func (t Type) Array() Type {
	if t.Element != nil {
		return t
	}
	return Type{
		OID: t.ArrayOID, Name: "_" + t.Name, SQLName: t.SQLName + "[]", Size: -1, Category: 'A', Element: &t, Modifier: t.Modifier,
	}
}

// All returns the types that results and parameters can have.
func All() []Type {
	all := slices.Clone(scalars)
	for _, t := range scalars {
		if t.ArrayOID != 0 {
			all = append(all, t.Array())
		}
	}
	return all
}

// ByOID returns one of All.
func ByOID(oid uint32) (_ Type, ok bool) {
	for _, t := range scalars {
		switch {
		case oid == t.OID:
			return t, true
		case oid == t.ArrayOID && oid != 0:
			return t.Array(), true
		}
	}
	return Type{}, false
}

// ByName returns one of All that is no array by its name in pg_type, or the type that stands in for that name.
func ByName(name string) (_ Type, ok bool) {
	i := slices.IndexFunc(scalars, func(t Type) bool { return t.Name == name })
	if i < 0 {
		t, ok := standIns[name]
		return t, ok
	}
	return scalars[i], true
}

// Cell returns the SQL that gives a value the form that AppendText and AppendBinary take.
func (t Type) Cell(value string) string {
	if t.Element != nil {
		return "to_json(list_transform(" + value + ", lambda element: CAST(" + t.Element.Cell("element") + " AS VARCHAR)))"
	}
	if t.Fields != nil {
		return recordCell(value, t.Fields)
	}
	return strings.ReplaceAll(cmp.Or(t.codec.expression, "$1"), "$1", value)
}

// IsPrinted reports whether a cell is the text of the type's output function, and has no binary form.
func (t Type) IsPrinted() bool { return t.codec == &printedCodec && !t.Is(Record) }
