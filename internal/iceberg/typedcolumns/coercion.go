package typedcolumns

import (
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/decode"
	"github.com/korvet-io/korvet/internal/util/jsonscan"
)

// coercion converts JSON to a type that does not adapt to its values.
type coercion struct {
	kind   kind
	typ    *decode.Type    // reads the JSON; nil if member.coerce does
	nested *nestedCoercion // reads it instead, for a declared list, map or struct
}

func (c *Column) coercion() coercion {
	rule := coercion{kind: c.kind}
	switch c.kind {
	case kindTyped:
		rule.typ = decode.ColumnType(&c.Column)
	case kindDecimalBytes:
		rule.typ = decode.DecimalFromBytes(c.Precision, c.Scale)
	}

	switch {
	case c.Kind == datafile.Decimal && c.Declared():
		rule.typ = rule.typ.TakingComputed()
	case c.Kind.Nested() && c.Declared():
		rule.nested = newNestedCoercion(&c.Column)
	}
	return rule
}

// ConvertsMore reports whether the column converts values that are null in the files from before ExactRevision: computed
// floats to a declared decimal, or numbers to a declared time without a zone.
func (c Column) ConvertsMore() bool {
	return c.Declared() && (c.Kind == datafile.Decimal || c.Kind == datafile.LocalTimestamp)
}

// read fills a cell from a JSON value, which may be missing. It returns false if the value does not convert.
func (c coercion) read(arena *decode.Arena, raw []byte, cell *datafile.Cell) bool {
	switch {
	case jsonscan.IsNull(raw):
		*cell = datafile.Cell{}
		return true
	case c.nested != nil:
		return c.nested.read(arena, raw, cell)
	case c.typ != nil:
		arena.ReadJSON(c.typ, raw, cell)
	default:
		var m member
		m.parse(raw)
		*cell = m.coerce(c.kind)
	}
	return cell.Valid
}
