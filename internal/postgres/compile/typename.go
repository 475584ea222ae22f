package compile

import (
	"strconv"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/korvet-io/korvet/internal/postgres/builtin"
	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

const (
	maxTimePrecision = 6
	maxLength        = 10 << 20
	maxPrecision     = 1000
)

func (c *compiler) cast(s *scope, node *ast.TypeCast) (builtin.Value, error) {
	t, err := typeOf(node.TypeName)
	if err != nil {
		return builtin.Value{}, c.at(err, node.TypeName.Location)
	}
	if array := node.Arg.GetAArrayExpr(); array != nil && t.Element != nil {
		return c.typedArray(s, array, t)
	}

	v, err := c.expression(s, node.Arg)
	if err != nil {
		return v, err
	}
	if v.Type.Is(types.Unknown) && v.Constant != nil && t.Is(types.Interval) { // The fields say what the text means.
		return c.IntervalLiteral(*v.Constant, t.Modifier)
	}

	cast, err := c.Cast(v, t, builtin.Explicit)
	if v.Type.Is(types.Unknown) {
		err = c.at(err, locationOf(node.Arg))
	}
	return cast, err
}

func typeOf(node *ast.TypeName) (types.Type, error) {
	name := builtinName(node.Names)
	t, ok := types.ByName(name)
	if !ok {
		return t, builtin.Unsupported("the type %q", name)
	}

	var modifiers []int
	for _, modifier := range node.Typmods {
		constant := modifier.GetAConst()
		n, err := strconv.Atoi(constant.GetSval().GetSval())
		if constant.GetIval() != nil {
			n = int(constant.GetIval().Ival)
		} else if err != nil {
			return t, syntaxError("type modifiers must be simple constants")
		}
		modifiers = append(modifiers, n)
	}

	t, err := modified(t, modifiers)
	switch {
	case len(node.ArrayBounds) == 0:
		return t, err
	case t.ArrayOID == 0:
		return t, sqlstate.New(sqlstate.UndefinedObject, "type %s[] does not exist", t.SQLName)
	}
	return t.Array(), err
}

// modified returns a type such as varchar(10).
func modified(t types.Type, modifiers []int) (types.Type, error) {
	const fullPrecision = 0xffff // in an interval's modifier, whose higher bits name its fields

	switch count := len(modifiers); {
	case count == 0:
		return t, nil
	case t.Is(types.Numeric) && count <= 2 && modifiers[0] >= 1 && modifiers[0] <= maxPrecision:
		scale := append(modifiers, 0)[1]
		if scale < 0 || scale > modifiers[0] || scale >= types.MaxDigits {
			return t, builtin.Unsupported("a numeric whose scale is negative, above its precision or above %d", types.MaxDigits-1)
		}
		return types.Declared(modifiers[0], scale), nil
	case t.Is(types.Varchar, types.BPChar) && count == 1 && modifiers[0] >= 1 && modifiers[0] <= maxLength:
		return t.WithLength(modifiers[0]), nil
	case t.Is(types.Time, types.Timestamp, types.Timestamptz) && count == 1 && modifiers[0] >= 0:
		t.Modifier = int32(min(modifiers[0], maxTimePrecision))
		return t, nil
	case t.Is(types.Interval) && count == 1:
		t.Modifier = int32(modifiers[0]<<16 | fullPrecision)
		return t, nil
	case t.Is(types.Interval) && count == 2 && modifiers[1] >= 0:
		t.Modifier = int32(modifiers[0]<<16 | min(modifiers[1], maxTimePrecision))
		return t, nil
	}
	return t, sqlstate.New(sqlstate.InvalidParameterValue, "invalid modifier for type %s", t.SQLName)
}
