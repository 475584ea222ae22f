package compile

import (
	"cmp"
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/korvet-io/korvet/internal/postgres/builtin"
	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

func (c *compiler) call(s *scope, node *ast.FuncCall) (builtin.Value, error) {
	name := builtinName(node.Funcname)
	switch {
	case node.FuncVariadic:
		return c.variadicCall(s, name, node)
	case node.Over != nil:
		return c.windowCall(s, name, node)
	case node.AggWithinGroup || c.Has(name, builtin.Aggregate):
		owner := s.ownerOf(&ast.Node{Node: &ast.Node_FuncCall{FuncCall: node}})
		v, err := c.aggregateCall(owner, name, node)
		return s.imported(owner, v), err
	}

	nodes, err := positional(name, node.Args)
	if err != nil {
		return builtin.Value{}, err
	}
	var innerSets []builtin.Value
	inner := *s
	if c.Has(name, builtin.Set) {
		inner.clause.innerSets = &innerSets
	}
	args, err := c.expressions(&inner, nodes)
	if err != nil {
		return builtin.Value{}, err
	}

	f, err := c.Resolve(name, args)
	if t, isType := types.ByName(name); err != nil && isType && len(args) == 1 { // such as date(created_at)
		return c.Cast(args[0], t, builtin.Explicit)
	}
	switch {
	case err != nil:
		return builtin.Value{}, err
	case f.Kind == builtin.Window:
		return builtin.Value{}, wrongCall("window function %s requires an OVER clause", name)
	case f.Kind == builtin.Ordered:
		return builtin.Value{}, wrongCall("WITHIN GROUP is required for ordered-set aggregate %s", name)
	case node.AggStar || node.AggDistinct || node.AggOrder != nil || node.AggFilter != nil:
		return builtin.Value{}, wrongCall("%s is not an aggregate function", name)
	case len(innerSets) > 1:
		return builtin.Value{}, errNestedSets
	}

	v, err := c.Emit(f, args, builtin.Clauses{})
	if err != nil || f.Kind != builtin.Set {
		return v, err
	}

	// The function is called for each element of the inner set.
	if innerSets != nil {
		s.level.hasNestedSets = true
		v = builtin.Value{SQL: "flatten(" + builtin.Each(innerSets[0].SQL, func(string) string { return v.SQL }) + ")", Type: v.Type}
	}
	return c.setCall(s, v)
}

// variadicCall compiles a call whose last arguments are the elements of an array, by a function that takes the array.
func (c *compiler) variadicCall(s *scope, name string, node *ast.FuncCall) (builtin.Value, error) {
	args, err := c.expressions(s, node.Args)
	if err != nil {
		return builtin.Value{}, err
	}

	documentType, function, _ := strings.Cut(name, "_")
	isPlain := node.Over == nil && node.AggOrder == nil && node.AggFilter == nil
	readsPath := len(args) == 2 && args[0].Type.Is(types.JSON, types.JSONB) && args[0].Type.Name == documentType
	switch {
	case !isPlain:
	case name == "concat" && len(args) == 1:
		nothing, _ := c.Literal("", types.Text) // Any text is valid.
		return c.Call("array_to_string", args[0], nothing)
	case name == "concat_ws" && len(args) == 2:
		return c.Call("array_to_string", args[1], args[0])
	case readsPath && function == "extract_path":
		return c.Call("#>", args...)
	case readsPath && function == "extract_path_text":
		return c.Call("#>>", args...)
	}
	return builtin.Value{}, builtin.Unsupported("VARIADIC in this call of %s", name)
}

// errNestedSets refuses sets that PostgreSQL would advance side by side with an inner one.
var errNestedSets = builtin.Unsupported("other set-returning functions beside one that is the argument of another").
	WithHint("Move the inner one to FROM.")

func wrongCall(format string, args ...any) error {
	return sqlstate.New(sqlstate.WrongObjectType, format, args...)
}

// positional puts the arguments of make_interval in their order. It is the one function that is called with names.
func positional(function string, args []*ast.Node) ([]*ast.Node, error) {
	if function != "make_interval" {
		return args, nil
	}

	parameters := []string{"years", "months", "weeks", "days", "hours", "mins", "secs"}
	zero := &ast.Node{Node: &ast.Node_AConst{AConst: &ast.A_Const{Val: &ast.A_Const_Ival{Ival: &ast.Integer{}}, Location: -1}}}
	ordered := slices.Repeat([]*ast.Node{zero}, max(len(parameters), len(args)))
	for i, arg := range args {
		if named := arg.GetNamedArgExpr(); named != nil {
			i = slices.Index(parameters, named.Name)
			arg = named.Arg
		}
		if i < 0 || ordered[i] != zero {
			return nil, sqlstate.New(sqlstate.UndefinedFunction, "make_interval takes each of these arguments once: %v", parameters)
		}
		ordered[i] = arg
	}
	return ordered, nil
}

// setCall returns a set's elements. As in PostgreSQL, several sets in a select list advance side by side.
func (c *compiler) setCall(s *scope, set builtin.Value) (builtin.Value, error) {
	switch {
	case !s.clause.allowsSets:
		return set, sqlstate.New(sqlstate.FeatureNotSupported, "set-returning functions are not allowed in %s", s.clause.name)
	case s.clause.innerSets != nil:
		*s.clause.innerSets = append(*s.clause.innerSets, set)
		return builtin.Value{SQL: builtin.ElementOf(set.SQL), Type: set.Type}, nil
	case s.clause.name == "GROUP BY":
		return c.groupedSet(s, set)
	}

	s.level.sets = append(s.level.sets, set.SQL)
	return builtin.Value{SQL: "unnest(" + set.SQL + ")", Type: set.Type}, nil
}

func (c *compiler) aggregateCall(s *scope, name string, node *ast.FuncCall) (builtin.Value, error) {
	own, outer := s.reads()
	v, err := c.aggregate(s.in("the arguments of an aggregate"), name, node, builtin.Clauses{Position: s.level.position})
	ownAfter, outerAfter := s.reads()
	switch {
	case err != nil:
		return v, err
	case ownAfter == own && outerAfter > outer: // PostgreSQL would give it to the outer query.
		return v, builtin.Unsupported("an aggregate of a subquery that reads only the columns of an outer query")
	case s.grouping == nil && s.clause.allowsWindows: // Only a subquery of the select list has it.
		return v, builtin.Unsupported("an aggregate in a subquery as the only one of the outer query")
	case s.grouping == nil:
		return v, sqlstate.New(sqlstate.GroupingError, "aggregate functions are not allowed in %s", s.clause.name)
	}
	return s.grouping.compute(v), nil
}

// ownerOf returns the scope of the SELECT that computes an aggregate: the innermost whose columns the call reads.
// It leaves a call with a subquery where it stands.
func (s *scope) ownerOf(call *ast.Node) *scope {
	owners := map[*scope]bool{}
	Walk(call, func(node *ast.Node) bool {
		if reference := node.GetColumnRef(); reference != nil {
			_, owner, _ := s.find(names(reference.Fields))
			owners[cmp.Or(owner, s)] = true
		}
		owners[s] = owners[s] || node.GetSubLink() != nil
		return !owners[s]
	})

	for owner := s; owner != nil; owner = owner.parent {
		if owners[owner] {
			return owner
		}
	}
	return s
}

// reads counts the references so far to the columns of the scope's SELECT, and to those of the surrounding ones.
func (s *scope) reads() (own, outer int) {
	for parent := s.parent; parent != nil; parent = parent.parent {
		outer += parent.level.reads
	}
	return s.level.reads, outer
}

// aggregate compiles the call of an aggregate or a window function, whose arguments have the scope s.
func (c *compiler) aggregate(s *scope, name string, node *ast.FuncCall, clauses builtin.Clauses) (builtin.Value, error) {
	args, err := c.expressions(s, node.Args)
	if err != nil {
		return builtin.Value{}, err
	}
	if node.AggFilter != nil {
		clauses.Filter, err = c.boolean(s, node.AggFilter)
		if err != nil {
			return builtin.Value{}, err
		}
	}

	// DuckDB computes the arguments before it applies FILTER.
	guard := func(v builtin.Value) builtin.Value {
		if clauses.Filter == "" || !builtin.MayRaise(v.SQL) || builtin.IsVolatile(clauses.Filter) {
			return v
		}
		return builtin.Value{SQL: "(CASE WHEN " + clauses.Filter + " THEN " + v.SQL + " END)", Type: v.Type}
	}
	for i := range args {
		if !node.AggWithinGroup && args[i].Constant == nil {
			args[i] = guard(args[i])
		}
	}

	order, sorted, err := c.sortKeys(s, node.AggOrder, guard)
	if err != nil {
		return builtin.Value{}, err
	}
	clauses.OrderBy = order
	clauses.IsDistinct = node.AggDistinct
	if node.AggWithinGroup {
		args = append(args, sorted...)
	}
	for i, item := range node.AggOrder {
		isArgument := func(arg *ast.Node) bool { return s.same(arg, item.GetSortBy().Node) }
		if node.AggDistinct && !slices.ContainsFunc(node.Args, isArgument) {
			return builtin.Value{}, sqlstate.New(sqlstate.InvalidColumnReference,
				"in an aggregate with DISTINCT, ORDER BY expressions must appear in argument list")
		}
		if i == 0 {
			clauses.Direction, _ = directionOf(item.GetSortBy()) // sortKeys has checked it.
		}
	}

	if node.AggWithinGroup && c.Has(name, builtin.Window) {
		return builtin.Value{}, builtin.Unsupported("%s with WITHIN GROUP", name)
	}
	f, err := c.Resolve(name, args)
	if err != nil {
		return builtin.Value{}, err
	}
	if err := checkAggregate(f, node); err != nil {
		return builtin.Value{}, err
	}
	return c.Emit(f, args, clauses)
}

func checkAggregate(f *builtin.Function, node *ast.FuncCall) error {
	isWindow := node.Over != nil
	switch {
	case f.Kind == builtin.Scalar || f.Kind == builtin.Set:
		return wrongCall("%s is not a window function nor an aggregate function", f.Name)
	case node.AggWithinGroup != (f.Kind == builtin.Ordered):
		return wrongCall("WITHIN GROUP is for ordered-set aggregates, and required for them")
	case f.Kind == builtin.Aggregate && len(f.Args) == 0 && !node.AggStar:
		return wrongCall("%s(*) must be used to call a parameterless aggregate function", f.Name)
	case isWindow && (node.AggDistinct || node.AggOrder != nil || (node.AggFilter != nil && f.Kind == builtin.Window)):
		return sqlstate.New(sqlstate.FeatureNotSupported, "DISTINCT, ORDER BY and this FILTER are not implemented for window functions")
	}
	return nil
}
