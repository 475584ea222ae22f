package builtin

import "github.com/korvet-io/korvet/internal/postgres/types"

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
	case v.Type.Element != nil && (v.Type.Element.IsPrinted() || v.Type.Element.IsReference()):
		return e.mapElements(v, e.Output)
	case v.Type.IsReference():
		sql, err := e.referenceCell(v)
		return Value{SQL: sql, Type: types.Text}, err
	case v.Type.IsPrinted():
		return e.Print(v)
	}
	return v, nil
}
