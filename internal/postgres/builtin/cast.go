package builtin

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

// Context says where a cast may be applied. Each allows the casts of those before it.
type Context int

// The contexts.
const (
	Implicit   Context = iota + 1 // to fit an operator or a function
	Assignment                    // to fit a clause, such as LIMIT
	Explicit                      // where the query asks for it
)

// CastEntry is a row of the table of casts. From and To are lists of types' names, and it applies to each pair.
type CastEntry struct {
	From, To string
	Context  Context
	Emit     Emitter // gets the value as $1, and the target with its modifier as Call.Result
}

// behavior has what PostgreSQL's input, output and comparison functions do for a type.
type behavior struct {
	// read returns the SQL for a constant. It is the input function, run in the broker.
	read func(e *Env, text string) (string, error)
	// parse and print convert from and to text in DuckDB. A nil one is refused.
	parse, print Emitter
	// modify applies the modifier of Call.Result. It is nil if the type has none.
	modify Emitter
	// key returns SQL that DuckDB compares and sorts as PostgreSQL does the value. It is nil if the value itself will do.
	key func(v Value) string
}

var (
	castAreas     []func() []CastEntry
	behaviorAreas []func() map[string]behavior
)

// registerTypes adds the behaviors of some types by their names, and their casts. It is called by init.
func registerTypes(behaviors func() map[string]behavior, casts func() []CastEntry) {
	behaviorAreas = append(behaviorAreas, behaviors)
	castAreas = append(castAreas, casts)
}

var behaviors = sync.OnceValue(func() map[uint32]behavior {
	all := map[uint32]behavior{}
	for _, area := range behaviorAreas {
		for name, b := range area() {
			all[mustType(name).OID] = b
		}
	}
	return all
})

var casts = sync.OnceValue(func() map[[2]uint32]CastEntry {
	all := map[[2]uint32]CastEntry{}
	for _, area := range castAreas {
		for _, entry := range area() {
			for from := range strings.FieldsSeq(entry.From) {
				for to := range strings.FieldsSeq(entry.To) {
					all[[2]uint32{mustType(from).OID, mustType(to).OID}] = entry
				}
			}
		}
	}
	return all
})

// CanCast reports whether PostgreSQL has a cast in a context.
func CanCast(from, to types.Type, context Context) bool {
	if entry, ok := casts()[[2]uint32{from.OID, to.OID}]; ok && !from.Is(to) {
		return entry.Context <= context
	}

	switch {
	case from.Is(to, types.Unknown):
		return true
	case from.Element != nil && to.Element != nil:
		return CanCast(*from.Element, *to.Element, context)
	case to.Category == 'S':
		return context >= Assignment
	}
	return from.Category == 'S' && context == Explicit
}

// Cast converts a value. A numeric without a modifier may come in any form.
func (e *Env) Cast(v Value, to types.Type, context Context) (Value, error) {
	if !CanCast(v.Type, to, context) {
		return Value{}, sqlstate.New(sqlstate.CannotCoerce, "cannot cast type %s to %s", v.Type.SQLName, to.SQLName)
	}

	v, err := e.convert(v, to)
	switch {
	case err != nil:
		return v, err
	case to.Modifier == -1:
		v.Type = v.Type.Unmodified()
		return v, nil
	case v.IsNull:
		return Null(to), nil
	case v.Type.Modifier == to.Modifier:
		return v, nil
	case to.Element != nil:
		return e.mapElements(v, func(element Value) (Value, error) { return e.Cast(element, *to.Element, context) })
	}
	return e.emitCast(behaviors()[to.OID].modify, v, to)
}

// convert is Cast without the modifier.
func (e *Env) convert(v Value, to types.Type) (Value, error) {
	if v.Typed != nil {
		return v.Typed(Loosened(to.Unmodified()))
	}
	if v.Type.Is(to) {
		return v, nil
	}

	to = Loosened(to.Unmodified())
	if v.IsNull {
		return Null(to), nil
	}
	if e.Extension != nil {
		if cast, isHandled, err := e.Extension.Cast(e, v, to); isHandled {
			return cast, err
		}
	}

	if original, ok := v.originalFor(to); ok {
		return e.convert(original, to)
	}

	entry, hasEntry := casts()[[2]uint32{v.Type.OID, to.OID}]
	switch {
	case v.Constant != nil && keepsText(v.Type, to):
		return e.Literal(*v.Constant, to)
	case hasEntry:
		return e.emitCast(entry.Emit, v, to)
	case v.Type.Element != nil && to.Element != nil:
		return e.mapElements(v, func(element Value) (Value, error) { return e.convert(element, *to.Element) })
	case to.Category == 'S':
		text, err := e.Print(v)
		if err != nil {
			return text, err
		}
		return e.convert(text, to)
	}
	return e.emitCast(behaviorOf(to).parse, v, to)
}

// keepsText reports whether a cast of a constant gives what the target's input function makes of its text.
func keepsText(from, to types.Type) bool {
	if from.Is(types.Int2, types.Int4, types.Int8) {
		return to.Is(types.Int2, types.Int4, types.Int8, types.Numeric, types.Float4, types.Float8)
	}
	return from.Is(types.Unknown, types.Text, types.Varchar) || (from.Is(types.Numeric) && to.Is(types.Float4, types.Float8))
}

// arrays has the behavior of all arrays.
var arrays behavior

func behaviorOf(t types.Type) behavior {
	if t.Element != nil {
		return arrays
	}
	return behaviors()[t.OID]
}

func (e *Env) emitCast(emit Emitter, v Value, to types.Type) (Value, error) {
	if emit == nil {
		return Value{}, Unsupported("the cast from %s to %s", v.Type.SQLName, to.SQLName)
	}

	c := &Call{Env: e, Function: &Function{Name: to.Name}, Args: []Value{v}, Result: to}
	sql, err := emit(c)
	if c.err != nil {
		return Value{}, c.err
	}
	return Value{SQL: "(" + sql + ")", Type: c.Result, document: c.document}, err
}

// Print returns the text that a type's output function makes of a value. For a boolean that is t, and its cast is true.
func (e *Env) Print(v Value) (Value, error) {
	if v.IsNull {
		return Null(types.Text), nil
	}
	if e.Extension != nil {
		if cast, isHandled, err := e.Extension.Cast(e, v, types.Text); isHandled {
			return cast, err
		}
	}
	return e.emitCast(behaviorOf(v.Type).print, v, types.Text)
}

// Literal returns the constant that a type's input function makes of a text.
func (e *Env) Literal(text string, t types.Type) (Value, error) {
	switch {
	case t.Is(types.Unknown):
		return Value{SQL: e.Quote(text), Type: t, Constant: &text}, nil
	case t.Is(types.Numeric):
		return numericLiteral(text)
	case t.IsReference():
		return e.referenceLiteral(text, t)
	case behaviorOf(t).read == nil && t.Element == nil:
		return Value{}, Unsupported("constants of the type %s", t.SQLName)
	}

	t = Loosened(t.Unmodified())
	var sql string
	var err error
	if t.Element != nil {
		sql, err = e.arrayLiteral(text, *t.Element)
	} else {
		sql, err = behaviorOf(t).read(e, text)
	}
	return Value{SQL: "(" + sql + ")", Type: t, Constant: &text}, err
}

// mapElements applies a conversion to each element of an array.
func (e *Env) mapElements(array Value, convert func(Value) (Value, error)) (_ Value, err error) {
	var converted Value
	sql := Each(array.SQL, func(element string) string {
		converted, err = convert(Value{SQL: element, Type: *array.Type.Element})
		return converted.SQL
	})
	return Value{SQL: sql, Type: converted.Type.Array()}, err
}

// Conform casts a value implicitly, and gives it the very form of a type that CommonType has returned.
func (e *Env) Conform(v Value, to types.Type) (Value, error) {
	v, err := e.Cast(v, to.Unmodified(), Implicit)
	switch {
	case err != nil:
		return v, err
	case v.IsNull:
		return Null(to), nil
	case v.Type.DuckDB() == to.DuckDB() && !to.Is(types.Record):
	case to.Element != nil:
		v, err = e.mapElements(v, func(element Value) (Value, error) { return e.Conform(element, *to.Element) })
	case to.Is(types.Record):
		v, err = e.conformRecord(v, to)
	case to.Decimal.IsFixed:
		v.SQL = fmt.Sprintf("CAST(%s AS %s)", v.SQL, to.DuckDB())
	default:
		v.SQL = NumericText(v)
	}

	v.Type = to
	return v, err
}

// Loosened returns a type in the form that holds any of its values.
func Loosened(t types.Type) types.Type {
	if t.Element != nil {
		return Loosened(*t.Element).Array()
	}
	t.Decimal = types.Decimal{IsRounded: t.Decimal.IsRounded}
	return t
}

// CommonType returns the type for the branches of a construct such as CASE or UNION. Unknown ones take the others' type.
func CommonType(construct string, all ...types.Type) (types.Type, error) {
	known := slices.DeleteFunc(slices.Clone(all), func(t types.Type) bool { return t.Is(types.Unknown) })
	if len(known) == 0 {
		return types.Text, nil
	}

	common := known[0]
	for _, t := range known {
		if t.Category == common.Category && !common.IsPreferred() && CanCast(common, t, Implicit) && !CanCast(t, common, Implicit) {
			common = t
		}
	}
	for _, t := range known {
		if t.Category != common.Category || !CanCast(t, common, Implicit) {
			return common, sqlstate.New(sqlstate.DatatypeMismatch, "%s types %s and %s cannot be matched", construct, common.SQLName, t.SQLName)
		}
	}

	if slices.ContainsFunc(all, func(t types.Type) bool { return !t.Is(common) || t.Modifier != common.Modifier }) {
		common = common.Unmodified()
	}
	return commonForm(construct, common, known)
}

func commonForm(construct string, common types.Type, all []types.Type) (types.Type, error) {
	switch {
	case common.Is(types.Numeric):
		common.Decimal = commonDecimal(all)
	case common.Is(types.Record):
		return commonRecord(construct, all)
	case common.Element != nil:
		elements := make([]types.Type, len(all))
		for i, t := range all {
			elements[i] = *t.Element
		}
		element, err := commonForm(construct, *common.Element, elements)
		return element.Array(), err
	}
	return common, nil
}

// Unify casts values to their common type.
func (e *Env) Unify(construct string, values ...Value) (unified []Value, common types.Type, err error) {
	given := make([]types.Type, len(values))
	for i, v := range values {
		given[i] = v.Type
	}
	common, err = CommonType(construct, given...)
	if err != nil {
		return nil, common, err
	}

	// Only now does a constant in quotes show its scale. NULL fits any.
	var forms []types.Type
	for _, v := range values {
		v, err = e.Cast(v, common.Unmodified(), Implicit)
		if err != nil {
			return nil, common, err
		}
		if !v.IsNull {
			forms = append(forms, v.Type)
		}
		unified = append(unified, v)
	}
	if len(forms) > 0 {
		common, err = commonForm(construct, common, forms)
	}

	for i := 0; i < len(unified) && err == nil; i++ {
		unified[i], err = e.Conform(unified[i], common)
	}
	return unified, common, err
}
