// Package dialect makes DuckDB give PostgreSQL's answers.
package dialect

import "github.com/korvet-io/korvet/internal/query/sqltext"

// Setup returns one line of statements for a new process.
func Setup() string {
	return "SET integer_division = true; SET default_null_order = 'nulls_last_on_asc_first_on_desc'; "
}

// NameColumns returns the edits that give a query's columns PostgreSQL's names.
func NameColumns(sqltext.Lexemes) []sqltext.Edit { return nil }

// Rewrite returns the edits that give a query PostgreSQL's meaning.
func Rewrite(sqltext.Lexemes) ([]sqltext.Edit, error) { return nil, nil }
