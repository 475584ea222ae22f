package catalog

import (
	"context"
	"fmt"
	"hash/fnv"
	"slices"
	"sync/atomic"
	"time"

	"github.com/apache/iceberg-go"
	"golang.org/x/sync/errgroup"

	"github.com/korvet-io/korvet/internal/config/redact"
	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
)

// Source knows the tables that the caller in a context may read. It is safe for concurrent use.
type Source interface {
	// TableNames lists them. Each name stands for a live and a copied table.
	TableNames(ctx context.Context) ([]string, error)
	// TableSchema returns the columns that a query would see now.
	TableSchema(ctx context.Context, name string, isLive bool) (*iceberg.Schema, error)
}

const (
	liveSchema      = "public"
	liveSchemaOID   = 2200
	copiedSchema    = "copied"
	copiedSchemaOID = 2201

	// firstOID is where PostgreSQL's own objects end. The last is below 2^31, since some clients keep OIDs signed.
	firstOID = 16384
	oidPairs = (1<<31 - firstOID) / 2

	// These bound the work of listing the columns for one query.
	concurrentLoads = 4
	tableTimeout    = 10 * time.Second
	listingTimeout  = time.Minute
	maxColumns      = 75_000 // Their JSON fits into a user's part of the engine's queue.
)

var errTooManyColumns = sqlstate.New(sqlstate.ProgramLimitExceeded, "there are too many tables to list all their columns").
	WithHint("Name the tables, as in WHERE table_name = 'trips'.")

// table is a row of the view korvet_tables.
type table struct {
	OID       int64
	Schema    string
	SchemaOID int64
	Name      string
}

// column is a row of the view korvet_columns.
type column struct {
	Owner    int64
	Position int
	Name     string
	Type     uint32
	Modifier int32
}

// numberTables gives each live table an even OID, and its copied table the next. The OID is a hash of the name, so all
// brokers agree on it. If two hashes collide, the later name takes the next free pair.
func numberTables(names []string) (tables []table) {
	taken := map[int64]bool{}
	for _, name := range slices.Sorted(slices.Values(names)) {
		hash := fnv.New64a()
		hash.Write([]byte(name))
		pair := int64(hash.Sum64() % oidPairs)
		for taken[pair] {
			pair = (pair + 1) % oidPairs
		}
		taken[pair] = true

		oid := firstOID + 2*pair
		tables = append(tables, table{oid, liveSchema, liveSchemaOID, name}, table{oid + 1, copiedSchema, copiedSchemaOID, name})
	}
	return tables
}

// loadColumns fails if none of the tables can be read. Otherwise it gives an unreadable table one column whose name is
// the cause, so that the table neither looks empty nor hides the others.
func loadColumns(ctx context.Context, source Source, tables []table) ([]column, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, listingTimeout, errTooManyColumns)
	defer cancel()

	columns := make([][]column, len(tables))
	failures := make([]error, len(tables))
	var count atomic.Int64
	var group errgroup.Group
	group.SetLimit(concurrentLoads)
	for i, t := range tables {
		group.Go(func() error {
			if ctx.Err() != nil || count.Load() > maxColumns {
				return nil
			}
			columns[i], failures[i] = loadTable(ctx, source, t)
			count.Add(int64(len(columns[i])))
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
			columns[i] = []column{newColumn(tables[i], 1, "error: "+redact.Text(err.Error()), iceberg.PrimitiveTypes.String)}
		}
	}
	return slices.Concat(columns...), nil
}

func loadTable(ctx context.Context, source Source, t table) (columns []column, _ error) {
	ctx, cancel := context.WithTimeout(ctx, tableTimeout)
	defer cancel()

	schema, err := source.TableSchema(ctx, t.Name, t.Schema == liveSchema)
	if err != nil {
		return nil, fmt.Errorf("read the columns of %s.%s: %w", t.Schema, t.Name, err)
	}
	for i, field := range schema.Fields() {
		columns = append(columns, newColumn(t, i+1, field.Name, field.Type))
	}
	return columns, nil
}
