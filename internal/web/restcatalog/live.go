package restcatalog

import (
	"context"
	"net/http"
	"strings"

	"github.com/korvet-io/korvet/internal/config/endpoint"
	"github.com/korvet-io/korvet/internal/iceberg/tables/overlay"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// LiveTables shows tables together with their uncopied records; live.Tables implements it. It is safe for concurrent
// use.
type LiveTables interface {
	// Sync makes the remote tier's registry current for the tables that a name may stand for, or for all if it is empty.
	// It stores nothing for a topic that mayRead refuses.
	Sync(ctx context.Context, name string, mayRead func(topic string) bool) error
	// Load returns a view with every record that was readable before the last Sync.
	Load(ctx context.Context, entry metadata.Table, form overlay.Form) (*overlay.View, error)
	// LoadTogether returns InMemory views of one moment, by their tables' locations. With an error, it may return some or none.
	LoadTogether(ctx context.Context, entries []metadata.Table) (map[string]*overlay.View, error)
	// AwaitCopy returns once the table itself has every record that was acknowledged before. An error has its cure.
	AwaitCopy(ctx context.Context, entry metadata.Table) error
}

// namespaces returns the names of the catalog's namespaces.
func (c *Catalog) namespaces() []string {
	if c.settings.Live == nil {
		return []string{c.settings.Namespace}
	}
	return []string{c.settings.Namespace, c.settings.Namespace + endpoint.LiveSuffix}
}

func (c *Catalog) isLive(namespace string) bool {
	return c.settings.Live != nil && strings.EqualFold(dotted(namespace), c.settings.Namespace+endpoint.LiveSuffix)
}

// syncLive lets a request in the live namespace find a table that another broker has just created.
func (c *Catalog) syncLive(ctx context.Context, q *call, name string) error {
	if !c.isLive(q.names[0]) {
		return nil
	}
	access, err := c.access(q)
	if err != nil {
		return err
	}
	return c.sync(ctx, access, name)
}

func (c *Catalog) sync(ctx context.Context, access acl.Access, name string) error {
	if _, err := c.tables(); err != nil {
		return err
	}
	mayRead := func(topic string) bool { return access.Allows(acl.Read, acl.Topic, topic) }
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	return c.settings.Live().Sync(ctx, name, mayRead)
}

// findLive returns the table that a request in the live namespace names, if the caller may read it.
func (c *Catalog) findLive(ctx context.Context, q *call) (metadata.Table, error) {
	if err := c.syncLive(ctx, q, q.names[1]); err != nil {
		return metadata.Table{}, err
	}
	_, entry, err := c.findAuthorized(q, acl.Read, q.names[0], q.names[1])
	return entry, err
}

func (c *Catalog) loadLive(q *call) error {
	ctx, cancel := context.WithTimeout(q.r.Context(), readTimeout)
	defer cancel()

	entry, err := c.findLive(ctx, q)
	if err != nil {
		return err
	}
	view, err := c.viewOf(ctx, entry)
	if err != nil {
		return err
	}
	if c.confirmColumns(q, entry, view.Location) {
		return nil
	}

	raw, err := c.liveMetadata(q, entry, view)
	if err != nil {
		return err
	}
	return c.writeTable(q, entry, view.Location, raw)
}

// viewOf loads a table in the form that its reader needs. One of the broker's own queries keeps its first view of a table.
func (c *Catalog) viewOf(ctx context.Context, entry metadata.Table) (*overlay.View, error) {
	pins := overlay.PinsIn(ctx)
	if view := pins.View(entry.Location); view != nil {
		return view, nil
	}
	if !endpoint.IsQuery(ctx) {
		return c.settings.Live().Load(ctx, entry, overlay.Stored)
	}

	view, err := c.settings.Live().Load(ctx, entry, overlay.InMemory)
	if err != nil {
		return nil, err
	}
	return pins.Add(entry.Location, view), nil
}

// refuseLiveCommit is the response to every commit in the live namespace.
func (c *Catalog) refuseLiveCommit() problem {
	return problem{
		http.StatusForbidden, "ForbiddenException",
		"live tables are read-only: change the table of the same name in the namespace " + c.settings.Namespace,
	}
}
