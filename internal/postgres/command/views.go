package command

import (
	"errors"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/postgres/settings"
	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/query/sqltext"
	"github.com/korvet-io/korvet/internal/query/viewsql"
)

// This file reads the statements that define objects. Of those, korvet has only views.

// definitionWords begin such statements.
const definitionWords = "create alter drop comment refresh"

func (p *parser) definition() Command {
	all := p.rest
	start := all[0].Start
	s, err := viewsql.Parse(strings.Clone(p.text[start:all[len(all)-1].End])) // It must not keep the whole text in memory.
	if wrong, ok := errors.AsType[*viewsql.SyntaxError](err); ok {
		p.fail(sqlstate.New(sqlstate.SyntaxError, "%s", wrong.Message), start+wrong.Offset)
		return Command{}
	}
	if s == nil {
		return p.otherDefinition()
	}

	if nestingOf(all) > maxNesting {
		p.fail(errTooDeep(), start)
	}
	p.rest = nil
	return Command{Kind: ChangeViews, Tag: s.Tag, View: s, Preceding: p.place(start + s.QueryStart)}
}

// otherDefinition names what to do instead, for the statements that tools such as dbt send.
func (p *parser) otherDefinition() Command {
	verb := p.rest[0].Text
	switch {
	case p.skip("create", "schema"):
		return p.createSchema()
	case !p.skip("create"):
		return p.refuseWrite(verb)
	}

	p.skip("or", "replace")
	p.skip("global local")
	isTemporary := p.skip("temp temporary")
	p.skip("unlogged")
	switch {
	case p.skip("table"):
		return p.refuseWith("CREATE TABLE", "Every table is a topic. Keep a query's result with CREATE MATERIALIZED VIEW, "+
			"which in dbt is materialized='materialized_view', and load rows with korvet produce.")
	case isTemporary && p.skip("view"):
		return p.refuseWith("temporary views", "Use WITH in the query, or create a view and drop it afterwards.")
	case p.skip("recursive", "view"):
		return p.refuseWith("CREATE RECURSIVE VIEW", "Use WITH RECURSIVE in the view's query.")
	}
	return p.refuseWrite(verb)
}

func (p *parser) createSchema() Command {
	mayExist := p.skip("if", "not", "exists")
	name := p.rest.At(0).Name()
	switch {
	case len(p.rest) != 1 || !slices.Contains([]string{settings.LiveSchema, settings.CopiedSchema}, name):
		return p.refuseWith("CREATE SCHEMA", "All views are in the schema public. In dbt, set schema: public, and no custom schemas.")
	case !mayExist:
		return p.refusal(sqlstate.New(sqlstate.DuplicateSchema, "schema %q already exists", name))
	}

	p.rest = nil
	return Command{Kind: Nothing, Tag: "CREATE SCHEMA"}
}

func (p *parser) refuseGrant(verb sqltext.Lexeme) Command {
	return p.refuseWith(strings.ToUpper(verb.Text), "Rights are Kafka's ACLs, in which a view's name counts as a topic's.")
}

// viewBytes returns about how much memory a statement about views takes.
func viewBytes(s *viewsql.Statement) int {
	const itemBytes = 64
	bytes := len(s.Query) + len(s.Comment) + len(s.NewName) + len(s.Column) + len(s.Index.Name) + len(s.Index.Method)
	for _, name := range s.Names {
		bytes += itemBytes + len(name.Catalog) + len(name.Schema) + len(name.Name)
	}
	for _, option := range s.Options {
		bytes += itemBytes + len(option.Name) + len(option.Value)
	}
	for _, name := range slices.Concat(s.ColumnNames, s.Index.Columns) {
		bytes += itemBytes + len(name)
	}
	return bytes
}
