// Package extcatalog keeps the remote tier's tables in an external catalog: an Iceberg REST catalog, a database, AWS
// Glue or a Hive metastore. The catalog's commit is then the commit point.
package extcatalog

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/catalog"
	iceio "github.com/apache/iceberg-go/io"
	"github.com/apache/iceberg-go/table"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/fileio"
	"github.com/korvet-io/korvet/internal/objstore"
)

// Types lists the supported catalog types.
var Types = []string{"rest", "sql", "glue", "hive"}

// Settings configure the external catalog.
type Settings struct {
	Type       string // one of Types
	URI        string
	Properties map[string]string // the Iceberg library's properties: warehouse, credential, token, scope ...
	Timeout    time.Duration     // of one request, 0: DefaultTimeout
}

// Catalog is an external catalog. It connects on first use, and is safe for concurrent use.
type Catalog struct {
	settings Settings
	secrets  []*regexp.Regexp // removed from errors
	opening  chan struct{}    // a lock, held while the client is created
	opened   atomic.Pointer[catalog.Catalog]
	calls    chan struct{} // a semaphore for Hive metastore calls
}

// Open returns a catalog without connecting to it. For catalog types where the client writes the metadata files, they
// are written to objects.
func Open(s Settings, objects objstore.Store) (*Catalog, error) {
	if !slices.Contains(Types, s.Type) {
		return nil, fmt.Errorf("open catalog: type %q is not one of %s", s.Type, strings.Join(Types, ", "))
	}
	if !hasDrivers {
		return nil, errors.New("open catalog: this binary was built with -tags nocatalogs")
	}
	s.Properties = maps.Clone(s.Properties)
	if s.Properties == nil {
		s.Properties = map[string]string{}
	}
	secrets := secretPatterns(&s)
	if s.Type == "sql" {
		if err := s.parseDatabaseURI(); err != nil {
			return nil, fmt.Errorf("open catalog: %w", err)
		}
	}
	if s.Timeout <= 0 {
		s.Timeout = DefaultTimeout
	}
	registerStore(objects)
	return &Catalog{
		settings: s, secrets: secrets, opening: make(chan struct{}, 1), calls: make(chan struct{}, maxHiveCalls),
	}, nil
}

// parseDatabaseURI translates a database URL into a driver, a dialect and a data source name.
func (s *Settings) parseDatabaseURI() error {
	scheme, rest, _ := strings.Cut(s.URI, "://")
	driver, dialect := "", ""
	switch scheme {
	case "sqlite":
		driver, dialect = "sqlite", "sqlite"
		s.URI = sqliteSource(rest)
	case "postgres", "postgresql":
		driver, dialect = "pg", "postgres"
		s.URI = "postgres://" + rest
	case "mysql":
		driver, dialect = "mysql", "mysql"
		s.URI = rest
	default:
		return errors.New("the URI must be sqlite:///file, postgres://... or " +
			"mysql://user:password@tcp(host:port)/database")
	}
	s.Properties[driverKey], s.Properties[dialectKey] = driver, dialect
	return nil
}

// sqliteSource makes connections wait up to 10 s for a locked database, unless the URI says otherwise. Write
// transactions lock at their start, because SQLite does not wait when one that has already read needs the lock.
func sqliteSource(source string) string {
	file, query, _ := strings.Cut(source, "?")
	if !strings.Contains(query, "_timeout") {
		query += "&_busy_timeout=10000"
	}
	if !strings.Contains(query, "_txlock") {
		query += "&_txlock=immediate"
	}
	return file + "?" + strings.TrimPrefix(query, "&")
}

var registerOnce sync.Once

// registerStore makes the Iceberg library use our object store. The library's registry is global, with one entry per
// scheme.
func registerStore(objects objstore.Store) {
	registerOnce.Do(func() {
		for _, scheme := range []string{"s3", "gs", "abfs", "abfss", "hdfs"} {
			if !slices.Contains(iceio.GetRegisteredSchemes(), scheme) {
				iceio.Register(scheme, func(ctx context.Context, _ *url.URL, _ map[string]string) (iceio.IO, error) {
					return fileio.New(context.WithoutCancel(ctx), objects), nil
				})
			}
		}
	})
}

// Table is one table of the catalog.
func (c *Catalog) Table(namespace, name string) chain.Catalog {
	return &catalogTable{catalog: c, name: table.Identifier{namespace, name}}
}

// catalogTable implements chain.Catalog.
type catalogTable struct {
	catalog *Catalog
	name    table.Identifier
}

// loaded is a table's metadata and its location.
type loaded struct {
	metadata table.Metadata
	location string
}

func loadedFrom(t *table.Table, err error) (loaded, error) {
	if err != nil {
		return loaded{}, err
	}
	return loaded{t.Metadata(), t.MetadataLocation()}, nil
}

// Load implements chain.Catalog.
func (t *catalogTable) Load(ctx context.Context) (table.Metadata, string, error) {
	l, err := request(ctx, t.catalog, func(ctx context.Context, cat catalog.Catalog) (loaded, error) {
		return loadedFrom(cat.LoadTable(ctx, t.name))
	})
	if errors.Is(err, catalog.ErrNoSuchTable) || errors.Is(err, catalog.ErrNoSuchNamespace) {
		err = fmt.Errorf("%w: %w", chain.ErrNoTable, err)
	}
	return l.metadata, l.location, err
}

// Create implements chain.Catalog.
func (t *catalogTable) Create(ctx context.Context, m table.Metadata) (table.Metadata, string, error) {
	l, err := request(ctx, t.catalog, func(ctx context.Context, cat catalog.Catalog) (loaded, error) {
		return t.create(ctx, cat, m)
	})
	if errors.Is(err, catalog.ErrTableAlreadyExists) {
		err = fmt.Errorf("%w: %w", chain.ErrConflict, err)
	}
	if err != nil {
		return nil, "", err
	}
	if got := l.metadata; !got.CurrentSchema().Equals(m.CurrentSchema()) ||
		objstore.Plain(got.Location()) != objstore.Plain(m.Location()) || got.Version() != 2 {
		return nil, "", fmt.Errorf("the catalog created a different table than requested: at %s, format %d, %s",
			got.Location(), got.Version(), got.CurrentSchema())
	}
	return l.metadata, l.location, nil
}

func (t *catalogTable) create(ctx context.Context, cat catalog.Catalog, m table.Metadata) (loaded, error) {
	namespaceProps := iceberg.Properties{}
	if t.catalog.settings.Type == "hive" { // Hive requires a location for each database
		namespaceProps["location"] = m.Location()[:strings.LastIndexByte(m.Location(), '/')]
	}
	err := cat.CreateNamespace(ctx, t.name[:1], namespaceProps)
	if err != nil && !errors.Is(err, catalog.ErrNamespaceAlreadyExists) {
		// A caller that may not create namespaces is denied even if an administrator has created this one.
		if exists, _ := cat.CheckNamespaceExists(ctx, t.name[:1]); !exists {
			return loaded{}, fmt.Errorf("create namespace %s: %w", t.name[0], err)
		}
	}
	spec, properties := m.PartitionSpec(), maps.Clone(m.Properties())
	properties["format-version"] = "2"
	return loadedFrom(cat.CreateTable(ctx, t.name, m.CurrentSchema(), catalog.WithLocation(m.Location()),
		catalog.WithPartitionSpec(&spec), catalog.WithSortOrder(m.SortOrder()), catalog.WithProperties(properties)))
}

// Commit implements chain.Catalog.
func (t *catalogTable) Commit(
	ctx context.Context, required []table.Requirement, updates []table.Update,
) (table.Metadata, string, error) {
	l, err := request(ctx, t.catalog, func(ctx context.Context, cat catalog.Catalog) (loaded, error) {
		m, location, err := cat.CommitTable(ctx, t.name, required, updates)
		return loaded{m, location}, err
	})
	switch {
	case errors.Is(err, errUnreachable):
		err = fmt.Errorf("%w: %w", chain.ErrNotSent, err)
	case errors.Is(err, table.ErrCommitFailed):
		err = fmt.Errorf("%w: %w", chain.ErrConflict, err)
	}
	return l.metadata, l.location, err
}

// Drop implements chain.Catalog.
func (t *catalogTable) Drop(ctx context.Context) error {
	_, err := request(ctx, t.catalog, func(ctx context.Context, cat catalog.Catalog) (struct{}, error) {
		return struct{}{}, cat.DropTable(ctx, t.name)
	})
	if errors.Is(err, catalog.ErrNoSuchTable) {
		return nil
	}
	return err
}
