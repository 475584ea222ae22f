// Package compile turns a query for PostgreSQL into one for DuckDB.
//
// It parses the text with PostgreSQL's grammar, resolves each name, and gives each expression PostgreSQL's type. The
// operators and functions come from the package builtin. Whatever is not known to give PostgreSQL's answer is refused.
//
// The SQL that it emits names every table and column itself, with aliases such as t1.c2, so neither a user's names nor
// DuckDB's rules for finding them can change its meaning.
package compile

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/sqlc-dev/oliphant"
	"github.com/sqlc-dev/oliphant/ast"
	"github.com/sqlc-dev/oliphant/parser"

	"github.com/korvet-io/korvet/internal/postgres/builtin"
	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
	"github.com/korvet-io/korvet/internal/query/engine"
)

// Catalog finds the relations of one statement.
type Catalog interface {
	// Relation takes the parts of a name, of which only the last is never "".
	Relation(database, schema, name string) (*Relation, error)
}

// Relation is a table, or a view if it has a View.
type Relation struct {
	Schema, Name string

	SQL     string // stands in FROM, before an alias
	Columns []RelationColumn
	// RowKey returns SQL that tells the rows apart and sorts them, given the table's alias. It may be nil.
	RowKey func(alias string) string

	View *View
}

// RelationColumn is a column of a table.
type RelationColumn struct {
	Name string
	// IsHidden marks a system column, which only a qualified name finds, and a star does not.
	IsHidden bool
	// Read returns the column's value, given the table's alias. It is NULL in a row that an outer join has added.
	Read func(alias string) (builtin.Value, error)
}

// Parameter is $1 or one of those after it.
type Parameter struct {
	Type types.Type // unknown until its first use decides
	// Text returns the value as the input function of a type takes it, or nil for NULL.
	Text func(types.Type) (*string, error)
}

// Query is a compiled query.
type Query struct {
	SQL        string // gives each column as its type's Cell takes it, or a spare one if there are none
	Columns    []types.Field
	Parameters []types.Type
}

// Statement is a parsed query.
type Statement struct {
	Text string
	Tree *ast.Node
}

// Parse reads one statement.
func Parse(text string) (Statement, error) {
	tree, err := oliphant.Parse(text)
	if wrong, ok := errors.AsType[*parser.Error](err); ok {
		return Statement{}, &sqlstate.Error{Code: sqlstate.SyntaxError, Message: wrong.Message, Position: wrong.Cursorpos}
	}
	if err != nil { // An escape in a constant can give any bytes.
		return Statement{}, sqlstate.New(sqlstate.CharacterNotInRepertoire, "cannot read the query: %v", err)
	}

	if len(tree.Stmts) != 1 {
		return Statement{}, sqlstate.New(sqlstate.SyntaxError, "the text must have one statement")
	}
	uncut, err := parseLongNames(text)
	return Statement{text, cmp.Or(uncut, tree.Stmts[0].Stmt)}, err
}

// Compile leaves the variables that the query's SQL reads in env.
func (s Statement) Compile(env *builtin.Env, catalog Catalog, parameters []Parameter) (*Query, error) {
	c := &compiler{Env: env, origin: origin{catalog: catalog, text: s.Text, parameters: parameters}}
	compiled, err := c.statement(s.Tree)
	if err != nil {
		return nil, err
	}
	if len(compiled.SQL) > engine.MaxTranslationBytes {
		return nil, builtin.ErrTooComplex
	}

	for _, p := range c.parameters {
		if p.Type.Is(types.Unknown) {
			p.Type = types.Text
		}
		compiled.Parameters = append(compiled.Parameters, p.Type)
	}
	return compiled, nil
}

// compiler has the state of one statement.
type compiler struct {
	*builtin.Env
	origin

	aliases   int // the number of those that have been given out
	depth     int
	viewBytes int // see spendOnView
}

// origin is the text that is being compiled: the statement's own, or that of a view.
type origin struct {
	catalog    Catalog
	text       string // "" within a view, whose positions mean nothing to the user
	parameters []Parameter
	views      []string // those that the text lies in, the outermost first
}

// maxDepth bounds the nesting of expressions and queries.
const maxDepth = 1000

// descend counts a level of nesting, until the caller has called ascend.
func (c *compiler) descend() error {
	c.depth++
	if c.depth > maxDepth {
		return builtin.ErrTooComplex
	}
	return nil
}

func (c *compiler) ascend() { c.depth-- }

func (c *compiler) newAlias() string {
	c.aliases++
	return fmt.Sprint("t", c.aliases)
}

// at makes an error point at a byte of the query, unless it already points at one.
func (c *compiler) at(err error, location int32) error {
	known, ok := errors.AsType[*sqlstate.Error](err)
	if !ok || known.Position > 0 || location < 0 || int(location) >= len(c.text) || !utf8.RuneStart(c.text[location]) {
		return err
	}
	return known.At(c.text, int(location))
}

var errReadOnly = sqlstate.New(sqlstate.ReadOnlyTransaction, "korvet's tables are read-only").WithHint("Write to a table's topic.")

func (c *compiler) statement(node *ast.Node) (*Query, error) {
	if explain := node.GetExplainStmt(); explain != nil {
		return c.explain(explain)
	}

	q, err := c.subquery(nil, node)
	if err != nil {
		return nil, err
	}

	alias := c.newAlias()
	compiled := &Query{}
	var outputs []string
	for i, column := range q.columns {
		output, err := c.Output(q.read(alias, i))
		if err != nil {
			return nil, err
		}
		outputs = append(outputs, output.SQL)
		compiled.Columns = append(compiled.Columns, types.Field{Name: column.name, Type: column.value.Type})
	}
	compiled.SQL = selectList(outputs) + " FROM " + q.as(alias)
	return compiled, nil
}

// explain shows DuckDB's plan.
func (c *compiler) explain(node *ast.ExplainStmt) (*Query, error) {
	prefix := "EXPLAIN "
	for _, option := range node.Options {
		if element := option.GetDefElem(); element.Defname != "analyze" || element.Arg != nil {
			return nil, c.at(builtin.Unsupported("options of EXPLAIN other than ANALYZE"), element.Location)
		}
		prefix = "EXPLAIN ANALYZE "
	}

	compiled, err := c.statement(node.Query)
	if err != nil {
		return nil, err
	}
	columns := []types.Field{{Name: "QUERY PLAN", Type: types.Text}}
	return &Query{SQL: prefix + compiled.SQL, Columns: columns}, nil
}

func columnAlias(index int) string { return fmt.Sprint("c", index+1) }

// selectList names its expressions by columnAlias. DuckDB needs one at least.
func selectList(expressions []string) string {
	named := []string{"true AS " + columnAlias(0)}
	if len(expressions) > 0 {
		named = make([]string, len(expressions))
	}
	for i, expression := range expressions {
		named[i] = expression + " AS " + columnAlias(i)
	}
	return "SELECT " + strings.Join(named, ", ")
}

func syntaxError(format string, args ...any) error {
	return sqlstate.New(sqlstate.SyntaxError, format, args...)
}
