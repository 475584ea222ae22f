package catalog

import (
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/metadata/views"
	"github.com/korvet-io/korvet/internal/postgres/builtin"
	"github.com/korvet-io/korvet/internal/postgres/compile"
	"github.com/korvet-io/korvet/internal/postgres/settings"
	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/query/engine"
	"github.com/korvet-io/korvet/internal/query/sqltext"
	"github.com/korvet-io/korvet/internal/query/sqltype"
	"github.com/korvet-io/korvet/internal/query/viewcatalog"
)

// This file makes relations of views.

// Definition is the catalog as a view's query sees it, in which a name without a schema is always in the live one. It
// implements compile.Catalog.
type Definition struct {
	reading *Reading
	// Uses has the names of the views and the live tables that have been found in the view's own text.
	Uses []string
}

// Define returns a view of PostgreSQL's dialect for the compiler, and its catalog.
func (r *Reading) Define(v *views.View) (*compile.View, *Definition) {
	d := &Definition{reading: r}
	return &compile.View{Name: v.Name, Query: v.Query, ColumnNames: v.ColumnNames, Catalog: d}, d
}

// Relation implements compile.Catalog.
func (d *Definition) Relation(database, schema, name string) (*compile.Relation, error) {
	if schema == "" && findSystemRelation(schema, name) == nil {
		schema = settings.LiveSchema
	}

	relation, err := d.reading.Relation(database, schema, name)
	if err == nil && relation.Schema == settings.LiveSchema && !slices.Contains(d.Uses, relation.Name) {
		d.Uses = append(d.Uses, relation.Name)
	}
	return relation, err
}

// Views returns what the engine needs for the views that the statement reads.
func (r *Reading) Views() engine.Views {
	if r.reader == nil {
		return engine.Views{}
	}
	return r.reader.Views()
}

// openViews sets reader at the first need, so that a statement without relations does not wait for Redis.
func (r *Reading) openViews() (err error) {
	use := viewcatalog.ToRun
	if r.statement.Use == ToDescribe {
		use = viewcatalog.ToDescribe
	}

	reader, err := r.session.ReadViews(use)
	if err == nil {
		r.reader = reader
	}
	return err
}

// liveRelation returns a view, or else a topic's live table.
func (r *Reading) liveRelation(name string) (*compile.Relation, error) {
	v, err := r.findView(name)
	switch {
	case err != nil:
		return nil, err
	case v == nil:
		return r.topicTable(settings.LiveSchema, name)
	case viewcatalog.IsFilled(v):
		return r.resultTable(v)
	case v.Dialect == views.DuckDB:
		return r.embedded(v)
	}

	view, _ := r.Define(v)
	return &compile.Relation{Schema: settings.LiveSchema, Name: v.Name, View: view}, nil
}

// findView returns nil if the caller sees no view of that name.
func (r *Reading) findView(name string) (*views.View, error) {
	if err := r.needViews(); err != nil || r.reader == nil {
		return nil, err
	}
	return r.reader.Find(r.ctx, name)
}

// resultTable returns a materialized view's table without Kafka's columns.
func (r *Reading) resultTable(v *views.View) (*compile.Relation, error) {
	relation, err := r.topicTable(settings.LiveSchema, v.Name)
	if err != nil {
		return nil, err
	}

	all := relation.Columns
	relation.Columns = nil
	for _, wanted := range v.Materialization.Result.Columns {
		i := slices.IndexFunc(all, func(c compile.RelationColumn) bool { return strings.EqualFold(c.Name, wanted.Name) })
		if i < 0 {
			return nil, sqlstate.New(sqlstate.NotInPrerequisiteState, "the table of the materialized view %s lacks the column %q: try again",
				v.Name, wanted.Name)
		}
		relation.Columns = append(relation.Columns, compile.RelationColumn{Name: wanted.Name, Read: all[i].Read})
	}
	return relation, nil
}

// embedded returns a view of DuckDB's dialect, which the engine puts before the query.
func (r *Reading) embedded(v *views.View) (*compile.Relation, error) {
	if known := r.embeddings[v.Name]; known != nil {
		return known, nil
	}
	sql, columns, err := r.reader.Embed(r.ctx, v)
	if err != nil {
		return nil, err
	}

	relation := &compile.Relation{Schema: settings.LiveSchema, Name: v.Name, SQL: sql}
	for _, column := range columns {
		read := func(alias string) (builtin.Value, error) {
			return builtin.Import(alias+"."+sqltext.Identifier(column.Name), sqltype.Parse(column.Type), column.Name), nil
		}
		relation.Columns = append(relation.Columns, compile.RelationColumn{Name: column.Name, Read: read})
	}
	r.embeddings[v.Name] = relation
	return relation, nil
}
