// Package catalog finds the relations that a query names: the topics' tables, the views, and PostgreSQL's system catalogs.
package catalog

import (
	"cmp"
	"context"
	"sync"

	"github.com/apache/iceberg-go"
	"github.com/sqlc-dev/oliphant/ast"
	"golang.org/x/sync/semaphore"

	"github.com/korvet-io/korvet/internal/config/endpoint"
	"github.com/korvet-io/korvet/internal/postgres/builtin"
	"github.com/korvet-io/korvet/internal/postgres/compile"
	"github.com/korvet-io/korvet/internal/postgres/settings"
	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/query/engine"
	"github.com/korvet-io/korvet/internal/query/viewcatalog"
)

// Source knows the tables that the caller in a context may read. It is safe for concurrent use.
type Source struct {
	// TableNames lists them. Each name stands for a live and a copied table.
	TableNames func(ctx context.Context) ([]string, error)
	// LoadTable is engine.Engine.LoadTable.
	LoadTable func(ctx context.Context, name string, isLive bool) (*engine.Table, error)
	// ListColumns is engine.Engine.ListColumns.
	ListColumns func(ctx context.Context, name string, isLive bool) ([]iceberg.NestedField, error)
}

// Catalog is safe for concurrent use.
type Catalog struct {
	source   Source
	listings *semaphore.Weighted
}

// New returns the catalog of a source's tables.
func New(source Source) *Catalog { return &Catalog{source, semaphore.NewWeighted(maxListings)} }

// Session is what the system functions tell about a connection.
type Session struct {
	Database, User string
	ProcessID      int32
	Settings       settings.Settings
	// ReadViews returns a reader of the views that the session sees, or nil if there are none. It must be safe for
	// concurrent use, unless the statement is ToTranslate.
	ReadViews func(viewcatalog.Use) (*viewcatalog.Reader, error)
}

// Statement is what the catalog is read for.
type Statement struct {
	Tree       *ast.Node
	Parameters []compile.Parameter
	Use        Use
}

// Use says why a statement is compiled.
type Use int

// The uses.
const (
	ToRun       Use = iota + 1
	ToDescribe      // The system relations need no rows.
	ToTranslate     // It is a view, for DuckDB's dialect. There is no Tree.
)

// Reading is the catalog as one statement sees it. It implements compile.Catalog and builtin.Extension.
type Reading struct {
	*Catalog
	ctx       context.Context
	session   Session
	env       *builtin.Env
	statement Statement

	// Each of these asks the source at most once.
	tables    func() ([]table, error)
	columns   func() ([]column, error)
	needViews func() error
	// reader is nil before needViews, and if there are no views.
	reader *viewcatalog.Reader
	// These keep what a statement may need many times.
	listed      map[*systemRelation]listing
	directories map[uint32]*directory        // by the OID of their type
	embeddings  map[string]*compile.Relation // by the names of their views

	// Tables are those of topics that the statement reads, for engine.Translation.
	Tables []*engine.Table
}

// Read returns the catalog for one compilation of a statement, and makes it the extension of env.
func (c *Catalog) Read(ctx context.Context, session Session, env *builtin.Env, statement Statement) *Reading {
	r := &Reading{
		Catalog: c, ctx: ctx, session: session, env: env, statement: statement,
		listed: map[*systemRelation]listing{}, directories: map[uint32]*directory{}, embeddings: map[string]*compile.Relation{},
	}
	r.tables = sync.OnceValues(r.listTables)
	r.columns = sync.OnceValues(r.listColumns)
	r.needViews = sync.OnceValue(r.openViews)
	env.Extension = r
	return r
}

// Relation implements compile.Catalog.
func (r *Reading) Relation(database, schema, name string) (*compile.Relation, error) {
	if database != "" && database != r.session.Database {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "cross-database references are not implemented: %s.%s.%s", database, schema, name)
	}

	if system := findSystemRelation(schema, name); system != nil {
		return r.systemTable(system)
	}

	// The schemas also have their names in korvet's own SQL.
	switch cmp.Or(schema, r.session.Settings.Schema()) {
	case settings.LiveSchema, r.session.Database + endpoint.LiveSuffix:
		return r.liveRelation(name)
	case settings.CopiedSchema, r.session.Database:
		return r.topicTable(settings.CopiedSchema, name)
	case systemSchema, standardSchema:
		return nil, sqlstate.New(sqlstate.UndefinedTable, "korvet's catalog does not have %s.%s", schema, name)
	}
	return nil, sqlstate.New(sqlstate.UndefinedTable, "relation %q does not exist", schema+"."+name)
}
