package restcatalog

import (
	"cmp"
	"net/http"
	"slices"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/internal/storage/remote"
)

// access returns the rights of a request's caller.
func (c *Catalog) access(q *call) (acl.Access, error) {
	if c.settings.Access == nil {
		return acl.Access{}, nil
	}
	access, err := c.settings.Access(q.r.Context())
	if err != nil {
		return access, problemOf(err)
	}
	return access, nil
}

// findAuthorized looks a table up and checks an operation on its topic. Only a caller that may describe a topic of that
// name learns that a table does not exist.
func (c *Catalog) findAuthorized(
	q *call, op acl.Operation, namespace, name string,
) (*remote.Tier, metadata.Table, error) {
	access, err := c.access(q)
	if err != nil {
		return nil, metadata.Table{}, err
	}

	tier, entry, err := c.find(namespace, name)
	if err != nil {
		c.revalidate(q.r.Context(), namespace)
		tier, entry, err = c.find(namespace, name)
	}

	if err != nil && (c.checkNamespace(namespace) != nil || access.AllowsTopic(name)) {
		return nil, metadata.Table{}, err
	}
	if denied := access.Check("catalog", op, acl.Topic, cmp.Or(entry.Topic, name)); denied != nil {
		return nil, metadata.Table{}, problem{http.StatusForbidden, "ForbiddenException", denied.Error()}
	}
	return tier, entry, err
}

// readable lists the tables that the caller may load. Some engines load every table that is listed.
func (c *Catalog) readable(q *call) ([]metadata.Table, error) {
	access, err := c.access(q)
	if err != nil {
		return nil, err
	}
	_, list, err := c.list()
	return slices.DeleteFunc(slices.Clone(list), func(t metadata.Table) bool {
		return !access.Allows(acl.Read, acl.Topic, t.Topic)
	}), err
}
