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

// Cell returns SQL for the form of a result's value that AppendText and AppendBinary of its type take.
func (e *Env) Cell(v Value) (sql string, err error) {
	switch {
	case v.Type.Element != nil:
		cells := Each(v.SQL, func(element string) (cell string) {
			cell, err = e.Cell(Value{SQL: element, Type: *v.Type.Element})
			return "CAST(" + cell + " AS VARCHAR)"
		})
		return "to_json(" + cells + ")", err
	case v.Type.IsReference():
		return e.referenceCell(v)
	case v.Type.IsPrinted():
		v, err = e.Print(v)
		return v.SQL, err
	}
	return Expand(v.Type.CellTemplate(), v.SQL), nil
}
