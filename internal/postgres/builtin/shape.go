package builtin

import (
	"encoding/json/jsontext"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/korvet-io/korvet/internal/postgres/types"
)

// Shape says what a part of a nested column's cells is known to tell about its JSON. Reading a cell is a hundred times
// faster than parsing a record, so a query does that wherever the shape proves the result to be the same.
type Shape struct {
	// Type is that of a cell with the value's string, number or boolean. It is jsonb for any other.
	Type types.Type
	// MayBeNull means that a cell may be NULL for null. Otherwise it is NULL only where there is no value.
	MayBeNull bool

	Number *Spelling // of doubles, if they hold all digits

	IsObject      bool
	Members       []Member
	HasAllMembers bool // An object has no others.

	IsArray bool
	Element *Shape // nil if nothing is known
}

// Member is a field of a struct.
type Member struct {
	Key, Field string
	Shape      *Shape // nil if nothing is known
}

// Spelling says how the numbers in a field of doubles were written.
type Spelling struct {
	Precision, Scale int // of a decimal that holds them all
	Style            NumberStyle
}

// NumberStyle is a rule that gives each number of a field its digits after the point.
type NumberStyle int

// The styles.
const (
	NoStyle       NumberStyle = iota
	FixedScale                // 2.00 and 2.50
	Shortest                  // 2 and 2.5
	ShortestPoint             // 2.0 and 2.5
)

// cell is SQL for a part of a column's cell, with its shape.
type cell struct {
	sql string
	*Shape
}

// known returns the cell that tells about a jsonb, if there is one.
func (v Value) known() (_ cell, ok bool) {
	if v.document == nil || v.document.cell.Shape == nil {
		return cell{}, false
	}
	return v.document.cell, true
}

// at returns the part one step below, which may have no shape.
func (c cell) at(step string) cell {
	if c.Shape == nil {
		return cell{}
	}

	kind := step[:1]
	index, err := strconv.ParseInt(step[1:], 10, 32)
	if c.IsArray && kind != keyStep && err == nil {
		if index >= 0 {
			index++
		}
		return cell{fmt.Sprintf("list_extract(%s, %d)", c.sql, index), c.Element}
	}

	found := slices.IndexFunc(c.Members, func(m Member) bool { return m.Key == step[1:] })
	if kind == indexStep || found < 0 {
		return cell{}
	}
	return c.member(c.Members[found])
}

func (c cell) member(m Member) cell {
	return cell{"struct_extract(" + c.sql + ", " + Quote(m.Field) + ")", m.Shape}
}

// hasText reports whether a cell that is not NULL gives its whole JSON.
func (s *Shape) hasText() bool {
	switch {
	case s == nil:
		return false
	case s.IsArray:
		return s.Element.hasText()
	case s.IsObject:
		return s.HasAllMembers && !slices.ContainsFunc(s.Members, func(m Member) bool { return !m.Shape.hasText() || m.Shape.MayBeNull })
	case s.Type.Is(types.Float8):
		return s.Number != nil && s.Number.Style != NoStyle
	}
	return !s.Type.Is(types.JSONB)
}

// json returns the JSON of a cell that hasText, or NULL for NULL.
func (c cell) json() string {
	switch {
	case c.IsArray:
		return "('[' || array_to_string(" + c.elements() + ", ',') || ']')"
	case c.IsObject:
		var members []string
		for _, m := range c.Members {
			members = append(members, Quote(quoteKey(m.Key)+":")+" || "+c.member(m).json())
		}
		return fmt.Sprintf("(CASE WHEN %s IS NOT NULL THEN '{' || concat_ws(',', %s) || '}' END)", c.sql, strings.Join(members, ", "))
	case c.Type.Is(types.Text):
		return "CAST(to_json(" + c.sql + ") AS VARCHAR)"
	case c.Type.Is(types.Float8):
		return NumericText(c.number(""))
	}
	return "CAST(" + c.sql + " AS VARCHAR)"
}

// elements lists the JSON of each element of an array that hasText.
func (c cell) elements() string {
	return Each(c.sql, func(element string) string { return "coalesce(" + cell{element, c.Element}.json() + ", 'null')" })
}

// number returns a double with a Spelling as a numeric. text is SQL for its digits, which are read only without a style.
func (c cell) number(text string) Value {
	decimal := Value{Type: types.Fixed(c.Number.Precision, c.Number.Scale)}
	decimal.SQL = "CAST(" + c.sql + " AS " + decimal.Type.DuckDB() + ")"

	// Both of the shortest styles have numbers with a point, or they would count as fixed.
	trimmed := "rtrim(" + NumericText(decimal) + ", '0')"
	switch c.Number.Style {
	case FixedScale:
		return decimal
	case Shortest:
		text = "rtrim(" + trimmed + ", '.')"
	case ShortestPoint:
		text = "(" + trimmed + " || CASE WHEN " + c.sql + " = trunc(" + c.sql + ") THEN '0' ELSE '' END)"
	}

	number := Value{SQL: text, Type: types.Numeric, widened: &widened{decimal, Expand(scaleOf, text)}}
	number.Type.Decimal = types.Decimal{IsBounded: true, Scale: c.Number.Scale}
	return number
}

// scalar returns a jsonb's string, number or boolean as a value that compares alike, if its cell or its constant tells that.
// A cell's is also NULL where the jsonb is null.
func (e *Env) scalar(v Value) (_ Value, ok bool) {
	if v.Constant != nil {
		constant, _ := types.ParseJSONB([]byte(*v.Constant)) // It has been read before.
		t, isScalar := map[jsontext.Kind]types.Type{'"': types.Text, '0': types.Numeric, 't': types.Bool, 'f': types.Bool}[constant.Kind]
		if !isScalar {
			return Value{}, false
		}
		literal, err := e.Literal(constant.Text, t)
		return literal, err == nil
	}

	c, isKnown := v.known()
	switch {
	case !isKnown || c.Type.Is(types.JSONB):
		return Value{}, false
	case !c.Type.Is(types.Float8):
		return Value{SQL: c.sql, Type: c.Type}, true
	case c.Number == nil:
		return Value{}, false
	}
	return c.number(jsonText(v)), true
}

// scalars returns what scalar does for each of some jsonb values, if all are of one kind and none may be null.
func (e *Env) scalars(values []Value) (_ []Value, ok bool) {
	scalars := make([]Value, len(values))
	for i, v := range values {
		c, isCell := v.known()
		scalars[i], ok = e.scalar(v)
		if !ok || (isCell && c.MayBeNull) || scalars[i].Type.Category != scalars[0].Type.Category {
			return nil, false
		}
	}
	return scalars, true
}

// Unnested returns the list to unnest for a set, and what an element of that list stands for.
func (v Value) Unnested() (list string, read func(element string) Value) {
	array := v.elementsOf
	if array == nil {
		return v.SQL, func(element string) Value { return Value{SQL: element, Type: v.Type} }
	}

	return array.sql, func(element string) Value {
		c := cell{element, array.Element}
		return (&document{root: c.json(), cell: c}).value(types.JSONB)
	}
}
