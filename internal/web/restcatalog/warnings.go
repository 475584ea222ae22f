package restcatalog

import (
	"context"
	"encoding/json"
	"time"

	"github.com/korvet-io/korvet/internal/config/endpoint"
	"github.com/korvet-io/korvet/internal/iceberg/notices"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/overlay"
	"github.com/korvet-io/korvet/internal/metadata"
)

// warningsTimeout is how long a query may wait for the warnings about one table.
const warningsTimeout = 5 * time.Second

// showsWarnings reports whether a request is from korvet sql or the query API. Other engines would ignore warnings, so
// they do not wait for them.
func (q *call) showsWarnings() bool {
	return endpoint.IsQuery(q.r.Context()) || q.r.Header.Get(endpoint.RelayHeader) != ""
}

// liveMetadata returns the metadata of a live table, with all warnings if the client shows them.
func (c *Catalog) liveMetadata(q *call, entry metadata.Table, view *overlay.View) []byte {
	if !q.showsWarnings() {
		return view.Metadata
	}

	s, err := c.tier().Table(entry).Remembered(q.r.Context()) // The view was just built on it.
	if err != nil {
		c.logNoWarnings(q, entry, err)
		return view.Metadata
	}
	return c.withWarnings(q, entry, s, &view.Difference, view.Metadata)
}

// copiedMetadata returns the metadata of a copied table, with its warnings and backfill if the client heeds them.
func (c *Catalog) copiedMetadata(q *call, entry metadata.Table, s *tables.State) ([]byte, error) {
	if !q.showsWarnings() {
		return s.Raw(), nil
	}

	raw, err := c.withBackfill(q, entry, s)
	if err != nil {
		return nil, err
	}
	return c.withWarnings(q, entry, s, nil, raw), nil
}

// withWarnings extends notices.Property in a table's metadata. A failure costs the query only its warnings.
func (c *Catalog) withWarnings(q *call, entry metadata.Table, s *tables.State, view *overlay.Difference, raw []byte) []byte {
	ctx, cancel := context.WithTimeout(q.r.Context(), warningsTimeout)
	defer cancel()

	found, err := c.caveats.Warnings(ctx, c.tier().Table(entry), s, view)
	if err != nil {
		c.logNoWarnings(q, entry, err)
	}
	if len(found) == 0 {
		return raw
	}

	extended, err := withProperties(raw, func(properties map[string]string) {
		var list []notices.Notice
		_ = json.Unmarshal([]byte(properties[notices.Property]), &list) // Only a live table has the property.
		text, _ := json.Marshal(append(list, found...))                 // This type always encodes.
		properties[notices.Property] = string(text)
	})
	if err != nil {
		c.logNoWarnings(q, entry, err)
		return raw
	}
	return extended
}

func (c *Catalog) logNoWarnings(q *call, entry metadata.Table, err error) {
	if q.r.Context().Err() == nil {
		c.log.Warn("cannot find all warnings for a query", "topic", entry.Topic, "error", err)
	}
}
