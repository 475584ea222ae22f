package builtin

import (
	_ "embed"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

// Resolve chooses among the functions or operators with a name, by the chapter "Type Conversion" of PostgreSQL's manual.
func (e *Env) Resolve(name string, args []Value) (*Function, error) {
	overloads := e.overloads(name)
	given := make([]types.Type, len(args))
	for i, arg := range args {
		given[i] = arg.Type
	}
	candidates := filter(overloads, func(f *Function) bool { return f.accepts(given) })
	if len(candidates) == 0 {
		return nil, errUndefined(name, args, slices.ContainsFunc(overloads, func(f *Function) bool { return f.takes(len(args)) }))
	}

	// An unknown operand is first taken to have the other's type.
	if known, ok := onlyKnownType(given); ok && isOperator(name) {
		for _, f := range candidates {
			if !slices.ContainsFunc(f.Args, func(t types.Type) bool { return !t.Is(known) }) {
				return f, nil
			}
		}
	}

	candidates = best(candidates, given, func(declared, given types.Type) bool { return declared.Is(given) })
	candidates = best(candidates, given, func(declared, given types.Type) bool {
		return declared.Is(given) || (declared.IsPreferred() && declared.Category == given.Category)
	})
	candidates = byCategories(candidates, given)

	if known, ok := onlyKnownType(given); ok && len(candidates) > 1 {
		assumed := slices.Repeat([]types.Type{known}, len(given))
		candidates = filter(candidates, func(f *Function) bool { return f.accepts(assumed) })
	}
	if len(candidates) != 1 {
		return nil, sqlstate.New(sqlstate.AmbiguousFunction, "%s is not unique", describe(name, args)).WithHint(castHint)
	}
	return candidates[0], nil
}

func filter(functions []*Function, keeps func(*Function) bool) []*Function {
	return slices.DeleteFunc(slices.Clone(functions), func(f *Function) bool { return !keeps(f) })
}

func (f *Function) arg(i int) types.Type { return f.Args[min(i, len(f.Args)-1)] }

func (f *Function) takes(arguments int) bool {
	return arguments == len(f.Args) || (f.IsVariadic && arguments > len(f.Args))
}

func (f *Function) accepts(given []types.Type) bool {
	if !f.takes(len(given)) {
		return false
	}

	for i, t := range given {
		var fits bool
		switch declared := f.arg(i); {
		case t.Is(types.Unknown), declared.Is(anyType, anyElement):
			fits = true
		case declared.Is(anyArray, anyNonArray):
			fits = (t.Element != nil) == declared.Is(anyArray)
		default:
			fits = CanCast(t, declared, Implicit)
		}
		if !fits {
			return false
		}
	}

	// An array has no arrays as its elements.
	elements := f.elementTypes(given)
	hasArray := anyArray.Is(f.Args...)
	if hasArray && slices.ContainsFunc(elements, func(t types.Type) bool { return t.Element != nil }) {
		return false
	}
	_, err := CommonType(f.Name, elements...)
	return err == nil
}

// best keeps the candidates with the most arguments of a known type that match.
func best(candidates []*Function, given []types.Type, matches func(declared, given types.Type) bool) []*Function {
	score := func(f *Function) (count int) {
		for i, t := range given {
			if !t.Is(types.Unknown) && matches(f.arg(i), t) {
				count++
			}
		}
		return count
	}

	highest := 0
	for _, f := range candidates {
		highest = max(highest, score(f))
	}
	return filter(candidates, func(f *Function) bool { return score(f) == highest })
}

// byCategories takes each unknown argument for a text if a candidate does, or for the category on which all agree.
func byCategories(candidates []*Function, given []types.Type) []*Function {
	kept := candidates
	for i, t := range given {
		if !t.Is(types.Unknown) {
			continue
		}

		category := candidates[0].arg(i).Category
		if slices.ContainsFunc(candidates, func(f *Function) bool { return f.arg(i).Category == 'S' }) {
			category = 'S'
		} else if slices.ContainsFunc(candidates, func(f *Function) bool { return f.arg(i).Category != category }) {
			return candidates
		}

		hasPreferred := slices.ContainsFunc(candidates, func(f *Function) bool {
			return f.arg(i).Category == category && f.arg(i).IsPreferred()
		})
		kept = filter(kept, func(f *Function) bool {
			return f.arg(i).Category == category && f.arg(i).IsPreferred() == hasPreferred
		})
	}

	if len(kept) == 0 {
		return candidates
	}
	return kept
}

// onlyKnownType returns the type of all arguments that are not unknown, if they have the same.
func onlyKnownType(given []types.Type) (known types.Type, ok bool) {
	for _, t := range given {
		switch {
		case t.Is(types.Unknown):
		case ok && !t.Is(known):
			return known, false
		default:
			known = t
			ok = true
		}
	}
	return known, ok
}

func isPolymorphic(t types.Type) bool { return t.Is(anyElement, anyNonArray, anyArray) }

// elementTypes returns what the polymorphic arguments say about anyelement.
func (f *Function) elementTypes(given []types.Type) (elements []types.Type) {
	for i, t := range given {
		switch {
		case f.arg(i).Is(anyArray) && t.Element != nil:
			elements = append(elements, *t.Element)
		case isPolymorphic(f.arg(i)):
			elements = append(elements, t)
		}
	}
	return elements
}

func (f *Function) elementType(args []Value) (types.Type, error) {
	given := make([]types.Type, len(args))
	for i, arg := range args {
		given[i] = arg.Type
	}

	element, err := CommonType(f.Name, f.elementTypes(given)...)
	if err != nil {
		return element, err
	}
	if element.Element != nil && f.Result.Is(anyArray) {
		return element, ErrDimensions
	}

	// The scale of a constant in quotes is not known yet.
	if types.Unknown.Is(f.elementTypes(given)...) {
		element = Loosened(element)
	}
	return element.Unmodified(), nil
}

// ErrDimensions refuses an array within an array.
var ErrDimensions = Unsupported("arrays with more than one dimension")

func instance(declared, element types.Type) types.Type {
	switch {
	case declared.Is(anyArray):
		return element.Array()
	case isPolymorphic(declared):
		return element
	case declared.Is(types.Record):
		declared.Fields = slices.Clone(declared.Fields)
		for i, field := range declared.Fields {
			declared.Fields[i].Type = instance(field.Type, element)
		}
	}
	return declared
}

func isOperator(name string) bool { return strings.ContainsAny(name, "+-*/<>=~!@#%^&|`?") }

const castHint = "You might need to add explicit type casts."

// functionNames has the names of the functions in PostgreSQL's manual, each between two line breaks.
//
//go:embed function_names.txt
var functionNames string

// errUndefined takes whether the table has the name with as many arguments.
func errUndefined(name string, args []Value, hasOverloads bool) error {
	switch {
	case !hasOverloads && (isOperator(name) || strings.Contains(functionNames, "\n"+name+"\n")):
		return Unsupported("the %s", describe(name, args))
	case isOperator(name):
		operation := strings.TrimPrefix(describe(name, args), "operator ")
		return sqlstate.New(sqlstate.UndefinedFunction, "operator does not exist: %s", operation).WithHint(castHint)
	case hasOverloads:
		return sqlstate.New(sqlstate.UndefinedFunction, "%s does not exist", describe(name, args)).WithHint(castHint)
	}
	return sqlstate.New(sqlstate.UndefinedFunction, "%s does not exist", describe(name, args)).
		WithHint("This port has PostgreSQL's functions. For DuckDB's, use korvet sql or the query API.")
}

func describe(name string, args []Value) string {
	switch {
	case !isOperator(name):
		return "function " + name + "(" + typeNames(args) + ")"
	case len(args) == 1:
		return "operator " + name + " " + typeNames(args)
	}
	return "operator " + typeNames(args[:1]) + " " + name + " " + typeNames(args[1:])
}
