package answers

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/postgres/builtin"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

// rowCount is the number of values in each column of a trial.
const rowCount = 4

// trial is an expression, and the query around it.
type trial struct {
	expression
	// shape is a query with @list for expressions, and @table for a table v that has their columns and the row's number n.
	shape string
	entry string // of the table of functions, or a cast, if the trial counts toward covering it
}

const (
	eachRow  = "SELECT @list FROM @table ORDER BY n"
	allRows  = "SELECT @list FROM @table"
	eachPair = "SELECT @list FROM @table GROUP BY n / 2 ORDER BY n / 2"
)

type expression struct {
	sql       string
	t         types.Type
	columns   []inputColumn
	parts     []expression // the operands that may fail
	mayFail   bool
	isRounded bool // Only 15 digits must be right.
}

type inputColumn struct {
	name  string
	cells [rowCount]string
}

// combine puts expressions into a layout of fmt.
func combine(t types.Type, layout string, parts ...expression) expression {
	e := expression{t: t, mayFail: true}
	var operands []any
	for _, part := range parts {
		operands = append(operands, part.sql)
		e.columns = append(e.columns, part.columns...)
		if part.mayFail {
			e.parts = append(e.parts, part)
		}
	}
	e.sql = fmt.Sprintf(layout, operands...)
	return e
}

// generator makes trials from the table of functions.
type generator struct {
	source
	scalars   []types.Type
	producers map[uint32][]*builtin.Function // the exact scalar functions, by their results
	columns   int                            // how many have been named

	hasTwins  bool
	onlyTable bool // No leaf is a constant.
	isLoose   bool // A leaf may have no type, or one that PostgreSQL must convert.
}

func newGenerator(s source) *generator {
	g := &generator{source: s, producers: map[uint32][]*builtin.Function{}}
	for _, t := range types.All() {
		if samples[poolOf(t.Name)] != nil && t.Name != "xid" { // That has only an equality.
			g.scalars = append(g.scalars, t)
		}
	}
	for _, f := range builtin.Functions() {
		hasOtherCollation := f.Name == "convert_from" // Its result has that of its name.
		if f.Kind == builtin.Scalar && !isRounded(f) && !isVolatile(f) && f.Result.Category != 'P' && !hasOtherCollation {
			g.producers[f.Result.OID] = append(g.producers[f.Result.OID], f)
		}
	}
	return g
}

func isNamed(f *builtin.Function, names string) bool {
	return slices.Contains(strings.Fields(names), f.Name)
}

func isVolatile(f *builtin.Function) bool {
	return isNamed(f, "random gen_random_uuid now clock_timestamp statement_timestamp transaction_timestamp")
}

const roundedNumerics = "/ sqrt exp ln log log10 ^ power pow"

func isRounded(f *builtin.Function) bool {
	switch {
	case f.Kind != builtin.Scalar:
		isExact := isNamed(f, "min max") || (f.Name == "sum" && f.Result.Is(types.Numeric))
		return f.Result.Is(types.Float4, types.Float8, types.Numeric) && !isExact
	case f.Result.Is(types.Numeric):
		return isNamed(f, roundedNumerics)
	}
	return isNamed(f, "cbrt ||/ log log10 sinh cosh tanh asinh acosh atanh cot")
}

func typeSQL(t types.Type) string {
	if t.Element != nil {
		return typeSQL(*t.Element) + "[]"
	}
	return `"` + t.Name + `"`
}

func quote(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }

// untyped returns a constant as users write it.
func untyped(text string, prefersNumber bool) string {
	if prefersNumber && !strings.ContainsAny(text, "NI") {
		return "(" + text + ")"
	}
	return quote(text)
}

// leaf returns a constant or a column.
func (g *generator) leaf(t types.Type, h hint) expression {
	other := pick(g.source, g.scalars)
	isConvertible := other.Category == t.Category && !other.Is(types.Name, types.OID) && !t.Is(types.OID)
	if g.isLoose && h.text == nil && isConvertible {
		t = other
	}

	name := typeSQL(t)
	if h.text == nil {
		h.text = func() string { return g.value(t.Name, g.hasTwins) }
		if t.Is(types.Numeric) && g.onceIn(3) {
			name = g.oneOf("numeric(14,2)|numeric(38,0)|numeric(30,6)")
		}
	}
	cell := func() string {
		if g.onceIn(14) {
			return "NULL::" + name
		}
		return quote(h.text()) + "::" + name
	}

	if g.isLoose && g.onceIn(2) {
		return expression{sql: untyped(h.text(), t.Category == 'N' && !g.onceIn(4)), t: t}
	}
	if (h.isConstant && !g.onceIn(30)) || (!g.onlyTable && g.onceIn(3)) {
		return expression{sql: cell(), t: t, mayFail: name != typeSQL(t)}
	}
	g.columns++
	column := inputColumn{name: fmt.Sprint("column", g.columns)}
	for i := range column.cells {
		column.cells[i] = cell()
	}
	return expression{sql: column.name, t: t, columns: []inputColumn{column}}
}

// operand returns an exact expression of a type, with calls nested up to a depth.
func (g *generator) operand(t types.Type, depth int) expression {
	if depth == 0 || g.onceIn(3) {
		return g.leaf(t, hint{})
	}

	same := func() expression { return g.operand(t, depth-1) }
	switch producers := g.producers[t.OID]; {
	case g.onceIn(6) && !t.Is(types.JSON) && !t.Is(types.JSON.Array()):
		return combine(t, g.oneOf("coalesce(%s, %s)|nullif(%s, %s)::"+typeSQL(t)), same(), same())
	case g.onceIn(8):
		return combine(t, "CASE WHEN %s THEN %s ELSE %s END", g.operand(types.Bool, depth-1), same(), same())
	case t.Is(types.Bool) && g.onceIn(2):
		return g.condition(depth - 1)
	case t.Element != nil && g.onceIn(2):
		return combine(t, "ARRAY[%s, %s]", g.operand(*t.Element, depth-1), g.operand(*t.Element, depth-1))
	case producers != nil && !g.onceIn(5):
		return g.call(pick(g.source, producers), depth-1)
	}

	if from := pick(g.source, g.scalars); builtin.CanCast(from, t, builtin.Assignment) && !t.Is(types.Name) {
		return g.cast(from, t, depth-1)
	}
	return g.leaf(t, hint{})
}

// comparable returns a type that has an order.
func (g *generator) comparable() types.Type {
	t := pick(g.source, g.scalars)
	if t.Is(types.JSON) {
		return types.Numeric
	}
	return t
}

func (g *generator) condition(depth int) expression {
	t := g.comparable()
	a, b, c := g.operand(t, depth), g.operand(t, depth), g.operand(t, depth)
	switch g.IntN(5) {
	case 0:
		return combine(types.Bool, g.oneOf("(%s IN (%s, %s))|(%s NOT IN (%s, %s))|(%s BETWEEN %s AND %s)|(greatest(%s, %s) = %s)"), a, b, c)
	case 1:
		return combine(types.Bool, g.oneOf("(%s = ANY (%s))|(%s <> ALL (%s))|(%s < ANY (%s))"), a, g.operand(t.Array(), depth))
	case 2:
		return combine(types.Bool, g.oneOf("(%s IS DISTINCT FROM %s)|(%s IS NULL OR %s IS NOT NULL)"), a, b)
	}

	return combine(types.Bool, "(%s "+g.oneOf("=|<>|<|>=")+" %s)", a, g.operand(g.relative(t), depth))
}

// relative returns a type that PostgreSQL converts to another by itself, which may be the same.
func (g *generator) relative(t types.Type) types.Type {
	return pick(g.source, slices.DeleteFunc(slices.Clone(g.scalars), func(other types.Type) bool {
		isNear := other.Category == t.Category && builtin.CanCast(other, t, builtin.Implicit) && !t.Is(types.OID) && !other.Is(types.Name)
		return !isNear && !other.Is(t)
	}))
}

func (g *generator) cast(from, to types.Type, depth int) expression {
	target := typeSQL(to)
	modifiers := map[string]string{
		"numeric": "numeric(10,2)|numeric(5,0)|numeric(38,10)|numeric(3,3)", "varchar": "varchar(3)", "bpchar": "char(4)|char",
		"time": "time(0)|time(1)", "timestamp": "timestamp(0)|timestamp(3)", "timestamptz": "timestamptz(0)|timestamptz(1)",
		"interval": "interval(0)|interval(2)|interval day|interval year|interval hour to minute",
	}[to.Name]
	if modifiers != "" && (from.Is(to) || g.onceIn(4)) {
		target = g.oneOf(modifiers)
	}

	if from.Is(types.JSONB) && (to.Is(types.Bool) || to.Category == 'N') && g.onceIn(2) {
		scalars := hint{text: func() string { return g.oneOf("true|false") }}
		if to.Category == 'N' {
			scalars.text = func() string { return g.oneOf("0|-7|1.5|2.5|-0.50|1e3|32767") }
		}
		return combine(to, "CAST(%s AS "+target+")", g.leaf(from, scalars))
	}
	if from.Category != 'S' || to.Category == 'S' {
		return combine(to, "CAST(%s AS "+target+")", g.operand(from, depth))
	}
	if g.onceIn(3) {
		return combine(to, "CAST(%s AS "+target+")", expression{sql: quote(g.input(to.Name))})
	}
	return combine(to, "CAST(%s AS "+target+")", g.leaf(from, hint{text: func() string { return g.input(to.Name) }}))
}

// arguments returns those of a call, and the type of its result.
func (g *generator) arguments(f *builtin.Function, depth int) (args []expression, result types.Type) {
	element := g.comparable()
	concrete := func(t types.Type) types.Type {
		switch t.Name {
		case "anyelement", "anynonarray":
			return element
		case "anyarray":
			return element.Array()
		case "any":
			return pick(g.source, []types.Type{types.Text, pick(g.source, g.scalars), g.comparable().Array()})
		}
		return t
	}

	declared := f.Args
	for f.IsVariadic && g.onceIn(2) {
		declared = append(slices.Clone(declared), f.Args[len(f.Args)-1])
	}
	text, template := g.scannedTime()
	for i, t := range declared {
		t = concrete(t)
		h := g.hintFor(f, min(i, len(f.Args)-1), t)
		switch {
		case t.Is(types.Record):
			args = append(args, combine(t, "ROW(%s, %s)", g.operand(element, depth), g.operand(types.Int4, depth)))
		case isNamed(f, "to_date to_timestamp") && len(declared) == 2:
			args = append(args, g.leaf(t, hint{func() string { return []string{text, template}[i] }, i == 1}))
		case h.text != nil:
			args = append(args, g.leaf(t, h))
		default:
			args = append(args, g.operand(t, depth))
		}
	}
	return args, concrete(f.Result)
}

func places(count int) string { return strings.TrimSuffix(strings.Repeat("%s, ", count), ", ") }

func (g *generator) call(f *builtin.Function, depth int) expression {
	args, result := g.arguments(f, depth)
	layout := `"` + f.Name + `"(` + places(len(args)) + ")"
	if operator := strings.ReplaceAll(f.Name, "%", "%%"); !strings.ContainsAny(f.Name, "abcdefghijklmnopqrstuvwxyz") {
		layout = "(" + strings.Repeat("%s ", len(args)-1) + operator + " %s)"
	}

	e := combine(result, layout, args...)
	e.isRounded = isRounded(f)
	return e
}

// trialOf returns a trial of an entry of the table.
func (g *generator) trialOf(f *builtin.Function, depth int) trial {
	g.hasTwins = f.Kind == builtin.Scalar || f.Kind == builtin.Set
	g.onlyTable = !g.hasTwins
	tr := trial{shape: eachRow, entry: f.Signature}

	switch {
	case f.Kind == builtin.Scalar && !isVolatile(f) && g.onceIn(5):
		g.isLoose = true
		tr.expression = g.call(f, 0)
		g.isLoose = false
		tr.isRounded = tr.isRounded || isNamed(f, roundedNumerics)
		tr.entry = f.Name // It may be any function of this name.
	case isVolatile(f):
		tr.expression = combine(types.Bool, "%s IS NOT NULL", g.call(f, 0))
	case f.Kind == builtin.Scalar:
		tr.expression = g.disguisedCall(f, depth)
	case f.Kind == builtin.Set:
		tr.expression = g.call(f, 0)
		tr.shape = "SELECT s.*, n FROM @table, @list WITH ORDINALITY AS s ORDER BY n, ordinality"
	case f.Kind == builtin.Ordered:
		args, result := g.arguments(f, 0)
		tr.expression = combine(result, f.Name+"("+places(len(args)-1)+") WITHIN GROUP (ORDER BY %s"+g.oneOf("|| DESC")+")", args...)
		tr.isRounded = isRounded(f)
		tr.shape = pick(g.source, []string{allRows, eachPair})
	case f.Kind == builtin.Window:
		tr.expression = g.call(f, 0)
		tr.sql += " OVER (" + g.oneOf("ORDER BY n|ORDER BY n DESC|PARTITION BY n % 2 ORDER BY n") + ")"
	default:
		tr.expression, tr.shape = g.aggregate(f)
	}
	return tr
}

// disguisedCall sometimes reads its columns from an outer query, or through subqueries and windows.
func (g *generator) disguisedCall(f *builtin.Function, depth int) expression {
	if !g.onceIn(8) {
		return g.call(f, depth)
	}

	g.hasTwins = false // DuckDB runs a subquery once for equal values of the outer query.
	e := g.call(f, depth)
	if g.onceIn(2) {
		e.sql = "(SELECT " + e.sql + ")"
		return e
	}
	e.sql = columnName.ReplaceAllString(e.sql, g.oneOf("(SELECT $0)|first_value($0) OVER (PARTITION BY n)"))
	return e
}

var columnName = regexp.MustCompile(`\bcolumn\d+\b`)

func (g *generator) aggregate(f *builtin.Function) (e expression, shape string) {
	e = g.call(f, 0)
	if len(f.Args) == 0 {
		e.sql = f.Name + "(*)"
	}

	filter := g.oneOf("|||| FILTER (WHERE n <> 1)| FILTER (WHERE n > 9)")
	if g.onceIn(4) {
		e.sql += filter + " OVER (ORDER BY n" + g.oneOf("| ROWS 1 PRECEDING| ROWS BETWEEN 1 FOLLOWING AND 2 FOLLOWING") + ")"
		return e, eachRow
	}

	switch {
	case strings.HasSuffix(f.Name, "_agg"):
		e.sql = strings.TrimSuffix(e.sql, ")") + " ORDER BY n" + g.oneOf("| DESC") + ")"
	case len(f.Args) == 1 && g.onceIn(4):
		e.sql = strings.Replace(e.sql, "(", "(DISTINCT ", 1)
	}
	e.sql += filter
	return e, pick(g.source, []string{allRows, eachPair})
}

// targets returns a maker of trials for each entry of the table and each cast, by its name.
func (g *generator) targets() map[string]func(depth int) trial {
	makers := map[string]func(int) trial{}
	for _, f := range builtin.Functions() {
		if f.Name != "pg_get_keywords" { // It lists only the words that need quotes, which is what tools ask for.
			makers[f.Signature] = func(depth int) trial { return g.trialOf(f, depth) }
		}
	}

	addCast := func(from, to types.Type) {
		name := from.Name + "::" + to.Name
		makers[name] = func(depth int) trial {
			g.hasTwins, g.onlyTable = true, false
			return trial{g.cast(from, to, depth), eachRow, name}
		}
	}
	for _, from := range g.scalars {
		addCast(from.Array(), types.Text)
		addCast(types.Text, from.Array())
		for _, to := range g.scalars {
			// The other texts are converted as text is.
			isRare := from.Category != to.Category && (from.Is(types.Varchar, types.BPChar, types.Name) || to.Is(types.BPChar, types.Name))
			if builtin.CanCast(from, to, builtin.Explicit) && !isRare {
				addCast(from, to)
			}
		}
	}
	return makers
}

// queries have @list for a value of any type with an order, @other for another of a related type, and @if for a condition.
// They return such a value only where PostgreSQL cannot choose among equal ones.
var queries = []string{
	"SELECT n, @list FROM @table WHERE @if ORDER BY n",
	"SELECT n FROM @table ORDER BY @list, n",
	"SELECT n FROM @table ORDER BY @list DESC, @other NULLS FIRST, n LIMIT 3",
	"SELECT min(n), count(*) FROM @table GROUP BY @list ORDER BY 1",
	"SELECT count(DISTINCT @list), count(*) FILTER (WHERE @if) FROM @table",
	"SELECT count(*) FROM (SELECT DISTINCT @list AS x FROM @table) AS d",
	"SELECT n FROM (SELECT DISTINCT ON (x) n FROM (SELECT n, @list AS x FROM @table) AS a ORDER BY x, n DESC) AS d ORDER BY n",
	"SELECT n, rank() OVER (ORDER BY @list), count(*) OVER (PARTITION BY @other) FROM @table ORDER BY n",
	"WITH w AS (SELECT n, @list AS x, @other AS y FROM @table) SELECT a.n, b.n FROM w a JOIN w b ON a.x = b.y ORDER BY 1, 2",
	"WITH w AS (SELECT n, @list AS x, @other AS y FROM @table) SELECT a.n, b.y FROM w a LEFT JOIN w b ON a.x < b.y ORDER BY 1, b.n",
	"SELECT a.n, b.n FROM (SELECT n, @list AS x FROM @table) a FULL JOIN (SELECT n, @other AS x FROM @table) b USING (x) ORDER BY 1, 2",
	"SELECT n, @list IN (SELECT @other FROM @table), @list > ALL (SELECT @other FROM @table WHERE n > 1) FROM @table ORDER BY n",
	"WITH w AS (SELECT n, @list AS x, @other AS y FROM @table) SELECT n, (SELECT count(*) FROM w b WHERE b.y <= a.x) FROM w a ORDER BY n",
	"WITH w AS (SELECT n, @list AS x, @other AS y FROM @table) SELECT n FROM w a WHERE NOT EXISTS (SELECT FROM w WHERE y = a.x) ORDER BY n",
	"SELECT count(*) FROM (SELECT @list AS x FROM @table UNION SELECT @other FROM @table) AS u",
	"SELECT count(*) FROM (SELECT @list AS x FROM @table INTERSECT SELECT @other FROM @table) AS u",
	"SELECT count(*) FROM (SELECT @list AS x FROM @table EXCEPT ALL SELECT @other FROM @table) AS u",
	"SELECT n, @list AS x FROM @table UNION ALL SELECT n + 10, @other FROM @table ORDER BY n",
	"SELECT CASE @list WHEN @other THEN 'same' ELSE 'other' END, CASE WHEN @if THEN @list END FROM @table ORDER BY n",
	"SELECT (array_agg(@list ORDER BY n))[2:3], (array_agg(@other ORDER BY n DESC))[1] FROM @table HAVING bool_or(@if)",
}

func (g *generator) query() trial {
	g.hasTwins, g.onlyTable = true, true
	t := g.comparable()
	value := g.operand(t, g.IntN(2))
	other := g.operand(g.relative(t), g.IntN(2))
	condition := g.condition(0)

	e := combine(t, "%[1]s", value, other, condition)
	return trial{expression: e, shape: strings.NewReplacer("@other", other.sql, "@if", condition.sql).Replace(pick(g.source, queries))}
}

// formula returns arithmetic on ordinary numbers of mixed types, as reports have it. It goes on computing with quotients.
func (g *generator) formula(depth int) expression {
	if depth == 0 {
		t := pick(g.source, []types.Type{types.Int4, types.Int8, types.Numeric, types.Numeric})
		leaf := g.leaf(t, hint{text: func() string { return pick(g.source, samples[t.Name][1:8]) }})
		return combine(t, g.oneOf("%s|%s|%s::numeric(10,2)|%s * 100.0"), leaf)
	}

	e := combine(types.Numeric, "(%s "+g.oneOf("+|-|*|/|/")+" %s)", g.formula(depth-1), g.formula(g.IntN(depth)))
	e = combine(types.Numeric, g.oneOf("%s|%s|%s|round(%s, 2)|%s::numeric(20,4)|%s::int8|abs(%s)|coalesce(%s, 0)|nullif(%s, 0)"), e)
	e.isRounded = true
	return e
}
