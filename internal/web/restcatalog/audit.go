package restcatalog

import (
	"net/http"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/config/endpoint"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/audit"
)

// auditOrigin begins an audit entry about a request.
func auditOrigin(r *http.Request) audit.Entry {
	return audit.By(security.CallerFrom(r.Context()), "catalog")
}

// auditLoad stands for the query of an engine, which the broker does not see. Its own queries have their entries.
func (c *Catalog) auditLoad(q *call, entry metadata.Table) {
	if c.settings.AuditLoads == nil || endpoint.IsQuery(q.r.Context()) {
		return
	}

	e := auditOrigin(q.r).Changed("load", "table", entry.Topic)
	e.Kind = audit.Query
	e.Tables = []string{q.names[0] + "." + entry.Name}
	c.settings.AuditLoads.Record(e)
}

// auditCommit names only the kinds of a commit's updates and of its error, because their contents may quote rows.
func (c *Catalog) auditCommit(q *call, entry metadata.Table, ch *change, s *tables.State, err error) {
	var updates []string
	for _, update := range ch.Updates {
		updates = append(updates, update.Action())
	}
	slices.Sort(updates)

	e := auditOrigin(q.r).Changed("commit", "table", entry.Topic).With("table_name", entry.Name).
		With("updates", strings.Join(slices.Compact(updates), ","))
	if err != nil {
		c.settings.Audit.Record(e.FailedWith(problemOf(err).kind))
		return
	}
	c.settings.Audit.Record(e.With("metadata", s.MetadataLocation()))
}
