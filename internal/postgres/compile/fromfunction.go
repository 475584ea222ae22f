package compile

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/korvet-io/korvet/internal/postgres/builtin"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

// rowSet is the result of a function in FROM.
type rowSet struct {
	builtin.Value        // Its SQL is a list of values of its type.
	function      string // names the table
	column        string // names a scalar result that the function has a name for, or is ""

	// read returns what an element of the list stands for. It is set by functionTable, which may also choose another list.
	read func(element string) builtin.Value
}

// functionTable compiles one or more functions in FROM. The rows of several stand side by side.
func (c *compiler) functionTable(p place, node *ast.RangeFunction) (*fromItem, error) {
	s := p.scope.seeing(p.before).in("functions in FROM")
	reads := s.level.reads
	var sets []rowSet
	for _, item := range node.Functions {
		parts := item.GetList().Items
		definitions := append(parts[1].GetList().GetItems(), node.Coldeflist...)
		more, err := c.rowSets(s, parts[0], definitions)
		if err != nil {
			return nil, c.at(err, locationOf(parts[0]))
		}
		sets = append(sets, more...)
	}
	for i := range sets {
		sets[i].SQL, sets[i].read = sets[i].Unnested()
	}

	isLateral := s.level.reads > reads
	arrival := &s.level.arrival
	arrival.hasLateralOrder = arrival.hasLateralOrder || isLateral
	host := p.hostOf(sets)
	if host == nil {
		return c.joinedSets(p, node, sets, isLateral || s.mayBeCorrelated())
	}

	alias := c.newAlias()
	index := len(host.expansions)
	arrival.keys = append(arrival.keys, func() string { return host.number(index) })
	e := expansion{name: alias, sets: sets, isNumbered: node.Ordinality || p.keepsEmpty, keepsEmpty: p.keepsEmpty}
	host.expansions = append(host.expansions, e)
	read := func(i int) string { return host.alias + "." + e.column(i) }
	table := functionSource(node, sets, read)
	for _, column := range table.columns {
		host.forms.note(column.value)
	}
	if p.keepsEmpty {
		table.mark = read(len(sets)) + " IS NOT NULL"
	}

	err := table.rename(node.Alias)
	return &fromItem{namespace: table.namespace(), sql: func() string { return oneRow(alias) }}, err
}

// joinedSets returns the item for sets that no other item hosts. If isCorrelated, DuckDB joins their elements in no order.
func (c *compiler) joinedSets(p place, node *ast.RangeFunction, sets []rowSet, isCorrelated bool) (*fromItem, error) {
	for i, set := range sets {
		sets[i].Value = p.scope.level.correlated(set.Value)
	}

	alias := c.newAlias()
	read := func(i int) string { return alias + "." + columnAlias(i) }
	isNumbered := node.Ordinality
	item, err := newItem(p, func() string { return c.unnest(sets, isNumbered) }, alias, functionSource(node, sets, read), node.Alias)
	if isCorrelated {
		item.position = func() string {
			isNumbered = true
			return read(len(sets))
		}
	}
	return item, err
}

// functionSource has the columns of some sets. read returns the SQL for the element of one, and after the last for the row's number.
func functionSource(node *ast.RangeFunction, sets []rowSet, read func(index int) string) *source {
	table := &source{name: sets[0].function}
	for i, set := range sets {
		value := set.read(read(i))
		for j, field := range set.Type.Fields {
			table.columns = append(table.columns, &column{field.Name, value.Field(j)})
		}
		if len(set.Type.Fields) > 0 {
			continue
		}

		name := set.function
		if len(sets) == 1 {
			name = cmp.Or(node.Alias.GetAliasname(), name)
			table.isScalar = !node.Ordinality
		}
		table.columns = append(table.columns, &column{cmp.Or(set.column, name), value})
	}
	if node.Ordinality {
		table.columns = append(table.columns, &column{"ordinality", builtin.Value{SQL: read(len(sets)), Type: types.Int8}})
	}
	return table
}

// unnest returns a table with a column for each set, and then one that counts the rows if isNumbered.
func (c *compiler) unnest(sets []rowSet, isNumbered bool) string {
	alias := c.newAlias()
	if len(sets) == 1 && !isNumbered {
		if sets[0].Rows != "" {
			return fmt.Sprintf("(SELECT * FROM %s AS %s(%s))", sets[0].Rows, alias, columnAlias(0))
		}
		return "(" + selectList([]string{"unnest(" + sets[0].SQL + ")"}) + ")"
	}

	var lists, names []string
	for i, set := range sets {
		lists = append(lists, set.SQL)
		names = append(names, alias+"."+columnAlias(i))
	}
	return fmt.Sprintf("(%s FROM (%s) AS %s)", selectList(sideBySide(names, isNumbered)), selectList(lists), alias)
}

// sideBySide returns the outputs for the elements of some lists, and then one that counts the rows if isNumbered.
func sideBySide(lists []string, isNumbered bool) (columns []string) {
	for _, list := range lists {
		columns = append(columns, "unnest("+list+")")
	}
	if isNumbered {
		columns = append(columns, elementNumbers(lists))
	}
	return columns
}

// elementNumbers returns an output that counts the rows of some lists, which stand side by side.
func elementNumbers(lists []string) string {
	return "unnest(generate_series(1, greatest(len(" + strings.Join(lists, "), len(") + "))))"
}

// rowSets returns one set, or one for each argument of unnest.
func (c *compiler) rowSets(s *scope, node *ast.Node, definitions []*ast.Node) (sets []rowSet, _ error) {
	call := node.GetFuncCall()
	if call == nil || !c.Has(builtinName(call.Funcname), builtin.Set) {
		if len(definitions) > 0 {
			set, err := c.recordSet(s, call, definitions)
			return []rowSet{set}, err
		}

		v, err := c.resolved(s, node)
		return []rowSet{{Value: builtin.Value{SQL: "[" + v.SQL + "]", Type: v.Type}, function: columnName(node)}}, err
	}
	if len(definitions) > 0 {
		return nil, syntaxError(`a column definition list is only allowed for functions returning "record"`)
	}

	name := builtinName(call.Funcname)
	args, err := c.expressions(s, call.Args)
	if err != nil {
		return nil, err
	}

	calls := [][]builtin.Value{args}
	if name == "unnest" && len(args) > 1 {
		calls = nil
		for _, arg := range args {
			calls = append(calls, []builtin.Value{arg})
		}
	}
	for _, args := range calls {
		f, err := c.Resolve(name, args)
		if err != nil {
			return nil, err
		}
		v, err := c.Emit(f, args, builtin.Clauses{})
		if err != nil {
			return nil, err
		}
		sets = append(sets, rowSet{Value: v, function: columnName(node), column: f.Column})
	}
	return sets, nil
}

// recordSet compiles jsonb_to_record and its kin, whose columns the query defines.
func (c *compiler) recordSet(s *scope, call *ast.FuncCall, definitions []*ast.Node) (rowSet, error) {
	name := builtinName(call.GetFuncname())
	typeName, shape, _ := strings.Cut(name, "_to_")
	documentType, isKnown := types.ByName(typeName)
	if !isKnown || !documentType.Is(types.JSON, types.JSONB) || (shape != "record" && shape != "recordset") || len(call.Args) != 1 {
		return rowSet{}, builtin.Unsupported("a column definition list for this function")
	}

	var fields []types.Field
	for _, definition := range definitions {
		t, err := typeOf(definition.GetColumnDef().TypeName)
		if err != nil {
			return rowSet{}, err
		}
		fields = append(fields, types.Field{Name: definition.GetColumnDef().Colname, Type: t})
	}

	document, err := c.expression(s, call.Args[0])
	if err != nil {
		return rowSet{}, err
	}
	document, err = c.Cast(document, documentType, builtin.Implicit)
	if err != nil {
		return rowSet{}, err
	}
	records, err := c.Records(document, shape == "recordset", fields)
	return rowSet{Value: records, function: name}, err
}
