package restcatalog

import (
	"context"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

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

// TableSchema returns the columns of a live or a copied table, if the caller in ctx may read it.
func (c *Catalog) TableSchema(ctx context.Context, name string, isLive bool) (*iceberg.Schema, error) {
	access, err := c.accessOf(ctx)
	if err != nil {
		return nil, err
	}
	tier, entry, err := c.find(c.settings.Namespace, name)
	if err != nil {
		return nil, err
	}
	if !access.Allows(acl.Read, acl.Topic, entry.Topic) || (isLive && c.settings.Live == nil) {
		return nil, noTable(c.settings.Namespace + "." + name)
	}

	if !isLive {
		state, err := tier.Table(entry).State(ctx)
		if err != nil {
			return nil, problemOf(err)
		}
		return state.Schema(), nil
	}

	// A load pays for its work afterwards. Without waiting for its turn here, a listing of many tables would leave a debt
	// that holds up all other queries.
	if err := c.sync(ctx, access, name); err != nil {
		return nil, problemOf(err)
	}
	view, err := c.settings.Live().Load(ctx, entry)
	if err != nil {
		return nil, problemOf(err)
	}
	parsed, err := table.ParseMetadataBytes(view.Metadata)
	if err != nil {
		return nil, err
	}
	return parsed.CurrentSchema(), nil
}
