package tiertest

import (
	"hash/crc32"
	"os"
	"testing"

	objectstore "github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/objstore/storetest"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker"
	"github.com/korvet-io/korvet/internal/storage/worker/workertest"
)

// long reports whether the tests that take minutes are enabled.
var long = os.Getenv("KORVET_TEST_LONG") != ""

// OnEachStore runs a test with the remote tier in a directory and, in long mode, also on an S3 server.
func OnEachStore(t *testing.T, test func(t *testing.T, c *Rig)) {
	t.Run("file", func(t *testing.T) { test(t, New(t)) })
	if !long {
		return
	}
	t.Run("s3", func(t *testing.T) {
		s3 := storetest.Start(t)
		root := s3.Location() + "/tier"
		plain, err := objectstore.Open(t.Context(), root, s3.Options(""))
		if err != nil {
			t.Fatal(err)
		}
		test(t, On(workertest.New(t), root, plain))
	})
}

// AtEach calls dies with increasing crash points until the worker survives. In short mode it advances by every, from a
// start that differs between tests. The test fails if there were fewer than least crash points.
func AtEach(t *testing.T, what string, every, least int, dies func(n int) bool) {
	t.Helper()
	step := 1
	if !long {
		step = every
	}
	n := int(crc32.ChecksumIEEE([]byte(t.Name()+what)) % uint32(step))
	for dies(n) {
		n += step
	}
	t.Logf("died after up to %d %s", n-step, what)
	if n < least {
		t.Errorf("died after up to %d %s only", n-step, what)
	}
}

// CrashingWorker is a worker that crashes after a number of Redis commands or object store operations. Nothing that it
// starts afterwards has any effect.
type CrashingWorker struct {
	Storage    *worker.Storage
	LocalStore *redisstream.Store // the worker's connection to Redis, through Fuse
	Fuse       *workertest.Fuse
	Store      *storetest.Cut
}

// Never is a limit that no worker reaches.
const Never = 1 << 30

// CrashPoints holds the arguments every and least of AtEach.
type CrashPoints struct{ Every, Least int }

// AtEachCrash runs AtEach for each kind of crash: after a Redis command, before a store operation, and after a store
// operation whose response is lost. It first checks that the worker survives without a crash.
func AtEachCrash(t *testing.T, commands, operations CrashPoints,
	dies func(commands, operations int, how storetest.How) bool) {
	t.Helper()
	if dies(Never, Never, storetest.Before) {
		t.Fatal("the worker died without an injected failure")
	}
	AtEach(t, "commands to Redis", commands.Every, commands.Least,
		func(n int) bool { return dies(n, Never, storetest.Before) })
	AtEach(t, "operations of the store", operations.Every, operations.Least,
		func(n int) bool { return dies(Never, n, storetest.Before) })
	AtEach(t, "operations of the store, the last without a response", operations.Every, operations.Least,
		func(n int) bool { return dies(Never, n, storetest.After) })
}

// NewCrashingWorker returns a worker that crashes at the given limits. how selects whether its last store operation
// takes effect.
func (c *Rig) NewCrashingWorker(commands, operations int, how storetest.How) *CrashingWorker {
	m := &CrashingWorker{Fuse: workertest.NewFuse(c, c.Redis.Addr(), commands), Store: storetest.NewCut(c.Plain)}
	localStore := workertest.OpenLocalStore(c, m.Fuse.URI())
	m.Fuse.Blown = func() { m.Store.Limit(0, storetest.Before, nil) }
	m.Store.Limit(operations, how, m.Fuse.Blow)
	m.LocalStore = localStore
	m.Storage = newWorker(c.Rig, "1/crashing", localStore)
	m.Storage.Gone = func(string) bool { return true }
	m.Storage.Copier = c.Copier(localStore)
	m.Storage.Copier.Tables = c.TablesOn(m.Store)
	m.Storage.Copier.Objects = c.ObjectsOn(m.Store)
	return m
}

// RunTicks runs a number of ticks, reports whether the worker crashed, and disconnects it.
func (m *CrashingWorker) RunTicks(c *Rig, ticks int) (died bool) {
	for range ticks {
		_ = m.Storage.RunOnce(c.Context()) // the test checks the resulting state
	}
	died = m.Fuse.Dead() || m.Store.Dead()
	m.Fuse.Blow()
	return died
}
