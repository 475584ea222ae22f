package builtin

import (
	"fmt"
	"slices"

	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

func init() { register(comparisons) }

func comparisons() (entries []Entry) {
	const ordered = "bool int2 int4 int8 oid float4 float8 numeric text bpchar name char bytea uuid " +
		"date time timestamp timestamptz interval jsonb anyarray record"
	for _, operator := range []string{"=", "<>", "<", "<=", ">", ">="} {
		emit := func(c *Call) (string, error) {
			left, right, err := c.Keys(c.Args[0], c.Args[1])
			return left + " " + operator + " " + right, err
		}
		entries = append(entries, forEach(ordered, Entry{operator + "(T, T) bool", emit})...)
		entries = append(entries, Entry{operator + "(float4, float8) bool", emit}, Entry{operator + "(float8, float4) bool", emit})
	}
	return entries
}

// Keys returns SQL for two values of one category, which DuckDB compares as PostgreSQL does the values.
func (e *Env) Keys(a, b Value) (left, right string, err error) {
	if a.Type.Decimal.IsFixed && b.Type.Decimal.IsFixed {
		return a.SQL, b.SQL, nil // DuckDB widens decimals without a loss, or fails.
	}

	both, _, err := e.Unify("comparison", a, b)
	if err != nil {
		return "", "", err
	}
	left, err = Key(both[0])
	if err != nil {
		return "", "", err
	}
	right, err = Key(both[1])
	return left, right, err
}

// HasKey reports whether DuckDB's comparison of a type's values differs from PostgreSQL's, so that Key must stand in.
func HasKey(t types.Type) bool {
	switch {
	case t.Element != nil:
		return HasKey(*t.Element)
	case t.Is(types.Record):
		return slices.ContainsFunc(t.Fields, func(field types.Field) bool { return HasKey(field.Type) })
	}
	return t.Is(types.JSON) || (!t.Decimal.IsFixed && behaviorOf(t).key != nil)
}

// Key returns SQL that DuckDB compares, sorts and groups as PostgreSQL does the value. It is NULL only if the value is.
func Key(v Value) (sql string, err error) {
	switch {
	case !HasKey(v.Type):
		return v.SQL, nil
	case v.Type.Is(types.JSON):
		return "", sqlstate.New(sqlstate.UndefinedFunction, "could not identify an equality operator for type json").
			WithHint("Cast the value to jsonb.")
	case v.Type.Element != nil:
		sql = Each(v.SQL, func(element string) (key string) {
			key, err = Key(Value{SQL: element, Type: *v.Type.Element})
			return key
		})
		return sql, err
	case v.Type.Is(types.Record):
		key, err := mapFields(v, func(_ int, field Value) (Value, error) {
			key, err := Key(field)
			return Value{SQL: key}, err
		})
		return key.SQL, err
	}
	return fmt.Sprintf("(%s)", behaviorOf(v.Type).key(v)), nil
}
