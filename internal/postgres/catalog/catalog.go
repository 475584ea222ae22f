// Package catalog gives DuckDB the system tables and functions of PostgreSQL.
package catalog

import (
	"context"

	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// Session describes a connection.
type Session struct {
	Database, User, Schema string
	ProcessID              int32
	Settings               map[string]string // as SHOW gives them, by their names in lower case
}

// Source lists the tables that the caller in a context may see.
type Source any

// Setup returns one line of statements for a new process.
func Setup() string { return "" }

// Rewrite returns the edits that make a query read this catalog.
func Rewrite(sqltext.Lexemes) ([]sqltext.Edit, error) { return nil, nil }

// Variables returns the texts that the catalog's views and macros read in one query.
func Variables(context.Context, Source, Session, sqltext.Lexemes, []string) (map[string]string, error) {
	return nil, nil
}
