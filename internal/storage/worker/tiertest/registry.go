package tiertest

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"testing"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/metadata"
	objectstore "github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/remote"
	"github.com/korvet-io/korvet/internal/storage/worker/copying"
)

// Registry is an in-memory table registry with one table per topic incarnation.
type Registry struct {
	Schemas Schemas // of the records in these tables

	mu   sync.Mutex
	Root string
	List []metadata.Table
}

// EnsureTable and CoverTable implement copying.TableRegistry.
func (r *Registry) EnsureTable(_ context.Context, t *metadata.Topic) (metadata.Table, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, e := range r.List {
		if e.TopicID == t.ID {
			return e, nil
		}
	}
	e := metadata.Table{Name: t.Name, Topic: t.Name, TopicID: t.ID, Copied: 1}
	e.Location = fmt.Sprintf("%s/%s-%d", r.Root, t.Name, len(r.List))
	r.List = append(r.List, e)
	return e, nil
}

func (r *Registry) CoverTable(_ context.Context, t metadata.Table, partition int32) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i := range r.List {
		if e := &r.List[i]; e.Location == t.Location {
			e.Copied = max(e.Copied, partition+2)
		}
	}
	return nil
}

// MayHave reports whether the table may have records of a partition.
func (r *Registry) MayHave(ref partition.Ref) bool {
	e, ok := r.Find(ref.ID)
	return ok && ref.Partition < e.Copied-1
}

// Find returns the table of a topic.
func (r *Registry) Find(id uuid.UUID) (metadata.Table, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, e := range r.List {
		if e.TopicID == id {
			return e, true
		}
	}
	return metadata.Table{}, false
}

// TableOf and Tables implement remote.Registry.
func (r *Registry) TableOf(id uuid.UUID) (metadata.Table, bool) { return r.Find(id) }

// FindTable implements remote.Registry.
func (r *Registry) FindTable(_ context.Context, id uuid.UUID) (metadata.Table, bool, error) {
	table, found := r.TableOf(id)
	return table, found, nil
}

func (r *Registry) Tables() []metadata.Table { return r.List }

// Tier opens the remote tier at a root location.
func Tier(t testing.TB, root string, list *Registry, s objectstore.Store) *remote.Tier {
	t.Helper()
	tier, err := remote.Open(context.Background(), remote.Settings{Path: root, Namespace: "korvet"}, list,
		chain.NoHint{}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	tier.Store, tier.Schemas = s, &list.Schemas
	return tier
}

// Tables returns the copier's view of the tables at a root location.
func Tables(t testing.TB, root string, list *Registry, s objectstore.Store) copying.Tables {
	t.Helper()
	return copying.NewTables(Tier(t, root, list, s), list,
		func(ctx context.Context, table *tables.Table, t *metadata.Topic) error {
			return table.Create(ctx, tables.Incarnation{Topic: t.Name, ID: t.ID.String()}, nil)
		})
}
