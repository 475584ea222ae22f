// Package remote gives access to the remote tier: the Iceberg tables of all topics below one location. It opens each
// table once and reads it by partition and offset. The table and file formats are in internal/iceberg.
package remote

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/schema"
)

// Registry maps topics to their tables. It is safe for concurrent use.
type Registry interface {
	// TableOf returns the table of a topic incarnation from cached metadata, or false if it has none.
	TableOf(topicID uuid.UUID) (metadata.Table, bool)
	// FindTable is TableOf after a refresh of that metadata.
	FindTable(ctx context.Context, topicID uuid.UUID) (metadata.Table, bool, error)
	// Tables lists the tables that belong to topics.
	Tables() []metadata.Table
}

// Settings configure the tier.
type Settings struct {
	Path      string // korvet.storage.remote.path: a URL
	Namespace string // korvet.namespace
	S3        objstore.S3
	// MetadataCache bounds the cached table metadata files, in bytes. 0 disables the cache.
	MetadataCache int64
	// Catalog returns a table's handle in an external catalog. It is nil if there is no external catalog.
	Catalog func(namespace, name string) chain.Catalog
}

// Tier opens the tables of topics. It is safe for concurrent use.
type Tier struct {
	Settings
	Store    objstore.Store
	Registry Registry
	Log      *slog.Logger
	// Now is the clock that is compared with the store's times.
	Now func() time.Time
	// Schemas is given to the tables. Set it before the first one is opened.
	Schemas schema.Source

	hint   chain.Hint
	cache  *chain.Cache
	mu     sync.Mutex
	opened map[string]*tables.Table // by location
}

// Open creates the object store's client. It reads no objects.
func Open(ctx context.Context, s Settings, r Registry, h chain.Hint, log *slog.Logger) (*Tier, error) {
	s.Path = strings.TrimRight(s.Path, "/")
	s.S3.Log = log
	objects, err := objstore.Open(ctx, s.Path, s.S3)
	if err != nil {
		return nil, fmt.Errorf("open remote tier: %w", err)
	}
	return &Tier{
		Settings: s, Store: objstore.Exclusive(objects, log), Registry: r, Log: log, Now: time.Now,
		hint: h, cache: chain.NewCache(s.MetadataCache), opened: map[string]*tables.Table{},
	}, nil
}

// Table returns the table of a registry entry. The table and its cached metadata are kept until Forget.
func (t *Tier) Table(e metadata.Table) *tables.Table {
	t.mu.Lock()
	defer t.mu.Unlock()
	table, ok := t.opened[e.Location]
	if !ok {
		c := &chain.Chain{
			Store: t.Store, Hint: t.hint, Location: e.Location, TopicID: e.TopicID.String(), Now: t.Now, Cache: t.cache,
		}
		if t.Catalog != nil {
			c.Catalog = t.Catalog(t.Namespace, e.Name)
		}
		table = tables.Open(c)
		table.Schemas = t.Schemas
		t.opened[e.Location] = table
	}
	return table
}

// Forget drops a table from the tier's cache.
func (t *Tier) Forget(e metadata.Table) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.opened, e.Location)
}
