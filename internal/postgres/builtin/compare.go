package builtin

import (
	"fmt"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

func init() { register(comparisons) }

func comparisons() (entries []Entry) {
	const ordered = "bool int2 int4 int8 oid float4 float8 numeric text bpchar name char bytea uuid " +
		"date time timestamp timestamptz interval jsonb anyarray record"
	for _, operator := range []string{"=", "<>", "<", "<=", ">", ">="} {
		emit := func(c *Call) (string, error) {
			keys, err := c.CommonKeys(c.Args...)
			sql := strings.Join(keys, " "+operator+" ")

			// DuckDB would join two bounds into a BETWEEN, which it lacks for these types.
			if t := c.Args[0].Type; (t.Element != nil || t.Is(types.Record)) && operator != "=" {
				sql = "CAST(CAST(" + sql + " AS TINYINT) AS BOOLEAN)"
			}
			return sql, err
		}
		entries = append(entries, forEach(ordered, Entry{operator + "(T, T) bool", emit})...)
		entries = append(entries, Entry{operator + "(float4, float8) bool", emit}, Entry{operator + "(float8, float4) bool", emit})
		for _, pair := range [][2]string{{"date", "timestamp"}, {"date", "timestamptz"}, {"timestamp", "timestamptz"}} {
			entries = append(entries,
				Entry{operator + "(" + pair[0] + ", " + pair[1] + ") bool", emit}, Entry{operator + "(" + pair[1] + ", " + pair[0] + ") bool", emit})
		}
	}
	return entries
}

// OperandKeys returns SQL for the operands of a comparison, which DuckDB compares as PostgreSQL does the operands.
func (e *Env) OperandKeys(operator string, a, b Value) (left, right string, _ error) {
	f, err := e.Resolve(operator, []Value{a, b})
	if err != nil {
		return "", "", err
	}
	c, err := e.newCall(f, []Value{a, b}, Clauses{})
	if err != nil {
		return "", "", err
	}

	keys, err := e.CommonKeys(c.Args...)
	if err != nil {
		return "", "", err
	}
	return keys[0], keys[1], nil
}

// CommonKeys returns the keys of values in their common type.
func (e *Env) CommonKeys(values ...Value) ([]string, error) {
	unified, common, err := e.Unify("comparison", e.onLocalClocks(values)...)
	if err != nil {
		return nil, err
	}

	if common.Is(types.JSONB) {
		if scalars, ok := e.scalars(unified); ok {
			return e.CommonKeys(scalars...)
		}
	}

	if common.Is(types.Numeric) {
		numbers := make([]Value, len(values))
		for i, v := range values {
			numbers[i], _ = e.Cast(v.magnitude(), types.Numeric, Implicit) // Unify has done the same.
		}
		if !slices.ContainsFunc(numbers, func(v Value) bool { return !v.Type.Decimal.IsFixed }) {
			return atOneScale(numbers), nil
		}
	}

	keys := make([]string, len(unified))
	for i := 0; i < len(keys) && err == nil; i++ {
		keys[i], err = Key(unified[i])
	}
	return keys, err
}

// atOneScale returns fixed numerics that DuckDB compares without a loss, or fails to. It widens them by itself, but in a
// comparison with a subquery it rounds them if all their digits together are too many.
func atOneScale(numbers []Value) []string {
	var whole, scale int
	for _, v := range numbers {
		whole = max(whole, v.Type.Decimal.Precision-v.Type.Decimal.Scale)
		scale = max(scale, v.Type.Decimal.Scale)
	}

	keys := sqlOf(numbers)
	if whole+scale > types.MaxDigits {
		for i, key := range keys {
			keys[i] = "CAST(" + key + " AS " + types.Fixed(types.MaxDigits, scale).DuckDB() + ")"
		}
	}
	return keys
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
