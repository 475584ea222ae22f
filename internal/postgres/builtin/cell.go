package builtin

import (
	"slices"

	"github.com/korvet-io/korvet/internal/postgres/types"
)

// Stored returns the value of a table's cell that is no jsonb.
func Stored(cell string, t types.Type) Value {
	scalar := t
	if t.Element != nil {
		scalar = *t.Element
	}
	if scalar.Decimal.IsFixed && scalar.DeclaredPrecision() != scalar.Decimal.Precision { // It has no digit before its point.
		cell = "CAST(" + cell + " AS " + t.DuckDB() + ")"
	}
	return Value{SQL: cell, Type: t}
}

// Output returns a result's value in the form that its type's Cell takes.
func (e *Env) Output(v Value) (Value, error) {
	switch {
	case !hasPrintedPart(v.Type):
		return v, nil
	case v.Type.Element != nil:
		return e.mapElements(v, e.Output)
	case v.Type.Fields != nil:
		return mapFields(v, func(_ int, field Value) (Value, error) { return e.Output(field) })
	case v.Type.IsReference():
		sql, err := e.referenceCell(v)
		return Value{SQL: sql, Type: types.Text}, err
	}
	return e.Print(v)
}

func hasPrintedPart(t types.Type) bool {
	if t.Element != nil {
		return hasPrintedPart(*t.Element)
	}
	return t.IsPrinted() || t.IsReference() || slices.ContainsFunc(t.Fields, func(field types.Field) bool { return hasPrintedPart(field.Type) })
}
