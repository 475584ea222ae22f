package console

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strconv"
	"time"

	"github.com/korvet-io/korvet/internal/config/redact"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/metadata/views"
	"github.com/korvet-io/korvet/internal/query/engine"
	"github.com/korvet-io/korvet/internal/query/result"
	"github.com/korvet-io/korvet/internal/security/acl"
)

const (
	mediaCSV = "text/csv; charset=utf-8"
	// resultTimeout is how long a client may take to receive a result, or one part of a stream.
	resultTimeout = time.Minute
	// maxWarningHeaderBytes keeps a response's headers within the 4 KiB that proxies allow by default.
	maxWarningHeaderBytes = 2 << 10
)

type sqlStatus struct {
	Enabled     bool          `json:"enabled"`
	Reason      string        `json:"reason,omitempty" doc:"Why the caller cannot run queries."`
	Namespace   string        `json:"namespace" doc:"Of the live tables, which a query names without it."`
	Limits      engine.Limits `json:"limits"`
	PostgresURL string        `json:"postgres_url,omitempty" doc:"The connection string of the PostgreSQL port, if it is on."`
}

type sqlRequest struct {
	Query   string        `json:"query" doc:"One query in DuckDB's SQL, or one statement about views."`
	Dialect views.Dialect `json:"dialect" doc:"Of the query in a CREATE VIEW: duckdb (the default) or postgresql."`
	Params  sqlParams     `json:"params" doc:"An array of values for ? and $1, or an object of values for $name."`
	Format  string        `json:"format" doc:"json (the default), csv, spreadsheet for CSV without formulas, or parquet."`
	MaxRows *int          `json:"max_rows" doc:"Allows the result to be cut off after that many rows, or at the broker's limits."`
	Stream  bool          `json:"stream" doc:"Sends even a small CSV result while it is computed. Parquet is always streamed."`
}

// sqlParams keeps the text of the parameters, so that their numbers stay exact.
type sqlParams struct{ json.RawMessage }

func (r *sqlRequest) isJSON() bool   { return r.Format == "" || r.Format == "json" }
func (r *sqlRequest) isStream() bool { return r.Stream || r.Format == string(engine.Parquet) }

func (r *sqlRequest) validate() error {
	switch {
	case !slices.Contains([]string{"", "json", "csv", "spreadsheet", "parquet"}, r.Format):
		return invalid("format must be json, csv, spreadsheet or parquet")
	case !slices.Contains([]views.Dialect{"", views.DuckDB, views.PostgreSQL}, r.Dialect):
		return invalid("dialect must be duckdb or postgresql")
	case r.MaxRows != nil && *r.MaxRows < 1:
		return invalid("max_rows must be at least 1")
	case r.isStream() && r.isJSON():
		return invalid("stream needs the format spreadsheet, csv or parquet")
	case r.isStream() && r.MaxRows != nil:
		return invalid("a stream is never cut off: use LIMIT in place of max_rows")
	}
	return nil
}

func sqlRoutes() []route {
	run := streaming[result.Table](mediaResult, runSQL)
	run.body = reflect.TypeFor[sqlRequest]()
	return []route{
		{"GET", "/sql", "getSQL", "Whether the caller can run queries, and their limits", returning(getSQL), nil},
		{"POST", "/sql", "runSQL", "Run one query on the tables, or one statement about views; closing the connection stops it", run, nil},
		{"GET", "/sql/queries", "listQueries", "The queries that wait or run on any broker: all for an administrator, or else the caller's",
			returning(listQueries), nil},
		{"DELETE", "/sql/queries/{id}", "stopQuery", "Stop one of those queries", returning(stopQuery), nil},
	}
}

func getSQL(q *request) (sqlStatus, error) {
	status := sqlStatus{Namespace: q.opt.SQL.Namespace(), Limits: q.opt.SQL.Limits(), PostgresURL: q.postgresURL()}
	if err := q.opt.RefuseSQL(isLocal(q.http)); err != nil {
		status.Reason = err.Error()
	} else if err := q.opt.SQL.CheckInstalled(); err != nil {
		status.Reason = err.Error() + " on the broker's machine"
	}
	status.Enabled = status.Reason == ""
	return status, nil
}

func runSQL(q *request) error {
	var body sqlRequest
	if err := q.decodeBody(&body); err != nil {
		return err
	}
	status, err := getSQL(q)
	switch {
	case err != nil:
		return err
	case !status.Enabled:
		return failure(http.StatusNotImplemented, "%s", status.Reason)
	}
	if err := body.validate(); err != nil {
		return err
	}

	// A query may outlast the server's write timeout. Setting a deadline fails only if the client is gone.
	_ = http.NewResponseController(q.w).SetWriteDeadline(time.Time{})

	table, err := q.Views.Execute(q.ctx, body.Query, cmp.Or(body.Dialect, views.DuckDB))
	if table != nil {
		q.deliver(table, body.Format)
	} else if err == nil && body.Dialect == views.PostgreSQL {
		return invalid("only a statement about views can have the dialect postgresql: send queries to the PostgreSQL port")
	} else if err == nil {
		query := engine.Query{Text: body.Query, Parameters: body.Params.RawMessage}
		if body.MaxRows != nil {
			query.MaxRows = min(*body.MaxRows, status.Limits.MaxRows)
		}
		err = q.Views.Run(q.ctx, query, func(query engine.Query) error { return q.runQuery(query, &body) })
	}

	if failed, ok := errors.AsType[*engine.Error](err); ok {
		return q.sqlError(failed)
	}
	return err
}

// runQuery sends the result as a request asks for it.
func (q *request) runQuery(query engine.Query, body *sqlRequest) error {
	deliver := func(table *result.Table) { q.deliver(table, body.Format) }
	format := engine.Format(body.Format)
	canStream := q.http.ProtoAtLeast(1, 1)
	switch {
	case body.isStream() && !canStream:
		return noStreams()
	case body.isStream():
		return q.streamResult(format, func(open opener) error { return q.opt.SQL.Stream(q.ctx, query, format, open) })
	case body.isJSON():
		return q.opt.SQL.Run(q.ctx, query, deliver)
	case !canStream:
		err := q.opt.SQL.Run(q.ctx, query, deliver)
		if failed, ok := errors.AsType[*engine.Error](err); ok && failed.TooLarge {
			return noStreams()
		}
		return err
	}
	return q.streamResult(format, func(open opener) error {
		return q.opt.SQL.RunOrStream(q.ctx, query, deliver, format, open)
	})
}

func (q *request) deliver(table *result.Table, format string) {
	_ = http.NewResponseController(q.w).SetWriteDeadline(time.Now().Add(resultTimeout))
	_ = writeResult(q.w, table, format) // The client may be gone.
}

func writeResult(w http.ResponseWriter, table *result.Table, format string) error {
	switch format {
	case "csv":
		setCSVHeaders(w.Header(), table)
		return table.WriteCSV(w)
	case "spreadsheet":
		setCSVHeaders(w.Header(), table)
		return table.WriteSpreadsheet(w)
	}

	w.Header().Set("Content-Type", "application/json")
	encoder := json.NewEncoder(w)
	encoder.SetEscapeHTML(false) // Escapes could make the result six times its limit.
	return encoder.Encode(table)
}

// setCSVHeaders adds what CSV has no place for.
func setCSVHeaders(h http.Header, table *result.Table) {
	h.Set("Content-Type", mediaCSV)
	h.Set("Korvet-Truncated", strconv.FormatBool(table.Truncated))
	addWarningHeaders(h, table.Warnings)
}

// addWarningHeaders begins with the last warning, because that of a cut-off is the last and must be sent.
func addWarningHeaders(h http.Header, warnings []string) {
	room := maxWarningHeaderBytes
	for _, warning := range slices.Backward(warnings) {
		escaped := strconv.QuoteToASCII(warning)
		room -= len(escaped)
		if room < 0 {
			h.Add("Korvet-Warning", "the result in JSON has more warnings")
			return
		}
		h.Add("Korvet-Warning", escaped[1:len(escaped)-1])
	}
}

func (q *request) sqlError(failed *engine.Error) error {
	e := &apiError{Code: http.StatusBadRequest, Message: failed.Message, Position: failed.Position}
	switch failed.Kind {
	case engine.Denied:
		e.Code = http.StatusForbidden
	case engine.Busy:
		e.Code = http.StatusTooManyRequests
	case engine.Stopped:
		e.Code = http.StatusConflict
	case engine.Unavailable, engine.Canceled, engine.Failed:
		e.Code = http.StatusServiceUnavailable
		e.Message = redact.Text(e.Message)
	}

	e.Message = cmp.Or(ExplainMissingTable(q.Metadata.Topics.All(), q.access, failed.MissingTable), e.Message)
	return e
}

// ExplainMissingTable returns advice if the caller may see a topic whose table would have this name, and otherwise "".
func ExplainMissingTable(topics []*metadata.Topic, access acl.Access, name string) string {
	if name == "" {
		return ""
	}
	for _, t := range topics {
		if !t.Config.RemoteStorage && metadata.TableName(t.Name) == metadata.TableName(name) && access.AllowsTopic(t.Name) {
			return fmt.Sprintf("topic %s has no table: create one on the topic's page, or with "+
				"`korvet topics alter %[1]s --table auto`", t.Name)
		}
	}
	return ""
}
