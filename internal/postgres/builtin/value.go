// Package builtin has PostgreSQL's operators, functions and casts, each with the SQL that computes it in DuckDB.
//
// An entry gives PostgreSQL's result for every value, or raises an error for those where it cannot. Its SQL has exactly
// the DuckDB type of its result's types.Type, so DuckDB never chooses a type or a cast.
package builtin

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/korvet-io/korvet/internal/postgres/types"
	"github.com/korvet-io/korvet/internal/query/engine"
	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// Value is an expression in DuckDB's SQL, with PostgreSQL's type for it.
type Value struct {
	SQL  string // needs no parentheses as an operand
	Type types.Type

	IsNull   bool    // It is the constant NULL.
	Constant *string // the text of any other constant, which its type's input function accepts

	// Typed is called when a parameter of the type unknown gets its type. It is nil for all other values.
	Typed func(types.Type) (Value, error)

	// Rows is a table with one column that has the elements of a set. It is "" if there is no faster way than to unnest SQL.
	Rows string

	document   *document // of a json or jsonb, if more is known than its text
	elementsOf *cell     // the array that a set has the elements of, if their cells have their JSON
	widened    *widened  // of a numeric, if it has a faster form
}

// Null returns NULL of a type.
func Null(t types.Type) Value {
	return Value{SQL: "CAST(NULL AS " + t.DuckDB() + ")", Type: t, IsNull: true}
}

// Int returns the number of an integer constant.
func (v Value) Int() (_ int, isConstant bool) {
	if v.Constant == nil {
		return 0, false
	}
	n, err := strconv.Atoi(strings.Trim(*v.Constant, types.Spaces))
	return n, err == nil
}

// Env is what the expressions of one statement depend on.
type Env struct {
	Zone *time.Location // the session's, which is also DuckDB's TimeZone

	// IntervalStyle is the session's setting. "" stands for postgres.
	IntervalStyle string

	TransactionStart, StatementStart time.Time
	// IsVolatile is set once the SQL has one of those times, or something about the session or the catalog, as a constant.
	IsVolatile bool

	// Extension adds the functions and types that read the catalog. It may be nil.
	Extension Extension

	// AwaitRoom is called once if the statement turns out to need much memory. It may be nil.
	AwaitRoom func() error
	spent     int // see Spend

	// Variables has the texts that Variable has been given, for engine.Translation.
	Variables map[string]string
	names     map[string]string // of the variables, by their texts
	// InlinesVariables makes those texts a part of the SQL instead.
	InlinesVariables bool

	spans map[span]span // the first constant interval of each length, by that length
}

// Extension has the functions and casts that depend on a session or its tables.
type Extension interface {
	// Functions returns those with a name, besides this package's.
	Functions(name string) []*Function
	// Cast converts to or from a type such as regclass, in which case it reports true. The cast is known to be allowed.
	Cast(env *Env, v Value, to types.Type) (_ Value, isHandled bool, _ error)
}

// now returns the start of the transaction, for SQL that depends on it.
func (e *Env) now() time.Time {
	e.IsVolatile = true
	return e.TransactionStart
}

// Has reports whether a function of a name and a kind exists.
func (e *Env) Has(name string, kind Kind) bool {
	return slices.ContainsFunc(e.overloads(name), func(f *Function) bool { return f.Kind == kind })
}

func (e *Env) overloads(name string) []*Function {
	if e.Extension == nil {
		return table()[name]
	}
	return slices.Concat(table()[name], e.Extension.Functions(name))
}

// Variable returns the SQL for a text that travels beside the query, and so does not count toward its size.
func (e *Env) Variable(text string) string {
	if e.InlinesVariables {
		return sqltext.Data(text)
	}

	if e.Variables == nil {
		e.Variables = map[string]string{}
		e.names = map[string]string{}
	}
	if e.names[text] == "" {
		e.names[text] = fmt.Sprint("text", len(e.Variables)+1)
		e.Variables[e.names[text]] = text
	}
	return strings.TrimSpace(engine.Variable(e.names[text]))
}

// maxQuotedBytes is the size up to which a user's text stands in the SQL.
const maxQuotedBytes = 1024

// Quote returns the SQL for a user's text.
func (e *Env) Quote(text string) string {
	if len(text) > maxQuotedBytes {
		return e.Variable(text)
	}
	return Quote(text)
}

// Quote returns the SQL for a short text.
func Quote(text string) string {
	// DuckDB's parser replaces unusual spaces, and its shell reads line by line.
	if strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return sqltext.Data(text)
	}
	return sqltext.Literal(text)
}
