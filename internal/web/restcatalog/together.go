package restcatalog

import (
	"context"
	"maps"
	"slices"

	"github.com/korvet-io/korvet/internal/config/endpoint"
	"github.com/korvet-io/korvet/internal/iceberg/tables/overlay"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security/acl"
)

type pinnedKey struct{}

// PinLive loads the live tables of one query together, and returns a context whose requests get those views. The
// requests are authorized as always, and they report a table that is missing, forbidden or unreadable. So the context
// is always valid, and an error only says why the tables may not fit together. A table that ctx has pinned stays as it is.
func (c *Catalog) PinLive(ctx context.Context, names []string) (context.Context, error) {
	if c.settings.Live == nil || len(names) == 0 {
		return ctx, nil
	}
	loading, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()

	entries, err := c.findReadable(loading, names)
	entries = slices.DeleteFunc(entries, func(entry metadata.Table) bool { return pinnedView(ctx, entry) != nil })
	if err != nil || len(entries) == 0 {
		return ctx, err
	}
	views, err := c.settings.Live().LoadTogether(loading, entries)

	pinned := map[string]*overlay.View{}
	maps.Copy(pinned, pinnedViews(ctx))
	maps.Copy(pinned, views)
	return context.WithValue(ctx, pinnedKey{}, pinned), err
}

// Pinned returns a live table that PinLive has put into ctx. Its view is nil if there is none of that name.
func (c *Catalog) Pinned(ctx context.Context, name string) (metadata.Table, *overlay.View) {
	entry := c.FindTable(name)
	return entry, pinnedView(ctx, entry)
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
	return pinnedViews(ctx)[entry.Location]
}

func pinnedViews(ctx context.Context) map[string]*overlay.View {
	views, _ := ctx.Value(pinnedKey{}).(map[string]*overlay.View)
	return views
}
