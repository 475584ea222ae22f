package builtin

import (
	"fmt"
	"strings"

	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

func init() {
	registerTypes(
		func() map[string]behavior {
			return map[string]behavior{"record": {print: printRecord}, "void": {print: SQL("$1")}}
		},
		func() []CastEntry { return nil })
}

// Row returns a record with named fields.
func Row(names []string, values []Value) Value {
	fields := make([]types.Field, len(values))
	parts := make([]string, len(values))
	for i, v := range values {
		fields[i] = types.Field{Name: names[i], Type: v.Type}
		parts[i] = fmt.Sprintf("'%s': %s", types.FieldName(i), v.SQL)
	}
	return Value{SQL: "({" + strings.Join(parts, ", ") + "})", Type: types.RecordOf(fields...)}
}

// Field returns a part of a record.
func (v Value) Field(index int) Value {
	return Value{SQL: fmt.Sprintf("(%s)['%s']", v.SQL, types.FieldName(index)), Type: v.Type.Fields[index].Type}
}

// overFields returns what join makes of a record's fields, or NULL for a record that is NULL.
func overFields(record Value, join func(fields []Value) string) string {
	return Let(func(names ...string) string {
		named := Value{SQL: names[0], Type: record.Type}
		fields := make([]Value, len(record.Type.Fields))
		for i := range fields {
			fields[i] = named.Field(i)
		}
		return fmt.Sprintf("CASE WHEN %s IS NOT NULL THEN %s END", named.SQL, join(fields))
	}, record.SQL)
}

func mapFields(record Value, convert func(index int, field Value) (Value, error)) (mapped Value, err error) {
	sql := overFields(record, func(fields []Value) string {
		names := make([]string, len(fields))
		for i := 0; i < len(fields) && err == nil; i++ {
			names[i] = record.Type.Fields[i].Name
			fields[i], err = convert(i, fields[i])
		}
		mapped = Row(names, fields)
		return mapped.SQL
	})
	return Value{SQL: sql, Type: mapped.Type}, err
}

func (e *Env) conformRecord(v Value, to types.Type) (Value, error) {
	return mapFields(v, func(i int, field Value) (Value, error) { return e.Conform(field, to.Fields[i].Type) })
}

func commonRecord(construct string, all []types.Type) (types.Type, error) {
	var fields []types.Field
	for i, field := range all[0].Fields {
		var column []types.Type
		for _, t := range all {
			if len(t.Fields) != len(all[0].Fields) {
				return t, sqlstate.New(sqlstate.DatatypeMismatch, "cannot compare record types with different numbers of columns")
			}
			column = append(column, t.Fields[i].Type)
		}

		common, err := CommonType(construct, column...)
		if err != nil {
			return common, err
		}
		fields = append(fields, types.Field{Name: field.Name, Type: common})
	}
	return types.RecordOf(fields...), nil
}

func printRecord(c *Call) (string, error) {
	const quoted = `coalesce(CASE WHEN regexp_matches($1, '^$|["\\(),\s\v]') THEN '"' || regexp_replace($1, '["\\]', '\0\0', 'g') || '"' ELSE $1 END, '')`
	return overFields(c.Args[0], func(fields []Value) string {
		texts := make([]string, len(fields))
		for i, field := range fields {
			texts[i] = Expand(quoted, c.keep(c.Print(field)).SQL)
		}
		return "'(' || concat_ws(',', " + strings.Join(texts, ", ") + ") || ')'"
	}), nil
}
