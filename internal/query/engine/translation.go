package engine

import (
	"cmp"
	"errors"
	"maps"
	"slices"

	"github.com/korvet-io/korvet/internal/config/endpoint"
	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// The schemas of a translated query. It can also use the names of the catalog's namespaces.
const (
	LiveSchema   = "public"
	CopiedSchema = "copied"
)

// Translation is a query of another database in DuckDB's SQL. It is as little trusted as any query, and passes the same
// guards. Only Setup, Schema and the names of variables must not come from a user.
type Translation struct {
	// Setup is one line of statements that make a new process behave like that database. Queries with different setups
	// never share a process.
	Setup string
	// SQL has been edited from Query.Text, and reads its parameters with Variable.
	SQL       sqltext.Edited
	Schema    string            // of the tables that are named without one
	TimeZone  string            // a name from the IANA's list
	Variables map[string]string // texts that Setup's views and macros read

	// Parameters returns the parameters' values by their names. It is called for each attempt, and may be nil. If it
	// fails, so does the query, with that error as the Cause.
	Parameters func(Binder) (map[string]Value, error)
	// ParameterBytes is the size of those values, which counts while the query waits.
	ParameterBytes int
}

// Binder checks and binds a variant of the query, on the same tables, without running it. It returns DuckDB's message if
// the variant is wrong, and otherwise "".
type Binder func(sql string) (message string, err error)

func (q *Query) dialectSetup() string {
	if q.Translation == nil {
		return ""
	}
	return q.Translation.Setup
}

// schema returns that of the tables that the query names without one.
func (q *Query) schema(namespace string) string {
	if q.Translation == nil {
		return namespace + endpoint.LiveSuffix
	}
	return q.Translation.Schema
}

// schemas returns all that the query may name, beginning with schema.
func (q *Query) schemas(namespace string) []string {
	others := slices.Sorted(maps.Keys(q.aliases(namespace)))
	return slices.Concat([]string{q.schema(namespace)}, others, []string{namespace + endpoint.LiveSuffix, namespace})
}

// aliases returns the value for visit.aliases.
func (q *Query) aliases(namespace string) map[string]string {
	if q.Translation == nil {
		return nil
	}
	return map[string]string{LiveSchema: namespace + endpoint.LiveSuffix, CopiedSchema: namespace}
}

// bytes returns about how much memory the query takes before it runs.
func (q *Query) bytes() int {
	if q.Translation == nil {
		return len(q.Text) + len(q.Parameters)
	}

	bytes := len(q.Text) + q.Translation.ParameterBytes
	for _, value := range q.Translation.Variables {
		bytes += len(value)
	}
	return bytes
}

// describing returns a table function with the columns of a checked query. Describing a call of query() instead would
// give columns of the same name a number.
func describing(sql string) string { return "query(" + sqltext.Data("DESCRIBE "+sql) + ")" }

// applyTranslation sets the time zone, and then the parameters, whose values may depend on it.
func (x *execution) applyTranslation(t *Translation) error {
	if _, err := x.session.exchange("SET TimeZone = "+sqltext.Data(t.TimeZone)+";", maxAnswerBytes); err != nil {
		return err
	}
	if t.Parameters == nil {
		return nil
	}

	values, err := t.Parameters(x.bind)
	switch {
	case err != nil && !x.session.isRunning(): // Binder has failed.
		return err
	case err != nil:
		return &Error{Kind: Invalid, Message: err.Error(), Cause: err}
	}

	expressions := map[string]string{}
	for name, value := range values {
		expressions[name] = cmp.Or(value.expression, "NULL")
	}
	return x.setVariables(expressions)
}

// bind implements Binder.
func (x *execution) bind(sql string) (message string, err error) {
	prefixBytes, _ := sqltext.Read(sql).ExplainPrefix()
	sql = sql[prefixBytes:]
	_, err = checkQuery(x.session.shell, sql)
	if err == nil {
		_, err = x.session.exchange("FROM "+describing(sql)+" LIMIT 0;", maxAnswerBytes)
	}

	thrown, isException := errors.AsType[*exception](err)
	switch {
	case !isException:
		return "", err
	case thrown.Type == "Binder", thrown.Type == parserError:
		return thrown.Message, nil
	}
	return thrown.Message, x.session.do("begin again", "ROLLBACK; BEGIN;") // Other errors abort the transaction.
}
