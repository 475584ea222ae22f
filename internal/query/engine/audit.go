package engine

import (
	"errors"
	"strconv"
	"time"

	"github.com/korvet-io/korvet/internal/query/sqltext"
	"github.com/korvet-io/korvet/internal/security/audit"
)

// maxAuditedBytes of a query's text are read for its audit entry.
const maxAuditedBytes = 64 << 10

// audit records a query that has ended. It names only the kind of an error, because DuckDB's messages quote values.
func (e *Engine) audit(j *job, err error) {
	if e.settings.Audit == nil {
		return
	}

	action := "run"
	if _, onlyDescribes := j.output.(*description); onlyDescribes {
		action = "describe"
	}
	entry := audit.By(j.caller, "").Changed(action, "query", j.id)
	entry.Kind = audit.Query
	if failure, ok := errors.AsType[*Error](err); ok {
		entry = entry.FailedWith(string(failure.Kind))
	}

	text := sqltext.WithoutLiterals(j.Text[:min(len(j.Text), maxAuditedBytes)])
	took := strconv.FormatInt(time.Since(j.began).Milliseconds(), 10)
	e.settings.Audit.Record(entry.With("sql", text).With("took_ms", took))
}
