package viewcatalog

import (
	"context"
	"slices"

	"github.com/korvet-io/korvet/internal/metadata/views"
	"github.com/korvet-io/korvet/internal/query/engine"
	"github.com/korvet-io/korvet/internal/query/result"
	"github.com/korvet-io/korvet/internal/query/sqltext"
)

var (
	// listingWords are in every query that reads DuckDB's lists of tables, and columnWords in those that read their columns.
	listingWords = []string{"information_schema", "show", "duckdb_views", "duckdb_columns", "pg_class", "pg_views", "pg_attribute"}
	columnWords  = []string{"columns", "duckdb_columns", "pg_attribute", "all"}
)

// unknownColumns stand for those of a view that has not been described, as DuckDB has them for a table that it has not loaded.
var unknownColumns = []result.Column{{Name: "__", Type: "INTEGER"}}

// listedFor returns the plain views that a query should find in DuckDB's catalog. Materialized ones are there as tables.
func (c *Catalog) listedFor(ctx context.Context, script sqltext.Script, set views.Set) (listed []engine.ListedView, _ error) {
	mentions := func(words []string) bool {
		return script.MentionsAny(func(name string) bool { return slices.Contains(words, name) })
	}
	if !mentions(listingWords) {
		return nil, nil
	}

	r, err := c.Read(ctx, set, ToDescribe)
	if err != nil {
		return nil, err
	}
	listsColumns := mentions(columnWords)
	for _, v := range r.Readable() {
		if v.IsMaterialized() {
			continue
		}

		view := engine.ListedView{Name: v.Name, Columns: unknownColumns}
		if listsColumns {
			if columns, err := c.Columns(ctx, set, v.Name); err == nil { // DESCRIBE gives the cause.
				view.Columns = columns
			}
		}
		listed = append(listed, view)
	}
	return listed, nil
}

// Columns returns those of a view in a set, with DuckDB's types, if the security.Caller in ctx may read it.
func (c *Catalog) Columns(ctx context.Context, set views.Set, name string) ([]result.Column, error) {
	r, err := c.Read(ctx, set, ToDescribe)
	if err != nil {
		return nil, err
	}

	v, err := r.Find(ctx, name)
	if err != nil {
		return nil, err
	} else if v == nil {
		return nil, invalid(ErrMissing, "view %.100q does not exist", name)
	}
	_, columns, err := r.Embed(ctx, v)
	return columns, err
}
