package compile

import (
	"errors"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/postgres/builtin"
	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/query/engine"
	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// View is a named query for PostgreSQL. It is compiled at each place that names it, like a subquery that sees nothing of the
// query around it.
type View struct {
	Name, Query string
	ColumnNames []string // replace the names of the first columns
	Catalog     Catalog  // finds the relations in Query
}

// Views that each name the next one twice stand for exponentially much text. These bound the sum over all uses of views.
const (
	minViewBytes   = 1 << 10 // count for each use
	smallViewBytes = 32 << 10
	maxViewBytes   = 4 << 20
)

var errTooManyViews = sqlstate.New(sqlstate.StatementTooComplex, "the query uses its views too many times").
	WithHint("Materialize some of them.")

// Translate returns the view as a query for DuckDB's own users. Its columns have the view's names, and the types that
// builtin.Env.Export gives them. An error's position is in the view's Query.
func (v *View) Translate(env *builtin.Env) (string, error) {
	c := &compiler{Env: env, origin: origin{catalog: v.Catalog, text: v.Query, views: []string{v.Name}}}
	q, err := c.viewQuery(v)
	if err != nil {
		return "", err
	}
	if err := checkColumnNames(q.columns); err != nil {
		return "", err
	}

	alias := c.newAlias()
	outputs := make([]string, len(q.columns))
	for i, column := range q.columns {
		output, err := c.Export(q.read(alias, i), column.name)
		if err != nil {
			return "", err
		}
		outputs[i] = output + " AS " + sqltext.Identifier(column.name)
	}
	return "SELECT " + strings.Join(outputs, ", ") + " FROM " + q.as(alias), nil
}

// checkColumnNames also refuses names that differ only in case, which DuckDB and Iceberg's readers cannot tell apart.
func checkColumnNames(columns []column) error {
	if len(columns) == 0 {
		return builtin.Unsupported("a view without columns")
	}

	isTaken := map[string]bool{}
	for _, column := range columns {
		name := strings.ToLower(column.name)
		if isTaken[name] {
			return sqlstate.New(sqlstate.DuplicateColumn, "column %q specified more than once", column.name).
				WithHint("Give each of the view's columns a name that differs in more than case, with AS.")
		}
		isTaken[name] = true
	}
	return nil
}

// view compiles a view that the query names.
func (c *compiler) view(v *View) (*query, error) {
	if start := slices.Index(c.views, v.Name); start >= 0 {
		return nil, sqlstate.New(sqlstate.InvalidObjectDefinition, "a view cannot use itself: %s uses %s",
			strings.Join(c.views[start:], " uses "), v.Name)
	}
	if err := c.spendOnView(v); err != nil {
		return nil, err
	}

	outer := c.origin
	defer func() { c.origin = outer }()
	c.origin = origin{catalog: v.Catalog, views: append(outer.views, v.Name)}

	q, err := c.viewQuery(v)
	if err != nil {
		return nil, inView(v.Name, err)
	}
	return q, c.Spend(q.sql)
}

func (c *compiler) spendOnView(v *View) error {
	c.viewBytes += max(len(v.Query), minViewBytes)
	switch {
	case c.viewBytes > maxViewBytes:
		return errTooManyViews
	case c.viewBytes > smallViewBytes && c.AwaitRoom != nil:
		return c.AwaitRoom()
	}
	return nil
}

func (c *compiler) viewQuery(v *View) (*query, error) {
	parsed, err := Parse(v.Query)
	if err != nil {
		return nil, err
	}
	if parsed.Tree.GetSelectStmt() == nil {
		return nil, c.at(syntaxError("a view's query must be a SELECT or VALUES"), 0)
	}

	q, err := c.subquery(nil, parsed.Tree)
	if err != nil {
		return nil, err
	}
	if len(v.ColumnNames) > len(q.columns) {
		return nil, syntaxError("CREATE VIEW specifies more column names than columns")
	}
	for i, name := range v.ColumnNames {
		q.columns[i].name = name
	}
	return q, nil
}

// inView returns an error that names the innermost view which it comes from.
func inView(name string, err error) error {
	if failed, ok := errors.AsType[*engine.Error](err); ok { // It keeps its cause, by which the query may be tried again.
		return failed.Within(name)
	}

	named := *sqlstate.From(err)
	named.Position = 0
	if !named.NamesView {
		named.Message += " (in the view " + name + ")"
		named.NamesView = true
	}
	return &named
}
