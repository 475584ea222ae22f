package upkeep_test

import (
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/cleanup"
	objectstore "github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/objstore/storetest"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/remote"
	"github.com/korvet-io/korvet/internal/storage/worker/tiertest"
	"github.com/korvet-io/korvet/internal/storage/worker/upkeep"
)

type nopObserver struct{}

func (nopObserver) TablesKept(_, _, _, _ map[string]int64) {}
func (nopObserver) MisfitsOpen(map[string]int64)           {}
func (nopObserver) UpkeepDone(string, int)                 {}
func (nopObserver) UpkeepFailed(string)                    {}

func newMaintainer(c *tiertest.Rig, s objectstore.Store, redis *redisstream.Store) *upkeep.Maintainer {
	c.Helper()
	tier := tiertest.Tier(c, c.Root, c.Tables, s)
	return upkeep.New(upkeep.Dependencies{
		Redis: redis, Times: remote.NewReader(tier, remote.NewReaderSettings(config.Defaults()), nil), Observer: nopObserver{},
		Log: slog.New(slog.DiscardHandler),
		Tables: func(topic uuid.UUID) (*tables.Table, bool) {
			e, ok := c.Tables.Find(topic)
			return tier.Table(e), ok
		},
		Settings: func() upkeep.Settings {
			return upkeep.Settings{
				Snapshots: cleanup.Rules{MaxAge: time.Hour, MinCount: 1, MaxCount: 2}, NoMerge: true,
				OrphanAge: time.Hour,
			}
		},
	})
}

// Retention raises the log start in Redis and then removes files from the table, and a worker may crash at any point in
// between. The table must still hold each unexpired record once, and the next worker must reach the same result.
func TestCrashDuringTableRetentionKeepsUnexpiredRecords(t *testing.T) {
	tiertest.OnEachStore(t, func(t *testing.T, c *tiertest.Rig) {
		c.Set.TargetFileBytes, c.Set.RowGroupBytes, c.Set.Threads = 4000, 2000, 1
		number := 0
		try := func(commands, operations int, how storetest.How) (died bool) {
			number++
			p := c.Tiered(fmt.Sprintf("r%d", number), map[string]string{
				"local.retention.ms": "60000", "retention.ms": "-1",
			})
			c.Topics.List = c.Topics.List[len(c.Topics.List)-1:]
			for _, age := range []time.Duration{4 * time.Hour, 3 * time.Hour, time.Hour} {
				p.AddSealed(40, age, 50)
				c.Storage.Copier, c.Storage.Maintainer = c.Copier(c.LocalStore), nil
				c.Tick()
			}
			c.Tick()
			c.Holds(p, 0, 120)
			p.ExpectOffsets(0, 120, 120)
			p.Topic.Config.RetentionMs = (2 * time.Hour).Milliseconds()
			m := c.NewCrashingWorker(commands, operations, how)
			m.Storage.Maintainer = newMaintainer(c, m.Store, m.LocalStore)
			died = m.RunTicks(c, 4)
			if v := p.Status(); v.LogStart > 80 {
				t.Fatalf("the log starts at %d, but the unexpired records begin at 80", v.LogStart)
			}
			rows := c.Rows(p)
			if n := len(rows); n < 40 || rows[n-1].Offset != 119 || rows[0].Offset != int64(120-n) {
				t.Fatalf("%d rows are in the table", n)
			}
			c.Storage = c.Worker("1/next")
			c.Storage.Gone = func(string) bool { return true }
			c.Storage.Copier, c.Storage.Maintainer = c.Copier(c.LocalStore), newMaintainer(c, c.Plain, c.LocalStore)
			for range 4 {
				if err := c.Storage.RunOnce(t.Context()); err != nil {
					t.Fatal(err)
				}
			}
			c.Holds(p, 80, 120)
			p.ExpectOffsets(80, 120, 120)
			return died
		}
		tiertest.AtEachCrash(t, tiertest.CrashPoints{Every: 8, Least: 8}, tiertest.CrashPoints{Every: 12, Least: 12},
			try)
	})
}
