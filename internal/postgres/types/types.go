// Package types gives DuckDB's types those of PostgreSQL, and converts values between the two.
package types

import (
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/korvet-io/korvet/internal/query/sqltype"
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
	Modifier int32  // holds a numeric's precision and scale, or is -1

	// duckDB names the types whose values get this one. The first is that of parameters.
	duckDB string
	codec  *codec // nil if only parameters have this type
}

func scalar(oid, arrayOID uint32, name, sqlName string, size int16, category byte, duckDB string, c *codec) Type {
	return Type{
		OID: oid, ArrayOID: arrayOID, Name: name, SQLName: sqlName, Size: size, Category: category, Modifier: -1,
		duckDB: duckDB, codec: c,
	}
}

var (
	textType = scalar(pgtype.TextOID, pgtype.TextArrayOID, "text", "text", -1, 'S', "VARCHAR", &textCodec)
	jsonType = scalar(pgtype.JSONOID, pgtype.JSONArrayOID, "json", "json", -1, 'U', "JSON", &textCodec)

	scalars = []Type{
		textType, jsonType,
		scalar(pgtype.BoolOID, pgtype.BoolArrayOID, "bool", "boolean", 1, 'B', "BOOLEAN", &boolCodec),
		scalar(pgtype.Int2OID, pgtype.Int2ArrayOID, "int2", "smallint", 2, 'N', "SMALLINT,TINYINT,UTINYINT", integerCodec(2)),
		scalar(pgtype.Int4OID, pgtype.Int4ArrayOID, "int4", "integer", 4, 'N', "INTEGER,USMALLINT", integerCodec(4)),
		scalar(pgtype.Int8OID, pgtype.Int8ArrayOID, "int8", "bigint", 8, 'N', "BIGINT", integerCodec(8)),
		scalar(pgtype.OIDOID, pgtype.OIDArrayOID, "oid", "oid", 4, 'N', "UINTEGER", &oidCodec),
		scalar(pgtype.NumericOID, pgtype.NumericArrayOID, "numeric", "numeric", -1, 'N',
			"DECIMAL,HUGEINT,UHUGEINT,UBIGINT,BIGNUM", &numericCodec),
		scalar(pgtype.Float4OID, pgtype.Float4ArrayOID, "float4", "real", 4, 'N', "FLOAT", floatCodec(32)),
		scalar(pgtype.Float8OID, pgtype.Float8ArrayOID, "float8", "double precision", 8, 'N', "DOUBLE", floatCodec(64)),
		scalar(pgtype.ByteaOID, pgtype.ByteaArrayOID, "bytea", "bytea", -1, 'U', "BLOB", &byteaCodec),
		scalar(pgtype.UUIDOID, pgtype.UUIDArrayOID, "uuid", "uuid", 16, 'U', "UUID", &uuidCodec),
		scalar(pgtype.DateOID, pgtype.DateArrayOID, "date", "date", 4, 'D', "DATE", &dateCodec),
		scalar(pgtype.TimeOID, pgtype.TimeArrayOID, "time", "time without time zone", 8, 'D', "TIME", &timeCodec),
		scalar(pgtype.TimestampOID, pgtype.TimestampArrayOID, "timestamp", "timestamp without time zone", 8, 'D',
			"TIMESTAMP,TIMESTAMP_S,TIMESTAMP_MS,TIMESTAMP_NS", &timestampCodec),
		scalar(pgtype.TimestamptzOID, pgtype.TimestamptzArrayOID, "timestamptz", "timestamp with time zone", 8, 'D',
			"TIMESTAMP WITH TIME ZONE", &timestamptzCodec),
		scalar(pgtype.IntervalOID, pgtype.IntervalArrayOID, "interval", "interval", 16, 'T', "INTERVAL", &intervalCodec),

		scalar(pgtype.VarcharOID, pgtype.VarcharArrayOID, "varchar", "character varying", -1, 'S', "VARCHAR", nil),
		scalar(pgtype.BPCharOID, pgtype.BPCharArrayOID, "bpchar", "character", -1, 'S', "VARCHAR", nil),
		scalar(pgtype.NameOID, pgtype.NameArrayOID, "name", "name", 64, 'S', "VARCHAR", nil),
		scalar(pgtype.JSONBOID, pgtype.JSONBArrayOID, "jsonb", "jsonb", -1, 'U', "JSON", nil),
	}
)

// Text returns the type text.
func Text() Type { return textType }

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
		all = append(all, t.Array())
	}
	return all
}

// ByOID returns one of All.
func ByOID(oid uint32) (_ Type, ok bool) {
	for _, t := range scalars {
		switch oid {
		case t.OID:
			return t, true
		case t.ArrayOID:
			return t.Array(), true
		}
	}
	return Type{}, false
}

// otherNames has the SQL names of types that are neither Type.Name nor Type.SQLName.
var otherNames = map[string]string{"int": "int4", "float": "float8", "decimal": "numeric", "char": "bpchar"}

// ByName returns one of All that is no array.
func ByName(name string) (_ Type, ok bool) {
	i := slices.IndexFunc(scalars, func(t Type) bool {
		return t.Name == name || t.SQLName == name || t.Name == otherNames[name]
	})
	if i < 0 {
		return Type{}, false
	}
	return scalars[i], true
}

// Of returns the type for one that DuckDB's DESCRIBE has printed. A list of plain values is an array, and any other
// nested type is json. A type that PostgreSQL lacks is text.
func Of(duckDBType string) Type {
	parsed := sqltype.Parse(duckDBType)
	isList := parsed.Name == "LIST" && len(parsed.Children) == 1
	if isList {
		parsed = parsed.Children[0]
	}
	if isNested(parsed) || (isList && parsed.Name == "JSON") {
		return jsonType
	}

	t := scalarOf(parsed.Name)
	var precision, scale int32
	if n, _ := fmt.Sscanf(duckDBType, "DECIMAL(%d,%d)", &precision, &scale); n == 2 {
		const lengthBytes = 4 // PostgreSQL adds them to every modifier.
		t.Modifier = precision<<16 + scale + lengthBytes
	}

	if isList {
		return t.Array()
	}
	return t
}

func isNested(t sqltype.Type) bool { return len(t.Children) > 0 && t.Name != "UNION" }

func scalarOf(duckDBName string) Type {
	for _, t := range scalars {
		if slices.Contains(strings.Split(t.duckDB, ","), duckDBName) {
			return t
		}
	}
	return textType
}

// Cell is an engine.CellForm. It gives a value the form that AppendText and AppendBinary of its Type take.
func Cell(duckDBType, value string) string {
	t := Of(duckDBType)
	switch {
	case t.Element != nil:
		return fmt.Sprintf("to_json(list_transform(%s, lambda element: (%s)::VARCHAR))", value, t.Element.cell("element"))
	case t.OID == pgtype.JSONOID && duckDBType != "JSON":
		return sqltype.Parse(duckDBType).ToDocument(value)
	}
	return t.cell(value)
}

func (t Type) cell(value string) string {
	if t.codec.expression == "" {
		return value
	}
	return strings.ReplaceAll(t.codec.expression, "@", value)
}
