package restcatalog

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/apache/iceberg-go/table"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/enginecommit"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/internal/storage/remote"
	"github.com/korvet-io/korvet/internal/web/tablefiles"
)

// change is the body of a commit to one table.
type change struct {
	Identifier   *identifier        `json:"identifier"`
	Requirements table.Requirements `json:"requirements"`
	Updates      table.Updates      `json:"updates"`
}

// transaction is a commit to several tables.
type transaction struct {
	Changes []change `json:"table-changes"`
}

func decode(body []byte, into any) (err error) {
	defer func() {
		if p := recover(); p != nil { // iceberg-go's decoders can panic on malformed input
			err = badRequest(fmt.Sprint("malformed request: ", p))
		}
	}()
	if err := json.Unmarshal(body, into); err != nil {
		return badRequest("malformed request: " + err.Error())
	}
	return nil
}

// body checks the content type and reads the request's body.
func (q *call) body() ([]byte, error) {
	if err := checkContentType(q.r); err != nil {
		return nil, err
	}
	b, err := io.ReadAll(q.r.Body)
	var tooLarge *http.MaxBytesError
	if err != nil && !errors.As(err, &tooLarge) {
		return nil, badRequest("cannot read the request body: " + err.Error())
	}
	return b, err
}

func (c *Catalog) commitTable(q *call) error {
	body, err := q.body()
	if err != nil {
		return err
	}
	var ch change
	if err := decode(body, &ch); err != nil {
		return err
	}
	s, err := c.commit(q, q.names[0], q.names[1], &ch)
	if err != nil {
		return err
	}
	q.w.Header().Set("ETag", etag(s.MetadataLocation(), c.vended(q)))
	return q.write(tableBody(s.MetadataLocation(), s.Raw(), nil))
}

// commitTransaction accepts a transaction only if it changes one table, since commits to several are not atomic.
func (c *Catalog) commitTransaction(q *call) error {
	body, err := q.body()
	if err != nil {
		return err
	}
	var tx transaction
	if err := decode(body, &tx); err != nil {
		return err
	}
	if len(tx.Changes) != 1 {
		return badRequest(fmt.Sprintf("a commit must change exactly one table, not %d", len(tx.Changes)))
	}
	ch := &tx.Changes[0]
	if ch.Identifier == nil || len(ch.Identifier.Namespace) == 0 {
		return badRequest("the entry of table-changes has no table identifier")
	}
	namespace := ch.Identifier.Namespace[0]
	for _, level := range ch.Identifier.Namespace[1:] {
		namespace += "\x1f" + level
	}
	if _, err := c.commit(q, namespace, ch.Identifier.Name, ch); err != nil {
		return err
	}
	q.w.WriteHeader(http.StatusNoContent)
	return nil
}

// commit applies a change. It is cancelled if the client disconnects before the write, since the client could not learn
// the outcome.
func (c *Catalog) commit(q *call, namespace, name string, ch *change) (*tables.State, error) {
	if c.isLive(namespace) {
		return nil, c.refuseLiveCommit()
	}
	tier, entry, err := c.findAuthorized(q, acl.Delete, namespace, name)
	if p := (problem{}); errors.As(err, &p) && p.status >= http.StatusInternalServerError { // nothing was written
		return nil, problem{http.StatusConflict, "CommitFailedException", p.message}
	}
	if err != nil {
		return nil, err
	}

	s, err := c.apply(q, tier, entry, ch)
	c.auditCommit(q, entry, ch, s, err)
	return s, err
}

// refuseCommits returns nil if this catalog accepts commits to a table.
func (c *Catalog) refuseCommits(entry metadata.Table) error {
	switch {
	case c.settings.ReadOnly:
		return problem{
			http.StatusForbidden, "ForbiddenException",
			"korvet.storage.remote.catalog.read-only is set: this broker does not accept commits",
		}
	case c.servesFiles(entry):
		return problem{http.StatusForbidden, "ForbiddenException", tablefiles.WriteAdvice}
	}
	return nil
}

// refuseDeletes returns nil if a table's topic is known not to be protected against deletion.
func (c *Catalog) refuseDeletes(ctx context.Context, entry metadata.Table) error {
	if c.settings.CheckUnprotected == nil {
		return nil
	}
	return c.settings.CheckUnprotected(ctx, entry.TopicID)
}

// apply commits a change that the ACLs allow.
func (c *Catalog) apply(q *call, tier *remote.Tier, entry metadata.Table, ch *change) (*tables.State, error) {
	if err := c.refuseCommits(entry); err != nil {
		return nil, err
	}

	q.extendDeadline(c.settings.CommitTimeout + enginecommit.ApplyTimeout + 5*time.Second)
	ctx, cancel := context.WithTimeout(q.r.Context(), c.settings.CommitTimeout)
	defer cancel()
	began := time.Now()
	request := enginecommit.Request{
		Requirements: ch.Requirements, Updates: ch.Updates, RefuseDeletes: c.refuseDeletes(ctx, entry),
	}
	s, err := enginecommit.Apply(ctx, tier.Table(entry), c.turns, request)
	if err != nil {
		if errors.Is(ctx.Err(), context.DeadlineExceeded) && errors.Is(err, chain.ErrConflict) {
			err = fmt.Errorf("%w: validation exceeded korvet.storage.remote.catalog.commit-timeout: retry, which "+
				"reuses the completed comparisons, or commit fewer files at once", err)
			c.log.Warn("engine commit timed out during validation; the table is unchanged", "table", entry.Name,
				"client", q.r.UserAgent(), "error", err)
		}
		return nil, commitProblem(err)
	}
	if c.settings.Committed != nil {
		c.settings.Committed(entry)
	}
	c.log.Info("an engine has changed a table", "table", entry.Name, "topic", entry.Topic,
		"principal", security.CallerFrom(ctx).Principal.String(), "client", q.r.UserAgent(),
		"metadata", s.MetadataLocation(), "took", time.Since(began).Round(time.Millisecond))
	return s, nil
}

// extendDeadline gives the response more time than the HTTP server's timeouts allow. It also clears the read deadline:
// the request has been read, and the remaining read only detects a disconnect.
func (q *call) extendDeadline(by time.Duration) {
	connection := http.NewResponseController(q.w)
	_ = connection.SetReadDeadline(time.Time{}) // fails only if the writer has no deadlines
	_ = connection.SetWriteDeadline(time.Now().Add(by))
}

// discardMetrics accepts and discards an engine's scan or commit report.
func (c *Catalog) discardMetrics(q *call) error {
	_, _ = io.Copy(io.Discard, q.r.Body)
	q.w.WriteHeader(http.StatusNoContent)
	return nil
}
