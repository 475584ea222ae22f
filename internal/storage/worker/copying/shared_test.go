package copying_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/objstore/storetest"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/record/compress"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/storage/worker/tiertest"
)

func TestReconcilerDownloadsEachObjectOnce(t *testing.T) {
	for _, c := range []struct {
		spill int64
		files int
	}{{1 << 20, 1}, {3500, 2}, {1, 6}} { // an object has about 1,000 bytes
		r := tiertest.New(t)
		r.Set.SpillBytes, r.Set.SpillDir = c.spill, t.TempDir()
		store := storetest.NewCounting(r.Plain)
		r.Storage.Copier.Objects = r.ObjectsOn(store)
		parts := slices.Concat(r.Shared("a", 3, nil), r.Shared("b", 3, nil))
		for i := range 6 {
			r.AddObject(10, time.Hour-time.Duration(i)*time.Minute, parts...)
		}
		r.Tick()
		r.Reconciled(parts...)
		files, _ := r.Files(parts[4])
		if gets := len(store.Take()); gets != 6 || len(files) != c.files {
			t.Errorf("spill of %d bytes: %d GETs and %d files, want 6 and %d", c.spill, gets, len(files), c.files)
		}
		if left, err := os.ReadDir(r.Set.SpillDir); err != nil || len(left) > 0 {
			t.Errorf("the spill directory has %v, error %v", left, err)
		}
		r.Tick()
		parts[4].ExpectOffsets(0, 60, 60) // local retention does not keep references
	}
}

func TestEntriesOfAllKindsAreCopiedFromTheLogStart(t *testing.T) {
	c := tiertest.New(t)
	p := c.Shared("t", 1, map[string]string{
		"storage.compression.type": "gzip", "storage.compression.dictionary.enabled": "false",
	})[0]
	for range 2 {
		c.AddObject(5000, time.Hour, p)
		frame := compress.Gzip.Append(nil, []byte(tiertest.Value(p, p.Next)), nil)
		p.AddEntry(1, time.Hour, "value", frame)
		raw := tiertest.Batch(p, 7)
		batch.Stamp(raw, p.Next, 0)
		p.AddEntry(7, time.Hour, "batch", raw)
	}
	c.Do("HSET", p.Keys.Segments, "start", "3")
	c.Tick()
	c.Holds(p, 3, 10_016)
	c.Reconciled(p)
}

func TestBadObjectIsNamedAndHoldsUpOnlyItsPartition(t *testing.T) {
	for name, damage := range map[string]func(path string, data []byte) error{
		"missing": func(path string, _ []byte) error { return os.Remove(path) },
		"short":   func(path string, _ []byte) error { return os.Truncate(path, 10) },
		"changed": func(path string, data []byte) error { return os.WriteFile(path, make([]byte, len(data)), 0o600) },
	} {
		t.Run(name, func(t *testing.T) {
			c := tiertest.New(t)
			c.Set.SpillBytes = 450 // the bad partition alone would fill it
			parts := c.Shared("t", 2, nil)
			c.AddObject(10, 3*time.Hour, parts[0])
			location := c.AddObject(10, 2*time.Hour, parts[0])
			for range 3 {
				c.AddObject(10, 2*time.Hour, parts[0])
				c.AddObject(10, time.Hour, parts[1])
			}
			path := strings.TrimPrefix(location, "file://")
			data, err := os.ReadFile(path)
			if err != nil || damage(path, data) != nil {
				t.Fatalf("cannot damage %s: %v", path, err)
			}
			c.Tick()
			c.Holds(parts[0], 0, 10)
			c.Reconciled(parts[1])
			if c.Count(location) == 0 || c.Storage.Copier.Failing() == nil {
				t.Errorf("no failure names the object:\n%s", c.Logged)
			}
			if err := os.WriteFile(path, data, 0o600); err != nil {
				t.Fatal(err)
			}
			c.Tick()
			c.Reconciled(parts...)
		})
	}
}

func TestUnusableSpillDirectoryNamesItsSetting(t *testing.T) {
	c := tiertest.New(t)
	c.Set.SpillDir = os.DevNull + "/spill"
	c.AddObject(1, time.Hour, c.Shared("t", 1, nil)...)
	if c.Tick(); c.Count("korvet.storage.worker.spill.directory") != 1 {
		t.Errorf("the log has:\n%s", c.Logged)
	}
}

func TestNoSettingHoldsReferencesBack(t *testing.T) {
	c := tiertest.New(t)
	parts := slices.Concat(
		c.Shared("off", 1, map[string]string{"remote.log.copy.disable": "true"}),
		c.Shared("late", 1, map[string]string{
			"remote.copy.lag.ms": "86400000", "remote.storage.iceberg.target.lag.ms": "-1",
		}),
	)
	c.AddObject(10, 16*time.Minute, parts...)
	c.Tick()
	c.Reconciled(parts...)
}

func TestTopicDeletedDuringARoundLeavesTheOthersWhole(t *testing.T) {
	c := tiertest.New(t)
	kept, deleted := c.Shared("kept", 2, nil), c.Shared("deleted", 2, nil)
	c.AddObject(10, time.Hour, slices.Concat(kept, deleted)...)
	reached, proceed := make(chan struct{}), make(chan struct{})
	c.Set.Threads = 1
	c.Gated(".parquet", sync.OnceFunc(func() { close(reached); <-proceed }))
	done := make(chan error)
	go func() { done <- c.Storage.RunOnce(t.Context()) }()
	<-reached
	for _, p := range deleted {
		if err := c.LocalStore.Delete(t.Context(), p.Keys, p.Status().TopicID); err != nil {
			t.Error(err)
		}
	}
	close(proceed)
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	c.Topics.List = c.Topics.List[:1]
	c.Tick()
	c.Reconciled(kept...)
	if rows, err := c.Rows(deleted[0]), c.Storage.Copier.Failing(); len(rows) > 0 || deleted[0].Status().Open != 0 ||
		err != nil {
		t.Errorf("the deleted topic has %d rows and the registry %+v; the copier reports %v",
			len(rows), deleted[0].Status(), err)
	}
}

func TestFailoverDuringARoundCommitsNoLostReference(t *testing.T) {
	c := tiertest.New(t, "--appendonly", "no")
	p := c.Shared("t", 1, nil)[0]
	c.AddObject(10, time.Hour, p)
	c.Do("SAVE")
	p.Number = 9 // the records that will be lost have other values
	c.AddObject(10, time.Hour, p)
	p.Number, p.Next = 0, 10
	c.Gated(".parquet", sync.OnceFunc(func() {
		before := c.LocalStore.Identity()
		c.Redis.Kill()
		c.Redis.Restart()
		redistest.Eventually(t, "the other server", func() bool { return c.LocalStore.Identity() != before })
	}))
	_ = c.Storage.RunOnce(t.Context()) // the tick may meet the outage
	if rows := c.Rows(p); len(rows) > 0 {
		t.Fatalf("%d rows were committed across the failover", len(rows))
	}
	c.Client = c.Redis.Client()
	c.AddObject(15, time.Hour, p)
	c.Tick()
	c.Reconciled(p)
}

func TestReconcilerKilledAtAnyOperationCopiesAllOnce(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	t.Parallel()
	tiertest.OnEachStore(t, func(t *testing.T, c *tiertest.Rig) {
		c.Set.Threads, c.Set.SpillBytes = 1, 1
		number := 0
		try := func(commands, operations int, how storetest.How) (died bool) {
			number++
			c.Topics.List = nil
			parts := slices.Concat(c.Shared(fmt.Sprint("a", number), 1, nil), c.Shared(fmt.Sprint("b", number), 1, nil))
			c.AddObject(10, 2*time.Hour, parts...)
			c.AddObject(10, time.Hour, parts...)
			died = c.NewCrashingWorker(commands, operations, how).RunTicks(c, 2)
			for _, p := range parts {
				if v := p.Status(); v.LocalStart > v.TieredEnd ||
					v.TieredEnd > 0 && int64(len(c.Rows(p))) < v.TieredEnd {
					t.Fatalf("the last reconciled offset is ahead of the table: %+v", v)
				}
			}
			c.Storage = c.Worker("1/next")
			c.Storage.Gone = func(string) bool { return true }
			c.Storage.Copier = c.Copier(c.LocalStore)
			c.Tick()
			c.Tick()
			c.Reconciled(parts...)
			parts[0].ExpectOffsets(0, 20, 20)
			parts[1].ExpectOffsets(0, 20, 20)
			return died
		}
		tiertest.AtEachCrash(t, tiertest.CrashPoints{Every: 9, Least: 100}, tiertest.CrashPoints{Every: 4, Least: 20},
			try)
	})
}
