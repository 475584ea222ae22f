package engine

import (
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"

	"github.com/korvet-io/korvet/internal/iceberg/notices"
	"github.com/korvet-io/korvet/internal/query/backfill"
	"github.com/korvet-io/korvet/internal/query/catalogrelay"
	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// MaxTranslationBytes bounds the SQL of a translation, which is many times longer than its source.
const MaxTranslationBytes = 8 << 20

// Translation is a query of another database in DuckDB's SQL. It is as little trusted as any query, and passes the same
// guards. Only the names of its variables must not come from a user.
type Translation struct {
	SQL       string
	TimeZone  string            // a name from the IANA's list
	Variables map[string]string // texts that SQL reads with Variable

	// Cell returns an expression for the text of a result's value, given its column's index and an expression for it. It is
	// applied outside the guards, for which a query then merely lists its columns. So it must not have a user's text.
	Cell func(column int, value string) string

	// Tables are those that SQL was written for. If one has other columns by now, the query fails with ErrTableChanged.
	Tables []*Table
}

// ErrTableChanged is the Cause of a failure that a new translation cures.
var ErrTableChanged = errors.New("the columns of a table have changed since the query was read: run it again")

// checkColumns refuses a loaded table that differs from the one that the translation was written for.
func (v *visit) checkColumns(urlPath string, response *heldResponse) error {
	name, _ := catalogrelay.TableOf(urlPath)
	index := slices.IndexFunc(v.translated, func(t *Table) bool {
		return strings.EqualFold(t.Name, name) && strings.EqualFold(t.Namespace, catalogrelay.NamespaceOf(urlPath))
	})
	if index < 0 || response.status != http.StatusOK {
		return nil
	}

	stored, columns, err := backfill.ShownColumns(response.Bytes())
	if err != nil {
		return err
	}

	was := v.translated[index]
	isSame := func(a, b iceberg.NestedField) bool {
		return a.Name == b.Name && a.Doc == b.Doc && a.Type.Equals(b.Type)
	}
	isAltered := was.Stored.Properties[notices.VerbatimProperty] != stored.Properties[notices.VerbatimProperty]
	if isAltered || !slices.EqualFunc(columns, was.Columns, isSame) {
		return &Error{Kind: Unavailable, Message: ErrTableChanged.Error(), Cause: ErrTableChanged}
	}
	return nil
}

// writtenFor returns the tables whose columns must not have changed.
func (q *Query) writtenFor() []*Table {
	if q.Translation == nil {
		return q.Views.Tables
	}
	return slices.Concat(q.Translation.Tables, q.Views.Tables)
}

// bytes returns about how much memory the query takes before it runs.
func (q *Query) bytes() int {
	bytes := len(q.Text) + len(q.Parameters) + q.Views.bytes()
	if q.Translation != nil {
		bytes += len(q.Translation.SQL)
		for _, value := range q.Translation.Variables {
			bytes += len(value)
		}
	}
	return bytes
}

// defaultTimeZone is that of a new session, and of every query in DuckDB's own SQL.
const defaultTimeZone = "UTC"

// setTimeZone gives the session that of a query.
func (s *session) setTimeZone(q *Query) error {
	zone := defaultTimeZone
	if q.Translation != nil {
		zone = q.Translation.TimeZone
	}
	if zone == s.timeZone {
		return nil
	}

	_, err := s.exchange("SET TimeZone = "+sqltext.Data(zone)+";", maxAnswerBytes)
	if err == nil {
		s.timeZone = zone
	}
	return err
}
