// Package catalog finds the relations that a query names: the topics' tables, and PostgreSQL's system catalogs.
package catalog

import (
	"context"

	"github.com/korvet-io/korvet/internal/config/endpoint"
	"github.com/korvet-io/korvet/internal/postgres/builtin"
	"github.com/korvet-io/korvet/internal/postgres/compile"
	"github.com/korvet-io/korvet/internal/postgres/settings"
	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/query/engine"
)

// Source knows the tables that the caller in a context may read. It is safe for concurrent use.
type Source struct {
	// TableNames lists them. Each name stands for a live and a copied table.
	TableNames func(ctx context.Context) ([]string, error)
	// LoadTable is engine.Engine.LoadTable.
	LoadTable func(ctx context.Context, name string, isLive bool) (*engine.Table, error)
}

// Catalog is safe for concurrent use.
type Catalog struct{ source Source }

// New returns the catalog of a source's tables.
func New(source Source) *Catalog { return &Catalog{source} }

// Session is what the system functions tell about a connection.
type Session struct {
	Database, User string
	ProcessID      int32
	Settings       settings.Settings
}

// Reading is the catalog as one statement sees it. It implements compile.Catalog.
type Reading struct {
	*Catalog
	ctx     context.Context
	session Session
	env     *builtin.Env

	// Tables are those of topics that the statement reads, for engine.Translation.
	Tables []*engine.Table
}

// Read returns the catalog for one compilation of a statement.
func (c *Catalog) Read(ctx context.Context, session Session, env *builtin.Env, _ compile.Statement, _ []compile.Parameter) *Reading {
	return &Reading{Catalog: c, ctx: ctx, session: session, env: env}
}

// Relation implements compile.Catalog.
func (r *Reading) Relation(database, schema, name string) (*compile.Relation, error) {
	if database != "" && database != r.session.Database {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "cross-database references are not implemented: %s.%s.%s", database, schema, name)
	}

	// The schemas also have their names in korvet's own SQL.
	switch schema {
	case "":
		return r.topicTable(r.session.Settings.Schema(), name)
	case settings.LiveSchema, r.session.Database + endpoint.LiveSuffix:
		return r.topicTable(settings.LiveSchema, name)
	case settings.CopiedSchema, r.session.Database:
		return r.topicTable(settings.CopiedSchema, name)
	}
	return nil, sqlstate.New(sqlstate.UndefinedTable, "relation %q does not exist", schema+"."+name)
}
