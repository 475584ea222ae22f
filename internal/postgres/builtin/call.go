package builtin

import (
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

// Call is a use of a function.
type Call struct {
	*Env
	Function *Function
	Args     []Value
	Given    []Value // the arguments before their casts
	Clauses  Clauses

	// Result is the type of the call. An emitter may refine it, as by a numeric's scale, but never changes its OID.
	Result types.Type
	// Rows is for Value.Rows.
	Rows string

	document   *document // for Value.document
	widened    *widened  // for Value.widened
	elementsOf *cell     // for Value.elementsOf
	constant   *string   // for Value.Constant
	err        error     // the first of Apply and As
}

// Expand puts the call's arguments into a template.
func (c *Call) Expand(template string) string { return Expand(template, sqlOf(c.Args)...) }

func sqlOf(values []Value) []string {
	sql := make([]string, len(values))
	for i, v := range values {
		sql[i] = v.SQL
	}
	return sql
}

// maxPatternBytes bounds the patterns and templates that the broker translates.
const maxPatternBytes = 16 << 10

// ConstantArg returns the text of an argument that must be a constant or a parameter. what names it in the error.
func (c *Call) ConstantArg(i int, what string) (string, error) {
	if c.Args[i].Constant == nil {
		return "", Unsupported("%s with a %s that is not a constant", c.Function.Name, what)
	}
	if len(*c.Args[i].Constant) > maxPatternBytes {
		return "", sqlstate.New(sqlstate.ProgramLimitExceeded, "the %s of %s is longer than %d KiB", what, c.Function.Name, maxPatternBytes>>10)
	}
	return *c.Args[i].Constant, nil
}

// Apply is Env.Call for an emitter that builds on other entries. If it fails, so does the emitter.
func (c *Call) Apply(name string, args ...Value) Value { return c.keep(c.Env.Call(name, args...)) }

// As is an explicit Env.Cast for an emitter. If it fails, so does the emitter.
func (c *Call) As(v Value, to types.Type) Value { return c.keep(c.Cast(v, to, Explicit)) }

func (c *Call) keep(v Value, err error) Value {
	if err == nil {
		return v
	}
	if c.err == nil {
		c.err = err
	}
	return Null(types.Unknown)
}

// Return ends an emitter with a value of the result's type, in whichever form it has.
func (c *Call) Return(v Value) (string, error) {
	c.Result = v.Type.Unmodified()
	c.document = v.document
	return v.SQL, nil
}

// returnText ends an emitter with a text that is known in the broker, so that it can be a pattern or a template.
func (c *Call) returnText(text string) (string, error) {
	c.constant = &text
	return c.Quote(text), nil
}

// Call applies a scalar function or an operator.
func (e *Env) Call(name string, args ...Value) (Value, error) {
	f, err := e.Resolve(name, args)
	if err != nil {
		return Value{}, err
	}
	return e.Emit(f, args, Clauses{})
}

// Emit applies a function that Resolve has chosen for the arguments.
func (e *Env) Emit(f *Function, args []Value, clauses Clauses) (Value, error) {
	c, err := e.newCall(f, args, clauses)
	if err != nil {
		return Value{}, err
	}

	if !f.isNullable && slices.ContainsFunc(c.Args, func(v Value) bool { return v.IsNull }) {
		if f.Kind == Set {
			return Value{SQL: "CAST([] AS " + c.Result.DuckDB() + "[])", Type: c.Result}, nil
		}
		return c.null(), nil
	}

	sql, err := f.Emit(c)
	c.keep(Value{}, e.Spend(sql))
	if c.err != nil {
		return Value{}, c.err
	}
	return Value{
		SQL: "(" + sql + ")", Type: c.Result, Constant: c.constant, Rows: c.Rows,
		document: c.document, elementsOf: c.elementsOf, widened: c.widened,
	}, err
}

// null returns the result of a strict function for the constant NULL. PostgreSQL computes its other constant operands first,
// and so fails where one of those does.
func (c *Call) null() Value {
	null := Null(c.Result)
	for _, arg := range c.Args {
		if MayRaise(arg.SQL) && !tableAlias.MatchString(arg.SQL) && !IsRooted(arg.SQL) {
			null = Value{SQL: "(CASE WHEN CAST(" + arg.SQL + " AS VARCHAR) = chr(0) THEN " + null.SQL + " END)", Type: c.Result}
		}
	}
	return null
}

// newCall casts the arguments to the function's types.
func (e *Env) newCall(f *Function, args []Value, clauses Clauses) (*Call, error) {
	element, err := f.elementType(args)
	if err != nil {
		return nil, err
	}

	c := &Call{Env: e, Function: f, Given: args, Clauses: clauses, Result: instance(f.Result, element)}
	for i, arg := range args {
		declared := instance(f.arg(i), element)
		switch {
		case declared.Is(anyType):
			declared = arg.Type
			if arg.Type.Is(types.Unknown) {
				declared = types.Text
			}
		case declared.Is(arg.Type) && !isPolymorphic(f.arg(i)):
			declared = arg.Type // It keeps its form.
		}

		cast, err := e.convertImplicitly(arg, declared, isPolymorphic(f.arg(i)))
		if err != nil {
			return nil, err
		}
		c.Args = append(c.Args, cast)
	}
	return c, nil
}

func (e *Env) convertImplicitly(v Value, to types.Type, needsForm bool) (Value, error) {
	if needsForm {
		return e.Conform(v, to)
	}
	return e.Cast(v, to, Implicit)
}

func typeNames(args []Value) string {
	names := make([]string, len(args))
	for i, arg := range args {
		names[i] = arg.Type.SQLName
	}
	return strings.Join(names, ", ")
}

func invalidText(t types.Type, text string) *sqlstate.Error {
	return sqlstate.New(sqlstate.InvalidTextRepresentation, "invalid input syntax for type %s: %.200q", t.SQLName, text)
}
