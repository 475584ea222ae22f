package builtin

import (
	"fmt"
	"strings"

	"github.com/korvet-io/korvet/internal/postgres/types"
)

// widened is a numeric that is one of several with fixed scales, as CASE WHEN paid THEN price ELSE 0 END is. Sums and
// comparisons take it as a DECIMAL of the largest scale, which is many times faster than its text.
type widened struct {
	decimal Value
	scale   string // of the value's text; NULL if the value is
}

// magnitude returns a numeric in its fastest form, for uses that ignore its scale.
func (v Value) magnitude() Value {
	if v.widened != nil {
		return v.widened.decimal
	}
	return v
}

// Case returns the result after the first for the first condition that is true, and otherwise the first result.
func (e *Env) Case(conditions []string, results []Value) (Value, error) {
	return e.choose("CASE", results, func(branches []string) string {
		var sql strings.Builder
		for i, condition := range conditions {
			fmt.Fprintf(&sql, " WHEN %s THEN %s", condition, branches[i+1])
		}
		return "(CASE" + sql.String() + " ELSE " + branches[0] + " END)"
	})
}

// Coalesce returns the first value that is not NULL.
func (e *Env) Coalesce(values []Value) (Value, error) {
	return e.choose("COALESCE", values, func(branches []string) string {
		rest := strings.Join(append([]string{""}, branches[1:]...), ", ")
		if !MayRaise(rest) || IsRooted(rest) {
			return "coalesce(" + branches[0] + rest + ")"
		}

		// DuckDB computes what two expressions have in common before either, unless it stands in a CASE or a lambda.
		if mixesTables(branches) && isRepeatable(branches[0]) {
			return fmt.Sprintf("(CASE WHEN %s IS NULL THEN coalesce(NULL%s) ELSE %[1]s END)", branches[0], rest)
		}
		return Once(branches[0], func(first string) string { return "coalesce(" + first + rest + ")" })
	})
}

func (e *Env) choose(construct string, values []Value, join func(branches []string) string) (Value, error) {
	unified, common, err := e.Unify(construct, values...)
	if err != nil {
		return Value{}, err
	}

	chosen := Value{SQL: join(sqlOf(unified)), Type: common}
	if common.Is(types.Numeric) && !common.Decimal.IsFixed && !IsVolatile(chosen.SQL) {
		chosen.widened = e.widen(values, join)
	}
	return chosen, nil
}

// widen returns nil unless all values have a fixed scale.
func (e *Env) widen(values []Value, join func(branches []string) string) *widened {
	const wholeDigits = 19 // A sum's 38 digits count as no more, since an overflow is an error.
	var whole, scale int
	decimals := make([]string, len(values))
	scales := make([]string, len(values))
	for i, v := range values {
		v, _ = e.Cast(v, types.Numeric, Implicit) // Unify has done the same.
		if !v.Type.Decimal.IsFixed && !v.IsNull {
			return nil
		}

		whole = max(whole, v.Type.Decimal.Precision-v.Type.Decimal.Scale)
		scale = max(scale, v.Type.Decimal.Scale)
		decimals[i] = v.SQL
		scales[i] = fmt.Sprintf("CASE WHEN %s IS NOT NULL THEN %d END", v.SQL, v.Type.Decimal.Scale)
	}
	if whole+scale > types.MaxDigits && scale > types.MaxDigits-wholeDigits {
		return nil
	}

	t := types.Fixed(whole+scale, scale)
	for i, sql := range decimals {
		decimals[i] = "CAST(" + sql + " AS " + t.DuckDB() + ")"
	}
	return &widened{Value{SQL: join(decimals), Type: t}, join(scales)}
}
