package restcatalog

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"github.com/korvet-io/korvet/internal/config/endpoint"
	"github.com/korvet-io/korvet/internal/config/redact"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// prepareDelete answers endpoint.CopyHeader before a copied table is loaded. It fails only if the load would. The client
// may merely read the table, so any other problem goes into the header.
func (c *Catalog) prepareDelete(q *call) error {
	if q.r.Header.Get(endpoint.CopyHeader) == "" || c.settings.Live == nil {
		return nil
	}
	q.extendDeadline(3 * readTimeout) // for the wait and the load
	ctx, cancel := context.WithTimeout(q.r.Context(), readTimeout)
	defer cancel()

	access, err := c.access(q)
	if err != nil {
		return err
	}
	synced := c.sync(ctx, access, q.names[1]) // A new topic may have records and no table yet.
	_, entry, err := c.findAuthorized(q, acl.Read, q.names[0], q.names[1])
	if err != nil {
		return err
	}

	// Those who cannot commit must not force copies, which leave small files.
	refusal := c.refuseCommits(entry)
	switch {
	case !access.Allows(acl.Delete, acl.Topic, entry.Topic):
		refusal = errors.New("deleting rows needs the right DELETE on the topic " + entry.Topic)
	case refusal != nil:
	case synced != nil:
		refusal = synced
	default:
		// Without the copy, the statement might fail for a missing column before it learns of a protection.
		refusal = c.settings.Live().AwaitCopy(ctx, entry)
		refusal = cmp.Or(c.refuseDeletes(ctx, entry), refusal)
	}

	answer := endpoint.CopyComplete
	if refusal != nil {
		answer = strings.Join(strings.Fields(redact.Text(refusal.Error())), " ")
	}
	q.w.Header().Set(endpoint.CopyHeader, answer)
	return nil
}
