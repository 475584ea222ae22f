package duckdb

import (
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/query/sqltext"
	"github.com/korvet-io/korvet/internal/query/viewsql"
)

// router decides which statements of a script are for the broker. It must see all of them, in order.
type router struct {
	namespace, catalog string

	own           map[string]bool // the names of the tables, views and indexes that the script has created in DuckDB
	isElsewhere   bool            // the script has selected another schema than the live tables'
	inTransaction bool
}

func (s *Session) newRouter() *router {
	return &router{namespace: s.Namespace, catalog: sqltext.CatalogAlias(s.copiedNamespace()), own: map[string]bool{}}
}

// isForBroker reports whether the next statement is about stored views.
func (r *router) isForBroker(statement string) bool {
	words := sqltext.Lex(statement)
	parsed, err := viewsql.Parse(statement)
	switch {
	case err != nil && r.meansStoredView(words):
		return true // The broker words the error.
	case parsed != nil && !slices.ContainsFunc(parsed.Names, func(name viewsql.Name) bool { return r.isOwn(parsed, name) }):
		return true
	}

	r.follow(statement, words)
	return false
}

func (r *router) isOwn(s *viewsql.Statement, name viewsql.Name) bool {
	switch {
	case name.Catalog != "":
		return !strings.EqualFold(name.Catalog, r.catalog)
	case name.Schema != "":
		return !strings.EqualFold(name.Schema, r.namespace)
	}
	return r.isElsewhere || (s.Action != viewsql.Create && r.own[strings.ToLower(name.Name)])
}

// meansStoredView guesses for a statement that only DuckDB's grammar may accept.
func (r *router) meansStoredView(words sqltext.Lexemes) bool {
	kind := slices.IndexFunc(words, func(l sqltext.Lexeme) bool { return l.Is("view views") })
	if kind < 0 || r.isElsewhere {
		return false
	}

	name := nameAfter(words, kind)
	return !r.own[strings.ToLower(words.At(name).Name())] && !words.At(name+1).Is(".")
}

// nameAfter returns the index of the name that follows a word such as VIEW.
func nameAfter(words sqltext.Lexemes, kind int) int {
	name := kind + 1
	for words.At(name).Is("if not exists") {
		name++
	}
	return name
}

// follow notes what a statement for DuckDB changes.
func (r *router) follow(statement string, words sqltext.Lexemes) {
	first := words.At(0)
	last := words.At(len(words) - 1)
	switch {
	case first.Is("begin start"):
		r.inTransaction = true
	case first.Is("commit rollback abort end"):
		r.inTransaction = false
	case first.Is("use set reset") && sqltext.Read(statement).DefinesNames():
		r.isElsewhere = !first.Is("use") || !strings.EqualFold(last.Name(), r.namespace)
	case first.Is("alter") && words.At(len(words)-2).Is("to"):
		r.own[strings.ToLower(last.Name())] = true
	case first.Is("create"):
		kind := slices.IndexFunc(words, func(l sqltext.Lexeme) bool { return !l.Is("create or replace temp temporary unique recursive") })
		name := nameAfter(words, kind)
		for words.At(name + 1).Is(".") {
			name += 2
		}
		r.own[strings.ToLower(words.At(name).Name())] = true
	}
}
