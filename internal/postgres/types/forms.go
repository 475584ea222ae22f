package types

import (
	"fmt"
	"strings"
)

// MaxDigits is the precision of DuckDB's widest decimal.
const MaxDigits = 38

// Decimal says how DuckDB holds a numeric.
//
// In PostgreSQL each value has its own scale, so 1.5 and 1.50 can share a column. If all values of an expression have
// the same scale, it is fixed, and DuckDB holds a DECIMAL. Otherwise DuckDB holds the text that PostgreSQL would print.
type Decimal struct {
	IsFixed          bool
	Precision, Scale int // if it is fixed
	// IsBounded means that no text has a larger scale than Scale.
	IsBounded bool

	// IsRounded marks what has been computed from a quotient, a root or the like. Only 15 of its digits must be right.
	IsRounded bool
}

// Fixed returns a numeric whose values have one scale. It has at most MaxDigits, and one at least before its point.
func Fixed(precision, scale int) Type {
	t := Numeric
	t.Decimal = Decimal{IsFixed: true, Precision: min(max(precision, scale+1), MaxDigits), Scale: scale}
	return t
}

// Field is a part of a record.
type Field struct {
	Name string
	Type Type
}

// RecordOf returns the type of records with some fields.
func RecordOf(fields ...Field) Type {
	t := Record
	t.Fields = fields
	return t
}

// FieldName returns the name that a record's field has in DuckDB, whose names ignore case and must differ.
func FieldName(index int) string { return fmt.Sprint("f", index+1) }

// DuckDB returns the type in which DuckDB holds the values.
func (t Type) DuckDB() string {
	switch {
	case t.Element != nil:
		return t.Element.DuckDB() + "[]"
	case t.Decimal.IsFixed:
		return fmt.Sprintf("DECIMAL(%d,%d)", t.Decimal.Precision, t.Decimal.Scale)
	case t.Is(Record) && len(t.Fields) > 0:
		var fields []string
		for i, field := range t.Fields {
			fields = append(fields, FieldName(i)+" "+field.Type.DuckDB())
		}
		return "STRUCT(" + strings.Join(fields, ", ") + ")"
	case t.Is(Record):
		return "VARCHAR" // Only NULL has no fields.
	}
	return t.duckDB
}

// modifierOffset is added to the modifiers of numerics and texts.
const modifierOffset = 4

// WithLength returns a type such as varchar(10).
func (t Type) WithLength(length int) Type {
	t.Modifier = int32(length + modifierOffset)
	return t
}

// Length returns the 10 of varchar(10).
func (t Type) Length() int { return int(t.Modifier) - modifierOffset }

// Declared returns the type numeric(precision, scale). The scale is from 0 to MaxDigits-1.
func Declared(precision, scale int) Type {
	t := Fixed(precision, scale)
	t.Modifier = int32(precision<<16 + scale + modifierOffset)
	return t
}

// DeclaredPrecision returns the 10 of numeric(10, 2).
func (t Type) DeclaredPrecision() int { return t.Length() >> 16 }

// Unmodified returns the type without its modifier, as the result of a function has it.
func (t Type) Unmodified() Type {
	if t.Element != nil {
		return t.Element.Unmodified().Array()
	}
	t.Modifier = -1
	return t
}
