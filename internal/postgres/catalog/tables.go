package catalog

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/korvet-io/korvet/internal/config/redact"
	"github.com/korvet-io/korvet/internal/metadata/views"
	"github.com/korvet-io/korvet/internal/postgres/builtin"
	"github.com/korvet-io/korvet/internal/postgres/settings"
	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
	"github.com/korvet-io/korvet/internal/query/engine"
)

// This file lists the tables, the views and their columns for the system relations.

const (
	systemSchema   = "pg_catalog"
	standardSchema = "information_schema"

	// firstOID is where PostgreSQL's own objects end. The last is below 2^31, since some clients keep OIDs signed.
	firstOID = 16384
	oidPairs = (1<<31 - firstOID) / 2

	// These bound the work of listing the columns for one query.
	concurrentLoads = 4
	tableTimeout    = 10 * time.Second
	listingTimeout  = time.Minute
	maxColumns      = 75_000 // Their JSON fits into a user's part of the engine's queue.

	// maxListings of columns run at a time. They come before the engine's queue, so its limits do not bound their memory.
	maxListings = 8
)

var errTooManyColumns = sqlstate.New(sqlstate.ProgramLimitExceeded, "there are too many tables to list all their columns").
	WithHint("Name the tables, as in WHERE table_name = 'trips'.")

// errColumnsInView keeps the listing of a view's columns from depending on itself.
var errColumnsInView = builtin.Unsupported("a view that reads the columns of tables from the system catalogs")

type schema struct {
	oid  uint32
	name string
}

var (
	liveSchema   = schema{2200, settings.LiveSchema}
	copiedSchema = schema{2201, settings.CopiedSchema}
	schemas      = []schema{{11, systemSchema}, liveSchema, copiedSchema, {13000, standardSchema}}
)

// table is any relation in pg_class.
type table struct {
	oid    uint32
	schema schema
	name   string

	view  *views.View  // nil for a topic's table. An index has the view that it is on.
	index *views.Index // nil unless this is an index
}

// kind is pg_class.relkind.
type kind string

const (
	topicsTable      kind = "r"
	plainView        kind = "v"
	materializedView kind = "m"
	viewIndex        kind = "i"
)

func (t table) kind() kind {
	switch {
	case t.view == nil:
		return topicsTable
	case t.index != nil:
		return viewIndex
	case t.view.IsMaterialized():
		return materializedView
	}
	return plainView
}

func (t table) hasIndexes() bool { return t.kind() == materializedView && len(indexesOf(t.view)) > 0 }

type column struct {
	owner    *table
	position int
	name     string
	typ      types.Type
}

func (r *Reading) listTables() ([]table, error) {
	names, err := r.source.TableNames(r.ctx)
	if err != nil {
		return nil, fmt.Errorf("list the tables: %w", err)
	}
	readable, err := r.readableViews()
	return withViews(names, readable), err
}

// tablesOf returns a new list of the tables of some kinds.
func (r *Reading) tablesOf(kinds ...kind) ([]table, error) {
	all, err := r.tables()
	return slices.DeleteFunc(slices.Clone(all), func(t table) bool { return !slices.Contains(kinds, t.kind()) }), err
}

// numberTables gives each live table an even OID, and its copied table the next. The OID is a hash of the name, so all
// brokers agree on it. If two hashes collide, the later name takes the next free pair.
func numberTables(names []string) (tables []table) {
	taken := map[uint32]bool{}
	for _, name := range slices.Sorted(slices.Values(names)) {
		hash := fnv.New64a()
		hash.Write([]byte(name))
		pair := uint32(hash.Sum64() % oidPairs)
		for taken[pair] {
			pair = (pair + 1) % oidPairs
		}
		taken[pair] = true

		oid := firstOID + 2*pair
		tables = append(tables, table{oid: oid, schema: liveSchema, name: name}, table{oid: oid + 1, schema: copiedSchema, name: name})
	}
	return tables
}

// listColumns returns those of the tables that the statement may show.
func (r *Reading) listColumns() ([]column, error) {
	if r.statement.Use == ToTranslate {
		return nil, errColumnsInView
	}

	all, err := r.tables()
	if err != nil {
		return nil, err
	}
	mayShow := columnFilter(r.statement, slices.ContainsFunc(all, table.hasIndexes))
	shown := slices.DeleteFunc(slices.Clone(all), func(t table) bool { return !mayShow(t) })

	if err := r.listings.Acquire(r.ctx, 1); err != nil {
		return nil, err
	}
	defer r.listings.Release(1)
	return r.loadColumns(shown)
}

// loadColumns fails if none of the tables can be read. Otherwise it gives an unreadable table one column whose name is
// the cause, so that the table neither looks empty nor hides the others.
func (r *Reading) loadColumns(tables []table) ([]column, error) {
	ctx, cancel := context.WithTimeoutCause(r.ctx, listingTimeout, errTooManyColumns)
	defer cancel()
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)

	columns := make([][]column, len(tables))
	failures := make([]error, len(tables))
	var count atomic.Int64
	var group errgroup.Group
	group.SetLimit(concurrentLoads)
	for i := range tables {
		group.Go(func() error {
			if ctx.Err() != nil || count.Load() > maxColumns {
				return nil
			}
			columns[i], failures[i] = r.columnsOf(ctx, &tables[i])
			count.Add(int64(len(columns[i])))
			if errors.Is(failures[i], engine.ErrStoreDown) {
				stop(failures[i])
			}
			return nil
		})
	}
	_ = group.Wait() // The errors are in failures.

	switch {
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case count.Load() > maxColumns:
		return nil, errTooManyColumns
	case len(tables) > 0 && !slices.Contains(failures, nil):
		return nil, failures[0]
	}

	for i, err := range failures {
		if err != nil {
			columns[i] = []column{{&tables[i], 1, "error: " + redact.Text(err.Error()), types.Text}}
		}
	}
	return slices.Concat(columns...), nil
}

func (r *Reading) columnsOf(ctx context.Context, t *table) (columns []column, _ error) {
	ctx, cancel := context.WithTimeout(ctx, tableTimeout)
	defer cancel()

	read := r.topicColumns
	if t.view != nil {
		read = r.viewColumns
	}
	fields, err := read(ctx, t)
	if err != nil {
		return nil, fmt.Errorf("read the columns of %s.%s: %w", t.schema.name, t.name, err)
	}

	for i, field := range fields {
		columns = append(columns, column{t, i + 1, field.Name, field.Type})
	}
	return columns, nil
}

func (r *Reading) topicColumns(ctx context.Context, t *table) (fields []types.Field, _ error) {
	columns, err := r.source.ListColumns(ctx, t.name, t.schema == liveSchema)
	if err != nil {
		return nil, err
	}
	for _, field := range columns {
		fields = append(fields, types.Field{Name: field.Name, Type: typeOf(field.Type)})
	}
	return fields, nil
}
