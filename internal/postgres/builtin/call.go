package builtin

import (
	"fmt"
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
	Clauses  Clauses

	// Result is the type of the call. An emitter may refine it, as by a numeric's scale, but never changes its OID.
	Result types.Type
	// Rows is for Value.Rows.
	Rows string

	document *document // for Value.document
	constant *string   // for Value.Constant
	err      error     // the first of Apply and As
}

// Clauses are the parts of an aggregate's or a window function's call besides its arguments, in DuckDB's SQL.
type Clauses struct {
	IsDistinct   bool
	OrderBy      string // the list after ORDER BY, or ""
	Filter       string // a condition, or ""
	Over         string // what stands in the parentheses after OVER, if IsWindow
	IsWindow     bool
	IsDescending bool // of WITHIN GROUP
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

// ConstantArg returns the text of an argument that must be a constant or a parameter. what names it in the error.
func (c *Call) ConstantArg(i int, what string) (string, error) {
	if c.Args[i].Constant == nil {
		return "", Unsupported("%s with a %s that is not a constant", c.Function.Name, what)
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
	element, err := f.elementType(args)
	if err != nil {
		return Value{}, err
	}

	c := &Call{Env: e, Function: f, Clauses: clauses, Result: instance(f.Result, element)}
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
			return Value{}, err
		}
		c.Args = append(c.Args, cast)
	}

	if !f.isNullable && slices.ContainsFunc(c.Args, func(v Value) bool { return v.IsNull }) {
		if f.Kind == Set {
			return Value{SQL: "CAST([] AS " + c.Result.DuckDB() + "[])", Type: c.Result}, nil
		}
		return Null(c.Result), nil
	}

	sql, err := f.Emit(c)
	if c.err != nil {
		return Value{}, c.err
	}
	return Value{SQL: "(" + sql + ")", Type: c.Result, Constant: c.constant, Rows: c.Rows, document: c.document}, err
}

func (e *Env) convertImplicitly(v Value, to types.Type, needsForm bool) (Value, error) {
	if needsForm {
		return e.Conform(v, to)
	}
	return e.Cast(v, to, Implicit)
}

// aggregateMark stands in the SQL of every aggregate, so that Expand can tell that it has one.
const aggregateMark = "system.main."

// Aggregate returns a call of one of DuckDB's aggregates or window functions, with this call's clauses. Its arguments are
// templates.
func (c *Call) Aggregate(name string, templates ...string) string {
	args := make([]string, len(templates))
	for i, template := range templates {
		args[i] = c.Expand(template)
	}

	// DISTINCT applies to the arguments, and not to what a template makes of them.
	if c.Clauses.IsDistinct && templates[0] != "$1" {
		values := Each(c.Aggregate("list", "$1"), func(v string) string { return Expand(templates[0], v) })
		return fmt.Sprintf("list_aggregate(%s, '%s')", values, name)
	}

	list := strings.Join(args, ", ")
	if c.Clauses.IsDistinct {
		list = "DISTINCT " + list
	}
	if c.Clauses.OrderBy != "" {
		list += " ORDER BY " + c.Clauses.OrderBy
	}

	sql := name + "(" + list + ")"
	if c.Clauses.Filter != "" {
		sql += " FILTER (WHERE " + c.Clauses.Filter + ")"
	}
	if c.Clauses.IsWindow {
		return "(" + sql + " OVER (" + c.Clauses.Over + "))"
	}
	return "(" + aggregateMark + sql + ")"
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
