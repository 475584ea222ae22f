package restcatalog

import (
	"context"
	"net/http"
	"slices"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/internal/storage/remote"
)

// access returns the rights of a request's caller.
func (c *Catalog) access(q *call) (acl.Access, error) { return c.accessOf(q.r.Context()) }

func (c *Catalog) accessOf(ctx context.Context) (acl.Access, error) {
	if c.settings.Access == nil {
		return acl.Access{}, nil
	}
	access, err := c.settings.Access(ctx)
	if err != nil {
		return access, problemOf(err)
	}
	return access, nil
}

// findAuthorized looks a table up and checks an operation on its topic. A table whose topic the caller may not
// describe gets the same response as a missing one. That must be 404, because engines also ask for the names of their own
// views and of files, and give up after a 403.
func (c *Catalog) findAuthorized(
	q *call, op acl.Operation, namespace, name string,
) (*remote.Tier, metadata.Table, error) {
	access, err := c.access(q)
	if err != nil {
		return nil, metadata.Table{}, err
	}

	tier, entry, err := c.find(namespace, name)
	if err != nil || !access.AllowsTopic(entry.Topic) { // A hidden table must not get a faster response either.
		c.revalidate(q.r.Context(), namespace)
		tier, entry, err = c.find(namespace, name)
	}
	if err != nil {
		return nil, metadata.Table{}, err
	}

	denied := access.Check("catalog", op, acl.Topic, entry.Topic)
	switch {
	case denied == nil:
		return tier, entry, nil
	case access.AllowsTopic(entry.Topic):
		return nil, metadata.Table{}, problem{http.StatusForbidden, "ForbiddenException", denied.Error()}
	}
	return nil, metadata.Table{}, noTable(namespace + "." + name)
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
