package builtin

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
	"github.com/korvet-io/korvet/internal/query/sqltext"
	"github.com/korvet-io/korvet/internal/query/sqltype"
)

// This file converts the columns of views between the two dialects.

// importedTypes has the types that hold the values of DuckDB's after a cast. Only a HUGEINT of 39 digits fails in that.
var importedTypes = map[string]types.Type{
	"BOOLEAN": types.Bool, "FLOAT": types.Float4, "DOUBLE": types.Float8, "BLOB": types.Bytea, "UUID": types.UUID,
	"VARCHAR": types.Text, "ENUM": types.Text, `"NULL"`: types.Text, "JSON": types.JSON,

	"TINYINT": types.Int2, "SMALLINT": types.Int2, "INTEGER": types.Int4, "BIGINT": types.Int8, "HUGEINT": types.Declared(types.MaxDigits, 0),
	"UTINYINT": types.Int2, "USMALLINT": types.Int4, "UINTEGER": types.Int8, "UBIGINT": types.Declared(20, 0),
	"UHUGEINT": types.Numeric, "BIGNUM": types.Numeric,

	"DATE": types.Date, "TIME": types.Time, "INTERVAL": types.Interval, "TIMESTAMP WITH TIME ZONE": types.Timestamptz,
	"TIMESTAMP": types.Timestamp, "TIMESTAMP_S": types.Timestamp, "TIMESTAMP_MS": types.Timestamp,
}

// nanosecondTypes has the types that hold those values of DuckDB's which are whole microseconds.
var nanosecondTypes = map[string]types.Type{"TIMESTAMP_NS": types.Timestamp, "TIME_NS": types.Time}

// Import returns the value of a cell of a view in DuckDB's dialect. As in a table, a list of plain values is an array, and any
// other nested value is jsonb. A value that no type holds exactly is an error, but only in a query that reads it.
func Import(cell string, t sqltype.Type, column string) Value {
	isNested := func(t sqltype.Type) bool { return len(t.Children) > 0 && t.Name != "UNION" }
	switch {
	case !isNested(t):
		return importScalar(cell, t, column)
	case t.Name != "LIST" || isNested(t.Children[0]):
		return (&NestedColumn{Cell: cell, Type: t}).Value()
	}

	var element Value
	sql := Each(cell, func(name string) string {
		element = importScalar(name, t.Children[0], column)
		return element.SQL
	})
	return Value{SQL: sql, Type: element.Type.Array()}
}

func importScalar(cell string, t sqltype.Type, column string) Value {
	castTo := func(to types.Type) Value { return Value{SQL: "CAST(" + cell + " AS " + to.DuckDB() + ")", Type: to} }
	refused := func(condition, what string, v Value) Value {
		message := fmt.Sprintf("the column %q has %s, which no type of PostgreSQL holds: cast it in its view", column, what)
		return Value{SQL: "(" + Check(condition, sqlstate.FeatureNotSupported, message, v.SQL) + ")", Type: v.Type}
	}

	if to, ok := importedTypes[t.Name]; ok {
		return castTo(to)
	}
	if to, ok := nanosecondTypes[t.Name]; ok {
		return refused("nanosecond("+cell+") % 1000 <> 0", "nanoseconds", castTo(to))
	}
	if t.Name != "DECIMAL" {
		return refused(cell+" IS NOT NULL", "a value of the type "+t.Name, castTo(types.Text))
	}

	var precision, scale int
	_, _ = fmt.Sscanf(t.Digits, "(%d,%d)", &precision, &scale) // DuckDB always prints both.
	if scale == types.MaxDigits {                              // No decimal has room for the zero before its point.
		return Value{SQL: "replace(" + castTo(types.Text).SQL + ", '.', '0.')", Type: types.Numeric}
	}
	return Stored(cell, types.Declared(precision, scale))
}

// Export returns the SQL for a view's value in the type that DuckDB's own users would expect.
func (e *Env) Export(v Value, column string) (sql string, err error) {
	switch t := v.Type; {
	case t.Element != nil:
		sql = Each(v.SQL, func(element string) (exported string) {
			exported, err = e.Export(Value{SQL: element, Type: *t.Element}, column)
			return exported
		})
		return sql, err
	case len(t.Fields) > 0:
		return e.exportRecord(v, column)
	case t.Is(types.Numeric):
		return exportNumeric(v, column), nil
	case t.Is(types.JSON, types.JSONB):
		return "CAST(" + v.SQL + " AS JSON)", nil
	case t.IsPrinted() || t.IsReference():
		text, err := e.Print(v)
		return text.SQL, err
	}
	return v.SQL, nil
}

func (e *Env) exportRecord(record Value, column string) (_ string, err error) {
	var names []string
	for _, field := range record.Type.Fields {
		if slices.ContainsFunc(names, func(name string) bool { return strings.EqualFold(name, field.Name) }) {
			return "", Unsupported("a record with two fields named %q as a view's column", field.Name)
		}
		names = append(names, field.Name)
	}

	sql := overFields(record, func(fields []Value) string {
		members := make([]string, len(fields))
		for i, field := range fields {
			exported, failure := e.Export(field, column)
			err = cmp.Or(err, failure)
			members[i] = sqltext.Identifier(names[i]) + ": " + exported
		}
		return "{" + strings.Join(members, ", ") + "}"
	})
	return sql, err
}

// exportNumeric gives a decimal. It rounds only what has been rounded before.
func exportNumeric(v Value, column string) string {
	form := v.Type.Decimal
	switch {
	case form.IsFixed:
		return v.SQL
	case form.IsBounded:
		return toDecimal(v, types.Fixed(types.MaxDigits, form.Scale))
	}

	misfit := fmt.Sprintf(`^-?\d{%d}`, types.MaxDigits-maxFixedScale+1)
	if !form.IsRounded {
		misfit += fmt.Sprintf(`|\.\d{%d}\d*[1-9]`, maxFixedScale)
	}
	message := fmt.Sprintf("a value of the column %q does not fit decimal(%d,%d): cast it to numeric(p,s) or double precision in its view",
		column, types.MaxDigits, maxFixedScale)
	return Let(func(number ...string) string {
		decimal := toDecimal(Value{SQL: number[0], Type: types.Numeric}, types.Fixed(types.MaxDigits, maxFixedScale))
		return Check("regexp_matches("+number[0]+", '"+misfit+"')", sqlstate.NumericValueOutOfRange, message, decimal)
	}, v.SQL)
}
