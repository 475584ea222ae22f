// Package translate turns a query for PostgreSQL into one for DuckDB, and finds the types of its parameters.
package translate

import (
	"strconv"
	"sync"

	"github.com/korvet-io/korvet/internal/postgres/catalog"
	"github.com/korvet-io/korvet/internal/postgres/dialect"
	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/query/engine"
	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// Setup returns the value for engine.Translation.Setup.
var Setup = sync.OnceValue(func() string { return dialect.Setup() + catalog.Setup() })

// Translator translates the queries for one database.
type Translator struct{ Database string }

// SQL returns the value for engine.Translation.SQL. The parameter $1 becomes the variable 1.
func (t Translator) SQL(query string) (sqltext.Edited, error) {
	passes := []func(sqltext.Lexemes) ([]sqltext.Edit, error){
		t.dropDatabase, nameColumns, catalog.Rewrite, dialect.Rewrite, readParameters,
	}
	edited := sqltext.Edited{Text: query}
	lexemes := sqltext.Lex(query)
	for _, pass := range passes {
		edits, err := pass(lexemes)
		if err != nil {
			return edited, sqlstate.New(sqlstate.FeatureNotSupported, "%v", err)
		}

		if len(edits) > 0 {
			edited = edited.Apply(edits)
			lexemes = sqltext.Lex(edited.Text)
		}
	}
	return edited, nil
}

// dropDatabase shortens korvet.public.trips. DuckDB's catalog has another name, or korvet.trips would be ambiguous.
func (t Translator) dropDatabase(query sqltext.Lexemes) (edits []sqltext.Edit, _ error) {
	for i, l := range query {
		schema := query.At(i + 2).Name()
		isQualifier := query.At(i+1).Is(".") && query.At(i+3).Is(".") && (schema == engine.LiveSchema || schema == engine.CopiedSchema)
		if isQualifier && l.Name() == t.Database {
			edits = append(edits, sqltext.Edit{Start: l.Start, End: query[i+1].End, Replacement: " "})
		}
	}
	return edits, nil
}

func nameColumns(query sqltext.Lexemes) ([]sqltext.Edit, error) {
	return dialect.NameColumns(query), nil
}

func readParameters(query sqltext.Lexemes) (edits []sqltext.Edit, _ error) {
	for _, l := range query {
		if l.Class == sqltext.Parameter {
			edits = append(edits, replace(l, engine.Variable(strconv.Itoa(numberOf(l)))))
		}
	}
	return edits, nil
}

func numberOf(parameter sqltext.Lexeme) int {
	number, _ := strconv.Atoi(parameter.Text[1:]) // command.Parse has checked it.
	return number
}

func replace(l sqltext.Lexeme, text string) sqltext.Edit {
	return sqltext.Edit{Start: l.Start, End: l.End, Replacement: text}
}
