package restcatalog

import (
	"context"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// TableNames lists the tables that the caller in ctx may read, including those of topics that were just created.
func (c *Catalog) TableNames(ctx context.Context) (names []string, _ error) {
	access, err := c.accessOf(ctx)
	if err != nil {
		return nil, err
	}
	if c.settings.Live != nil {
		if err := c.sync(ctx, access, ""); err != nil {
			return nil, err
		}
	}

	_, list, err := c.list()
	for _, t := range list {
		if access.Allows(acl.Read, acl.Topic, t.Topic) {
			names = append(names, t.Name)
		}
	}
	return names, err
}

// FindTable returns the table that a query finds by a name, which may be its topic's or in another case. It returns the zero
// value if this process knows no such table.
func (c *Catalog) FindTable(name string) metadata.Table {
	_, entry, _ := c.find(c.settings.Namespace, name)
	return entry
}
