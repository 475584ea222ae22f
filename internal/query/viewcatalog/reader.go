package viewcatalog

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/config/endpoint"
	"github.com/korvet-io/korvet/internal/metadata/views"
	"github.com/korvet-io/korvet/internal/query/engine"
	"github.com/korvet-io/korvet/internal/query/result"
	"github.com/korvet-io/korvet/internal/query/sqltext"
	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// Use says why views are read.
type Use int

// The uses.
const (
	ToRun Use = iota + 1
	// ToDescribe needs only the columns. So a materialized view that has no result yet stands for its query.
	ToDescribe
)

// maxExpansionBytes bounds the text that views add to one query.
const maxExpansionBytes = engine.MaxTranslationBytes

// Reader collects the views of one query, with the rights of its caller. It is not safe for concurrent use.
type Reader struct {
	// Zone is the one in which views of PostgreSQL's dialect compute. It is UTC at first.
	Zone *time.Location

	catalog *Catalog
	set     views.Set
	caller  security.Caller
	access  acl.Access
	use     Use

	found      map[string]*views.View
	expanding  []string // the views whose definitions are being added, the outermost first
	views      engine.Views
	bytes      int
	isVolatile bool
}

// Read returns a reader of a set, for the security.Caller in ctx.
func (c *Catalog) Read(ctx context.Context, set views.Set, use Use) (*Reader, error) {
	access, err := c.access(ctx)
	return &Reader{
		Zone: time.UTC, catalog: c, set: set, caller: security.CallerFrom(ctx), access: access, use: use, found: map[string]*views.View{},
	}, err
}

// Views returns what the query needs for the names that have been added.
func (r *Reader) Views() engine.Views { return r.views }

// IsVolatile reports whether one of those views is a Translation that IsVolatile.
func (r *Reader) IsVolatile() bool { return r.isVolatile }

// Readable returns the views that the caller may name, sorted by their names.
func (r *Reader) Readable() (readable []*views.View) {
	for _, name := range r.set.Names() {
		if r.access.Allows(acl.Read, acl.Topic, name) {
			readable = append(readable, r.set[name])
		}
	}
	return readable
}

// Find returns a view that the caller may read, or nil if the caller sees none of that name. If IsFilled is true for the view,
// its rows are the columns of its Result in the live table of that name. Otherwise they are those of its query.
func (r *Reader) Find(ctx context.Context, name string) (*views.View, error) {
	name = strings.ToLower(name)
	if v := r.found[name]; v != nil {
		return v, nil
	}

	v := r.set[name]
	if v == nil {
		return nil, nil
	}
	if err := r.access.Check("sql", acl.Read, acl.Topic, name); err != nil {
		if !r.access.AllowsTopic(name) {
			return nil, nil
		}
		return nil, denied(name, err)
	}
	if t := r.catalog.topicNamed(name); t != nil && !t.Config.MaterializedView {
		return nil, invalid(ErrExists, "%s is the name of both a view and the topic %s: rename or drop the view", name, t.Name)
	}

	if v.IsMaterialized() && r.use == ToRun {
		var err error
		v, err = r.findResult(ctx, v)
		if err != nil {
			return nil, err
		}
	}
	r.found[name] = v
	return v, nil
}

// IsFilled reports whether a view is materialized, and its topic has a whole result.
func IsFilled(v *views.View) bool {
	return v.IsMaterialized() && v.Materialization.Result != nil && v.Materialization.Result.IsComplete
}

// Add lets the query name the views among some names, and those that they use.
func (r *Reader) Add(ctx context.Context, names ...string) error {
	for _, name := range names {
		v, err := r.Find(ctx, name)
		switch {
		case err != nil:
			return err
		case v == nil || r.hasDefinition(v.Name):
		case IsFilled(v):
			err = r.define(r.catalog.resultOf(v))
		default:
			err = within(v.Name, r.AddQuery(ctx, v, v.Name))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *Reader) hasDefinition(name string) bool {
	return slices.ContainsFunc(r.views.Definitions, func(d engine.Definition) bool { return d.Name == name })
}

// resultOf returns a definition that shows a materialized view's table without Kafka's columns.
func (c *Catalog) resultOf(v *views.View) engine.Definition {
	var columns []string
	for _, column := range v.Materialization.Result.Columns {
		columns = append(columns, sqltext.Identifier(column.Name))
	}

	table := sqltext.Identifier(c.liveNamespace()) + "." + sqltext.Identifier(v.Name)
	return engine.Definition{Name: v.Name, SQL: "SELECT " + strings.Join(columns, ", ") + " FROM " + table + " AS t", HidesTable: true}
}

func (c *Catalog) liveNamespace() string { return c.settings.Namespace + endpoint.LiveSuffix }

// AddQuery lets the query name a view's own query, even if the view is materialized or not in the set.
func (r *Reader) AddQuery(ctx context.Context, v *views.View, name string) error {
	_, err := r.addQuery(ctx, v, name)
	return err
}

// addQuery returns the names that the view uses.
func (r *Reader) addQuery(ctx context.Context, v *views.View, name string) (uses []string, _ error) {
	if slices.Contains(r.expanding, v.Name) {
		return nil, invalid(ErrBadValue, "a view cannot use itself: %s uses %s", strings.Join(r.expanding, " uses "), v.Name)
	}
	r.expanding = append(r.expanding, v.Name)
	defer func() { r.expanding = r.expanding[:len(r.expanding)-1] }()

	if v.Dialect == views.DuckDB {
		if err := r.Add(ctx, v.Uses...); err != nil {
			return nil, err
		}
		return v.Uses, r.define(engine.Definition{Name: name, Columns: v.ColumnNames, SQL: v.Query})
	}

	translation, err := r.catalog.settings.Translate(ctx, r, v)
	if err != nil {
		return nil, err
	}
	r.views.Tables = append(r.views.Tables, translation.Tables...)
	r.isVolatile = r.isVolatile || translation.IsVolatile
	return translation.Uses, r.define(engine.Definition{Name: name, SQL: translation.SQL})
}

func (r *Reader) define(d engine.Definition) error {
	r.bytes += len(d.SQL)
	if r.bytes > maxExpansionBytes {
		return invalid(nil, "the query's views have more than %d MiB of SQL: materialize some of them", maxExpansionBytes>>20)
	}
	r.views.Definitions = append(r.views.Definitions, d)
	return nil
}

// Embed adds a view that Find has returned, for a query in another dialect. It returns the SQL that stands for the view in
// FROM, which no name in that query can hide, and the view's columns with DuckDB's types.
func (r *Reader) Embed(ctx context.Context, v *views.View) (sql string, _ []result.Column, _ error) {
	if err := r.Add(ctx, v.Name); err != nil {
		return "", nil, err
	}

	alias := "view " + v.Name
	query := "FROM " + sqltext.Identifier(v.Name)
	if !r.hasDefinition(alias) {
		if err := r.define(engine.Definition{Name: alias, SQL: query}); err != nil {
			return "", nil, err
		}
	}
	columns, err := r.describe(ctx, query, v.Uses)
	return sqltext.Identifier(alias), columns, within(v.Name, err)
}

// describe returns the columns of a query on the views that have been added. They follow from the query's text and from the
// columns of its tables, so the engine is told to fail if those change before the query runs.
func (r *Reader) describe(ctx context.Context, query string, uses []string) ([]result.Column, error) {
	queries := r.catalog.settings.Engine
	reach, err := r.set.Reach(uses)
	if err != nil {
		return nil, invalid(ErrBadValue, "%v", err)
	}

	key := queries.Around(r.views, query)
	isCacheable := len(sqltext.QualifiedNames(key, sqltext.CatalogAlias(r.catalog.settings.Namespace), r.catalog.settings.Namespace)) == 0
	for _, name := range reach.Tables {
		table, err := queries.LoadTable(ctx, name, true)
		if err != nil { // DuckDB will give the cause, or else does not need the table.
			isCacheable = false
			continue
		}

		columns, _ := json.Marshal(table.Columns) // They were decoded from JSON.
		key += fmt.Sprintf("\x00%s\x00%s", name, columns)
		r.views.Tables = append(r.views.Tables, table)
	}

	find := func() ([]result.Column, error) {
		return queries.Describe(ctx, engine.Query{Text: query, Views: r.views})
	}
	if !isCacheable {
		return find()
	}
	return r.catalog.columns.get(key, find)
}
