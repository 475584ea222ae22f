package restcatalog

import (
	"context"

	"github.com/korvet-io/korvet/internal/config/endpoint"
	"github.com/korvet-io/korvet/internal/iceberg/tables/overlay"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security/acl"
)

type pinnedKey struct{}

// PinLive loads the live tables of one query together, and returns a context whose requests get those views. The
// requests are authorized as always, and they report a table that is missing, forbidden or unreadable. So the context
// is always valid, and an error only says why the tables may not fit together.
func (c *Catalog) PinLive(ctx context.Context, names []string) (context.Context, error) {
	if c.settings.Live == nil || len(names) == 0 {
		return ctx, nil
	}
	loading, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()

	entries, err := c.findReadable(loading, names)
	if err != nil || len(entries) == 0 {
		return ctx, err
	}
	views, err := c.settings.Live().LoadTogether(loading, entries)
	return context.WithValue(ctx, pinnedKey{}, views), err
}

// findReadable returns the live tables among some names that the caller may read.
func (c *Catalog) findReadable(ctx context.Context, names []string) (entries []metadata.Table, _ error) {
	access, err := c.accessOf(ctx)
	if err != nil {
		return nil, err
	}

	only := ""
	if len(names) == 1 {
		only = names[0]
	}
	if err := c.sync(ctx, access, only); err != nil {
		return nil, err
	}

	for _, name := range names {
		_, entry, err := c.find(c.settings.Namespace+endpoint.LiveSuffix, name)
		if err == nil && access.Allows(acl.Read, acl.Topic, entry.Topic) {
			entries = append(entries, entry)
		}
	}
	return entries, nil
}

// pinnedView returns the view of a table that PinLive has put into ctx, or nil.
func pinnedView(ctx context.Context, entry metadata.Table) *overlay.View {
	views, _ := ctx.Value(pinnedKey{}).(map[string]*overlay.View)
	return views[entry.Location]
}
