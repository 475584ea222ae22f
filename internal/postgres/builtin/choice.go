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

// text returns the decimal without the zeros that lie beyond its scale.
func (w *widened) text() string {
	const template = "CASE WHEN $2 = 0 THEN split_part($1, '.', 1) ELSE left($1, strlen($1) - %d + $2) END"
	return Expand(fmt.Sprintf(template, w.decimal.Type.Decimal.Scale), NumericText(w.decimal), w.scale)
}

// widens applies an operator to the decimals of its operands, if one is widened and the other is too or has a fixed scale.
// scale is a template for the result's scale, given theirs.
func (c *Call) widens(operator, scale string) bool {
	const maxBytes = 4 << 10 // The text of the result repeats the operands.
	var decimals []Value
	var scales []string
	for _, arg := range c.Args {
		decimals = append(decimals, arg.magnitude())
		switch {
		case IsVolatile(arg.SQL) || len(arg.SQL) > maxBytes && arg.widened == nil:
			return false
		case arg.widened != nil && len(arg.widened.scale) <= maxBytes:
			scales = append(scales, arg.widened.scale)
		case arg.Type.Decimal.IsFixed:
			scales = append(scales, fmt.Sprintf("(CASE WHEN %s IS NOT NULL THEN %d END)", arg.SQL, arg.Type.Decimal.Scale))
		default:
			return false
		}
	}
	if c.Args[0].widened == nil && c.Args[1].widened == nil {
		return false
	}

	c.widened = &widened{c.Apply(operator, decimals...), Expand(scale, scales...)}
	c.Result.Decimal = types.Decimal{IsBounded: true, Scale: c.widened.decimal.Type.Decimal.Scale}
	return true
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
