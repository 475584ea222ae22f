package restcatalog

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/korvet-io/korvet/internal/config/endpoint"
	"github.com/korvet-io/korvet/internal/iceberg/notices"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/overlay"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/query/caveats"
)

// showsWarnings reports whether a request is from korvet sql or the query API. Other engines would ignore warnings, so
// they do not wait for them.
func (q *call) showsWarnings() bool {
	return endpoint.IsQuery(q.r.Context()) || q.r.Header.Get(endpoint.RelayHeader) != ""
}

// liveMetadata returns the metadata of a live table, with all warnings if the client shows them.
func (c *Catalog) liveMetadata(q *call, entry metadata.Table, view *overlay.View) ([]byte, error) {
	if !q.showsWarnings() {
		return view.Metadata, nil
	}

	s, err := c.tier().Table(entry).Remembered(q.r.Context()) // The view was just built on it.
	if err != nil {
		return nil, err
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
	return c.withWarnings(q, entry, s, nil, raw)
}

// withWarnings sets notices.Property and notices.VerbatimProperty in a table's metadata. A query must not run without
// the first, since it says which queries would give a wrong answer.
func (c *Catalog) withWarnings(
	q *call, entry metadata.Table, s *tables.State, view *overlay.Difference, raw []byte,
) ([]byte, error) {
	ctx := q.r.Context()
	r := caveats.Request{Table: c.tier().Table(entry), State: s, View: view, Examine: endpoint.Examined(q.r.Header)}
	r.Skipped = func(err error) {
		if ctx.Err() == nil {
			c.log.Warn("cannot find all warnings for a query", "topic", entry.Topic, "error", err)
		}
	}
	if topic := c.topicOf(ctx, entry); topic != nil {
		r.Format = typedcolumns.Format(topic.Config.ColumnFormat())
		r.Accepted = topic.Config.AcceptedMisfits()
	}

	found, err := c.caveats.Find(ctx, r)
	if err != nil {
		return nil, fmt.Errorf("check the values of table %s: %w", entry.Topic, err)
	}
	if len(found.Warnings) == 0 && len(found.Verbatim.InRecords)+len(found.Verbatim.InCells) == 0 {
		return raw, nil
	}

	return withProperties(raw, func(properties map[string]string) {
		warnings, _ := json.Marshal(found.Warnings) // These types always encode.
		verbatim, _ := json.Marshal(found.Verbatim)
		properties[notices.VerbatimProperty] = string(verbatim)
		if len(found.Warnings) > 0 {
			properties[notices.Property] = string(warnings)
		}
	})
}

// topicOf returns nil if a table's topic cannot be read. No misfits then count as accepted.
func (c *Catalog) topicOf(ctx context.Context, entry metadata.Table) *metadata.Topic {
	if c.settings.Topic == nil {
		return nil
	}
	topic, _ := c.settings.Topic(ctx, entry.TopicID)
	return topic
}
