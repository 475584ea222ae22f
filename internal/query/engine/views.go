package engine

import (
	"fmt"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/query/result"
	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// Views are the definitions of the views that a query uses. The engine puts them into a WITH clause around the query, so
// they pass every guard as a part of its text, and read their tables with its caller's rights. DuckDB binds each
// definition in its own scope, where none of the query's names are visible.
type Views struct {
	Definitions []Definition // each after those that it uses
	// Tables are those that the definitions were written for, like Translation.Tables.
	Tables   []*Table
	Warnings []string // for the result
	// Listed has all of the caller's views, if the query may read DuckDB's lists of tables.
	Listed []ListedView
}

// ListedView is a view as information_schema shows it.
type ListedView struct {
	Name    string
	Columns []result.Column
}

// Definition gives a query a name.
type Definition struct {
	Name    string
	Columns []string // replace the names of the first columns
	SQL     string
	// HidesTable marks a definition that reads the live table of the same name, which is then found only with its schema.
	HidesTable bool
}

// Around returns a query with the WITH clause of the views.
func (e *Engine) Around(views Views, query string) string {
	return sqltext.Apply(query, views.edits(query, 0, &e.settings)).Text
}

// edits returns the changes that put the clause around a query, which begins at a byte of a text.
func (v Views) edits(text string, start int, s *Settings) []sqltext.Edit {
	if len(v.Definitions) == 0 {
		return nil
	}

	before := sqltext.Edit{Start: start, End: start, Replacement: strings.Join(v.clauses(s), "") + " FROM ("}
	after := sqltext.Edit{Start: sqltext.Read(text).End(), End: len(text), Replacement: ")"}
	return append(v.unqualify(text, s), before, after)
}

// clauses returns the WITH clause, with a part for each definition.
func (v Views) clauses(s *Settings) (parts []string) {
	before := "WITH "
	for _, d := range v.Definitions {
		parts = append(parts, before+d.clause(sqltext.Apply(d.SQL, v.unqualify(d.SQL, s)).Text))
		before = ", "
	}
	return parts
}

// nameAt returns the view whose definition has a byte of the SQL that DuckDB has got, or "" if that is in the query itself.
func (v Views) nameAt(offset int, s *Settings) string {
	for i, part := range v.clauses(s) {
		offset -= len(part)
		if offset < 0 {
			return v.Definitions[i].Name
		}
	}
	return ""
}

// clause lets DuckDB plan each use of the view by itself, so that a filter on it still skips files.
func (d Definition) clause(sql string) string {
	name := sqltext.Identifier(d.Name)
	if len(d.Columns) > 0 {
		columns := make([]string, len(d.Columns))
		for i, column := range d.Columns {
			columns[i] = sqltext.Identifier(column)
		}
		name += "(" + strings.Join(columns, ", ") + ")"
	}
	return name + " AS NOT MATERIALIZED (" + sql + ")"
}

// unqualify returns the edits that remove the schema from the names of views, since a WITH clause has none. A name that the
// text may define itself keeps its schema. The query then fails, instead of reading the wrong rows.
func (v Views) unqualify(text string, s *Settings) (edits []sqltext.Edit) {
	script := sqltext.Read(text)
	for _, name := range sqltext.QualifiedNames(text, sqltext.CatalogAlias(s.Namespace), s.liveNamespace()) {
		isView := slices.ContainsFunc(v.Definitions, func(d Definition) bool { return d.Name == name.Name && !d.HidesTable })
		if isView && !script.MayDefineCommonTable(name.Name) {
			edits = append(edits, sqltext.Edit{Start: name.Start, End: name.NameStart})
		}
	}
	return edits
}

func (v Views) bytes() (bytes int) {
	for _, d := range v.Definitions {
		bytes += len(d.SQL)
	}
	return bytes
}

// listedDatabase is DuckDB's in-memory database with Views.Listed.
const listedDatabase = `"stored views"`

// listStatements returns one line that puts the listed views into DuckDB's catalog, and into the search path of SHOW TABLES. A
// query reads the Definitions instead, so these have no rows to give.
func (v Views) listStatements(s *Settings) string {
	if len(v.Listed) == 0 {
		return ""
	}

	schema := sqltext.Identifier(s.liveNamespace())
	var sql strings.Builder
	fmt.Fprintf(&sql, "ATTACH ':memory:' AS %s; CREATE SCHEMA %[1]s.%s; ", listedDatabase, schema)
	for _, view := range v.Listed {
		var columns []string
		for _, c := range view.Columns {
			columns = append(columns, "NULL::"+c.Type+" AS "+sqltext.Identifier(c.Name))
		}
		query := "SELECT " + strings.Join(columns, ", ") + " WHERE error('name a view without its catalog')"
		fmt.Fprintf(&sql, "CREATE VIEW %s.%s.%s AS FROM query(%s); ", listedDatabase, schema, sqltext.Identifier(view.Name), sqltext.Data(query))
	}

	path := sqltext.CatalogAlias(s.Namespace) + "." + schema + "," + listedDatabase + "." + schema
	return sql.String() + "SET search_path = " + sqltext.Literal(path) + "; "
}
