package engine

import (
	"errors"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// MaxQueryBytes bounds the text of a query.
const MaxQueryBytes = 256 << 10

// pathCharacters are in no topic's name. DuckDB takes the name of a missing table for a path.
const pathCharacters = `/\:*?[~`

var (
	// tableFunctions are those that a query may call. None of them takes a path, a table's name or SQL.
	tableFunctions = []string{"generate_series", "json_each", "json_tree", "range", "unnest"}
	// forbiddenFunctions reach beyond their arguments: json_serialize_plan opens the files that its SQL names. A new
	// version of DuckDB needs a review of this list.
	forbiddenFunctions = []string{"getenv", "json_serialize_plan", "setseed", "write_log"}
)

// CheckText returns an *Error if a text cannot be a query.
func CheckText(query string) error {
	switch {
	case len(query) > MaxQueryBytes:
		return failure(Invalid, "the query is longer than %d KiB", MaxQueryBytes>>10)
	case !utf8.ValidString(query) || strings.ContainsRune(query, 0): // The parser would ignore what follows a NUL.
		return failure(Invalid, "the query must be UTF-8, without NUL characters")
	}
	return nil
}

// outline is what DuckDB's parser finds in a query.
type outline struct {
	ErrorType, ErrorMessage, Position string

	Statements                       int
	Names, TableFunctions, Functions []string
	Tables                           [][2]string // the schema, which may be empty, and the name
}

// liveTables returns the names that may stand for live tables. Some may be those of the query's own WITH clauses.
func (o *outline) liveTables(isCopied func(schema string) bool) (names []string) {
	for _, table := range o.Tables {
		schema, name := table[0], table[1]
		if name != "" && !isCopied(schema) {
			names = append(names, name)
		}
	}
	return names
}

// outlineStatement returns a statement whose one row has the outline of a query. It does not run the query.
func outlineStatement(query string) string {
	return `SELECT json_array({ErrorType: tree->>'error_type', ErrorMessage: tree->>'error_message', ` +
		`Position: tree->>'position', Statements: json_array_length(tree, '$.statements'), ` +
		`Names: list_distinct((tree->>'$..catalog_name') || (tree->>'$..schema_name') || (tree->>'$..table_name')), ` +
		`Tables: list_distinct(list_zip(tree->>'$..schema_name', tree->>'$..table_name').apply(lambda t: [t[1], t[2]])), ` +
		`TableFunctions: list_distinct(tree->>'$..function.function_name'), ` +
		`Functions: list_distinct(tree->>'$..function_name')}) ` +
		`FROM (SELECT json_serialize_sql(` + sqltext.Data(query) + `, skip_null := true) AS tree);`
}

// checkQuery accepts one query that reads nothing but the catalog's tables.
func checkQuery(s *shell, query string) (*outline, error) {
	outlines, err := ask[outline](s, outlineStatement(query))
	if err != nil {
		return nil, err
	}
	if len(outlines) != 1 {
		return nil, s.fail(errors.New("DuckDB has not parsed the query"))
	}
	return &outlines[0], outlines[0].check()
}

func (o *outline) check() error {
	switch {
	case strings.EqualFold(o.ErrorType, parserError):
		return &exception{Type: parserError, Message: o.ErrorMessage, Position: o.Position}
	case strings.EqualFold(o.ErrorType, "serialization"):
		return failure(Invalid, "the query cannot be checked, as happens with an ENUM inside another type: %s", o.ErrorMessage)
	case o.ErrorType != "":
		return failure(Invalid, "only queries can run here: SELECT, DESCRIBE, SHOW, SUMMARIZE, EXPLAIN, and PIVOT with an IN list. "+
			"For other statements, use korvet sql on a machine with DuckDB")
	case o.Statements == 0:
		return failure(Invalid, "the query is empty")
	case o.Statements > 1:
		return failure(Invalid, "the text has %d statements: run one at a time", o.Statements)
	}

	for _, name := range o.Names {
		if strings.ContainsAny(name, pathCharacters) {
			return failure(Invalid, "%.200q is not a table: a query cannot read files or URLs", name)
		}
	}
	for _, name := range o.TableFunctions {
		if !slices.Contains(tableFunctions, strings.ToLower(name)) {
			return failure(Invalid, "the table function %.200s is not allowed: a query can read the topics' tables and %s",
				name, strings.Join(tableFunctions, ", "))
		}
	}
	for _, name := range o.Functions {
		if slices.Contains(forbiddenFunctions, strings.ToLower(name)) {
			return failure(Invalid, "the function %s is not allowed", name)
		}
	}
	return nil
}
