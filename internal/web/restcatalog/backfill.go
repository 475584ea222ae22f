package restcatalog

import (
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/notices"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/metadata"
)

// withBackfill returns the metadata of a copied table, with notices.BackfillProperty if a column lacks values. A pending
// column that no file has yet leaves the primary one as complete as it was, but times must not be compared as its text.
func (c *Catalog) withBackfill(q *call, entry metadata.Table, s *tables.State) ([]byte, error) {
	columns := tables.TypedColumns(s.Metadata())
	if len(columns) == 0 {
		return s.Raw(), nil
	}
	files, err := c.tier().Table(entry).Files(q.r.Context(), s)
	if err != nil {
		return nil, err
	}

	format := typedcolumns.Format{RawValues: true} // Fields that the topic's format will add have no column yet.
	if topic := c.topicOf(q.r.Context(), entry); topic != nil {
		format.Defaults = topic.Config.ColumnFormat().Defaults
	}

	_, incomplete := tables.LacksValues(files, s, format)
	needsView := slices.ContainsFunc(s.Columns(typedcolumns.Limits{}).Replacements(), func(r typedcolumns.Replacement) bool {
		getsTimes := func(c typedcolumns.Column) bool { return typedcolumns.ParsesTimes(&c.Column, &r.Pending.Column) }
		return slices.ContainsFunc(r.Earlier, getsTimes) || files.Any(func(f *manifest.File) bool { return f.HasNewerColumn(r) })
	})

	if len(incomplete) == 0 && !needsView {
		return s.Raw(), nil
	}
	return withProperties(s.Raw(), func(properties map[string]string) { notices.SetBackfill(properties, incomplete) })
}
