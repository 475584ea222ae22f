package typedcolumns

import (
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/decode"
)

// commonKinds says to which kind a column widens if a schema gives its field another primitive kind. The first rule that
// lists both applies, so an Int and a Long give a Long, and a Long and a Float give a Double. As in Avro's resolution of
// schemas, that Double may round a long. Text stays in a Binary column, and any other pair gives a String.
var commonKinds = []struct {
	common datafile.Kind
	of     []datafile.Kind
}{
	{datafile.Long, []datafile.Kind{datafile.Int, datafile.Long}},
	{datafile.Decimal, []datafile.Kind{datafile.Int, datafile.Long, datafile.Decimal}},
	{datafile.Double, []datafile.Kind{datafile.Int, datafile.Long, datafile.Decimal, datafile.Float, datafile.Double}},
	{datafile.LocalTimestamp, []datafile.Kind{datafile.Date, datafile.LocalTimestamp}},
	{datafile.Timestamp, []datafile.Kind{datafile.Date, datafile.LocalTimestamp, datafile.Timestamp}},
}

// anyDecimal is the type assumed for a decimal without a fixed scale (decode.Type.Numeric) when it meets a column of
// numbers. Its 20 digits before the point also hold every long.
var anyDecimal = &decode.Type{Kind: datafile.Decimal, Precision: datafile.MaxPrecision, Scale: 18}

// commonType returns the narrowest primitive type for the values of both a column and a writer's type. For
// example, a long and a decimal(10,2) give a decimal(21,2). If that would take more than 38 digits, the result has 38,
// because real values seldom use them all. Set.overflow deals with a value that does.
func commonType(c *datafile.Column, t *decode.Type) datafile.Column {
	if t.HasBranches() {
		common := *c
		for _, branch := range t.Fields {
			common = commonType(&common, branch.Type)
		}
		return common
	}
	if t.Numeric {
		t = anyDecimal
	}

	common := commonKind(c.Kind, t.Kind)
	if common != datafile.Decimal {
		return datafile.Column{Kind: common}
	}

	digits := map[datafile.Kind]int{datafile.Int: 10, datafile.Long: 19}
	scale := max(c.Scale, t.Scale)
	precision := scale + max(digits[c.Kind], digits[t.Kind], c.Precision-c.Scale, t.Precision-t.Scale)
	return datafile.Column{Kind: datafile.Decimal, Precision: min(precision, datafile.MaxPrecision), Scale: scale}
}

func commonKind(column, value datafile.Kind) datafile.Kind {
	samePrimitive := column == value && !column.Nested()
	textInBinary := column == datafile.Binary && value == datafile.String
	if samePrimitive || textInBinary {
		return column
	}

	for _, rule := range commonKinds {
		if slices.Contains(rule.of, column) && slices.Contains(rule.of, value) {
			return rule.common
		}
	}
	return datafile.String
}

// promotes reports whether Iceberg can widen a column in place.
func promotes(c, wider *datafile.Column) bool {
	switch c.Kind {
	case datafile.Int:
		return wider.Kind == datafile.Long
	case datafile.Float:
		return wider.Kind == datafile.Double
	case datafile.Decimal:
		return wider.Kind == datafile.Decimal && c.Scale == wider.Scale
	}
	return false
}

// overflow widens a decimal of the highest precision to text, because the record at a position has a value that it
// cannot hold. id is the decimal's field id, and may be nested in the column of f. Nothing changes if that column is
// declared, or has been replaced already.
func (s *Set) overflow(f field, id int, at Position) {
	s.mu.Lock()
	defer s.mu.Unlock()
	target := s.target(f)
	if target == nil || target.origin == declared {
		return
	}

	c := *target
	if wider, found := withText(c.Column, id); found {
		c.setType(wider)
		s.widenFor(at, c)
	}
}

// withText returns a copy of a column in which the field with an id is a String.
func withText(c datafile.Column, id int) (_ datafile.Column, found bool) {
	if c.ID == id {
		return datafile.Column{Name: c.Name, Kind: datafile.String, Aliases: c.Aliases, Defaults: c.Defaults}, true
	}

	c.Fields = slices.Clone(c.Fields)
	for i := 0; i < len(c.Fields) && !found; i++ {
		c.Fields[i], found = withText(c.Fields[i], id)
	}
	return c, found
}
