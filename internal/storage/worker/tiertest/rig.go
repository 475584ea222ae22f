// Package tiertest provides a storage worker with a remote tier, for tests that span the worker's packages.
package tiertest

import (
	"context"
	"strings"
	"testing"
	"time"

	objectstore "github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/objstore/storetest"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/redis/replicatest"
	"github.com/korvet-io/korvet/internal/storage/dictionary"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker"
	"github.com/korvet-io/korvet/internal/storage/worker/copying"
	"github.com/korvet-io/korvet/internal/storage/worker/leases"
	"github.com/korvet-io/korvet/internal/storage/worker/workertest"
)

// Rig is a Redis with a storage worker that copies to tables below a directory.
type Rig struct {
	*workertest.Rig
	Storage *worker.Storage
	Root    string // parent location of the tables
	Tables  *Registry
	Plain   objectstore.Store // without fault injection
	Store   *storetest.Cut    // the worker's store, which a test can cut off
	Set     copying.Settings  // current copier settings
	Events  *Events
	Copied  *Observer
}

// New returns a rig with its own Redis, which is started with args.
func New(t *testing.T, args ...string) *Rig {
	t.Helper()
	return inDirectory(workertest.New(t, args...))
}

// WithReplica is like New for a Redis that has a replica.
func WithReplica(t *testing.T) (*Rig, replicatest.Pair) {
	t.Helper()
	redis := redistest.Start(t)
	pair := replicatest.Start(t, redis)
	return inDirectory(workertest.On(t, redis)), pair
}

func inDirectory(r *workertest.Rig) *Rig {
	r.Helper()
	plain, err := objectstore.Open(r.Context(), "file:///", objectstore.S3{})
	if err != nil {
		r.Fatal(err)
	}
	return On(r, "file://"+r.TempDir(), plain)
}

// On returns a rig on an existing Redis and object store.
func On(r *workertest.Rig, root string, plain objectstore.Store) *Rig {
	c := &Rig{
		Rig: r, Root: root, Plain: plain, Events: &Events{}, Copied: &Observer{Failures: map[string]int{}},
		Set: copying.Settings{
			RowGroupBytes: 1 << 20, TargetFileBytes: 8 << 20, Threads: 2, MaxValueBytes: 100 << 20, SpillBytes: 1 << 30,
		},
	}
	c.Tables = &Registry{Root: root}
	c.Store = storetest.NewCut(plain)
	c.Storage = c.Worker("1/a")
	c.Storage.Copier = c.Copier(c.LocalStore)
	c.Work = func(ctx context.Context) error { return c.Storage.RunOnce(ctx) }
	return c
}

// Worker makes a storage worker on the rig's Redis.
func (c *Rig) Worker(owner string) *worker.Storage { return Worker(c.Rig, owner) }

// Worker makes a storage worker without a remote tier.
func Worker(r *workertest.Rig, owner string) *worker.Storage {
	return newWorker(r, owner, r.LocalStore)
}

// newWorker returns a worker that reaches partitions through redis, and leases and dictionaries directly.
func newWorker(r *workertest.Rig, owner string, redis worker.Redis) *worker.Storage {
	return worker.NewStorage(
		worker.Settings{Namespace: "korvet", Owner: owner, Tick: time.Minute, Lease: 2 * time.Minute},
		worker.Dependencies{Topics: &r.Topics, Redis: redis,
			Leases: leases.Store{Client: r.LocalStore.Client}, Dictionaries: dictionary.RedisStore{Local: r.LocalStore},
			Observer: r.Seen, Log: r.Logger()},
	)
}

// Copier returns a copier from the given Redis to the rig's store.
func (c *Rig) Copier(redis *redisstream.Store) *copying.Copier {
	return copying.New(copying.Dependencies{
		Redis: redis, Tables: c.TablesOn(c.Store), Settings: func() copying.Settings { return c.Set },
		Observer: c.Copied, Events: c.Events, Log: c.Logger(), Version: "test", Objects: c.ObjectsOn(c.Store),
		Schemas: &c.Tables.Schemas,
	})
}

// TablesOn returns the rig's tables, accessed through another store.
func (c *Rig) TablesOn(s objectstore.Store) copying.Tables { return Tables(c, c.Root, c.Tables, s) }

// Tiered creates a tiered topic with one partition.
func (c *Rig) Tiered(name string, more map[string]string) *workertest.Part {
	c.Helper()
	configs := map[string]string{"remote.storage.enable": "true"}
	for k, v := range more {
		configs[k] = v
	}
	return c.Create(name, configs)
}

// Count returns how often a text occurs in the log.
func (c *Rig) Count(text string) int { return strings.Count(c.Logged.String(), text) }
