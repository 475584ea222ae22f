package model

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/cleanup"
	"github.com/korvet-io/korvet/internal/iceberg/tables/merge"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/objstore/storetest"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/remote"
	"github.com/korvet-io/korvet/internal/storage/worker/copying"
	"github.com/korvet-io/korvet/internal/storage/worker/tiertest"
	"github.com/korvet-io/korvet/internal/storage/worker/upkeep"
)

// remoteTier holds a program's remote tier settings and state.
type remoteTier struct {
	path       string
	wanted     bool         // the topic uses the remote tier, from creation or later
	ahead      atomic.Int64 // how far the store's clock is ahead of real time, in ns
	writtenAt  sync.Map     // location -> value of ahead when the object was written
	reads      remote.ReaderSettings
	copies     copying.Settings
	upkeep     upkeep.Settings
	indexBytes int64  // of the key index
	checked    string // the newest metadata file that was compared
}

func (t *remoteTier) String() string {
	return fmt.Sprintf("row groups of %d B, data files of %d B, at least %d are merged, read in stretches of %d rows",
		t.copies.RowGroupBytes, t.copies.TargetFileBytes, t.upkeep.Merge.MinFiles, t.reads.BlockRows)
}

// prepareTier picks random remote tier settings.
func (w *world) prepareTier() {
	w.opened++
	t := &w.remote
	t.path, t.wanted = fmt.Sprintf("file://%s/%d", w.dir, w.opened), w.rnd.IntN(3) > 0 || w.compacted
	t.reads = remote.NewReaderSettings(config.Defaults())
	t.reads.BlockRows = int64(1 + w.rnd.IntN(40))
	t.reads.CacheBytes = [...]int64{1, 64 << 10, 64 << 20}[w.rnd.IntN(3)]
	group := [...]int64{1 << 10, 16 << 10, 1 << 20}[w.rnd.IntN(3)]
	target := [...]int64{4 << 10, 32 << 10, 1 << 20}[w.rnd.IntN(3)]
	t.copies = copying.Settings{
		RowGroupBytes: group, TargetFileBytes: target, KeyBloom: w.rnd.IntN(2) == 0, Threads: 1 + w.rnd.IntN(3),
		MaxValueBytes: 16 << 20,
	}
	t.copies.SpillBytes = 64 << 20
	t.copies.MemoryBytes = [...]int64{0, 0, 2 << 10}[w.rnd.IntN(3)] // the last holds only a few keys at a time
	t.indexBytes = [...]int64{0, 4 << 10, 64 << 20}[w.rnd.IntN(3)]
	t.copies.JSON.Columns, t.copies.JSON.NameBytes = 8, 64
	t.upkeep = upkeep.Settings{
		OrphanAge: time.Hour, Snapshots: cleanup.Rules{
			MaxAge: time.Hour, MinCount: 1 + w.rnd.IntN(3), MaxCount: 20, MaxBytes: 512 << 10,
		},
		Merge: merge.Rules{
			TargetBytes: target, MinFiles: 2 + w.rnd.IntN(3), MaxBytes: 8 * target,
			Cluster: merge.ClusterRules{RunBytes: 500},
			Options: datafile.Options{
				PageBytes: 1 << (8 + w.rnd.IntN(10)), RowGroupBytes: int(group), CreatedBy: "model",
			},
		},
	}
}

// removeTier removes the program's files.
func (w *world) removeTier() {
	_ = os.RemoveAll(strings.TrimPrefix(w.remote.path, "file://"))
}

// clock returns the time of the store and of table maintenance, which the program can advance.
func (w *world) clock() time.Time { return time.Now().Add(time.Duration(w.remote.ahead.Load())) }

// tier is one process's handle on the remote tier.
type tier struct {
	*remote.Tier
	pausableStore *pausableStore
	cut           *storetest.Cut
}

// openTier opens the remote tier for a process.
func (w *world) openTier(log *slog.Logger) *tier {
	opened, err := remote.Open(w.ctx, remote.Settings{Path: w.remote.path, Namespace: "korvet", MetadataCache: 1 << 20},
		w.store.Tables, w.store.Tables.Hint(), log)
	if err != nil {
		panic(err) // opening our own directory cannot fail
	}
	opened.Schemas = &tiertest.Schemas{} // Random bytes can look like a schema's id.
	t := &tier{Tier: opened, pausableStore: &pausableStore{Store: opened.Store, remote: &w.remote, left: -1}}
	t.cut = storetest.NewCut(t.pausableStore)
	t.Now, t.Store = w.clock, t.cut
	return t
}

// SeekAppend uses a new reader each time: a reader's cache may delay retention, and the model is exact.
func (t *tier) SeekAppend(ctx context.Context, ref partition.Ref, ms, from int64) (int64, error) {
	return remote.NewReader(t.Tier, remote.NewReaderSettings(config.Defaults()), nil).SeekAppend(ctx, ref, ms, from)
}

// AfterAppend uses a new reader too.
func (t *tier) AfterAppend(ctx context.Context, ref partition.Ref, ms, from int64) (int64, error) {
	return remote.NewReader(t.Tier, remote.NewReaderSettings(config.Defaults()), nil).AfterAppend(ctx, ref, ms, from)
}

// table opens the topic's table with nothing cached, or returns nil if there is none.
func (w *world) table() (*tables.Table, metadata.Table) {
	entry, has := w.store.Tables.TableOf(w.topic.ID)
	if !has {
		return nil, entry
	}
	objects := w.openTier(slog.New(slog.DiscardHandler)).Store
	c := &chain.Chain{Store: objects, Hint: w.store.Tables.Hint(), Location: entry.Location, Now: w.clock}
	return tables.Open(c), entry
}

// leaving reports whether the next tick must drop the topic's table.
func (w *world) leaving() bool {
	_, has := w.store.Tables.TableOf(w.topic.ID)
	return has && !w.topic.Config.RemoteStorage && w.topic.Config.RemoteDeleteOnDisable
}

// Failures of copies and maintenance are logged, so these observers ignore them.
func (d *counters) FileCopied(time.Duration, error)                    {}
func (d *counters) SegmentsCopied(segments int, _ int64)               { d.archived.Add(int64(segments)) }
func (d *counters) TableTruncated(int64)                               {}
func (d *counters) ValuesUnfit(string, int64)                          {}
func (d *counters) CopyFailed(string)                                  {}
func (d *counters) CopyLag(map[string]int64, map[string]time.Duration) {}
func (d *counters) CopyLagOffsets(map[string]int64)                    {}
func (d *counters) MisfitsOpen(map[string]int64)                       {}
func (d *counters) TablesKept(_, _, _, _ map[string]int64)             {}
func (d *counters) UpkeepFailed(string)                                {}
func (d *counters) UpkeepDone(operation string, n int) {
	counts, _ := d.upkeep.LoadOrStore(operation, new(atomic.Int64))
	counts.(*atomic.Int64).Add(int64(n))
}

// upkeepText lists the maintenance operations performed.
func (d *counters) upkeepText() string {
	var b strings.Builder
	for _, operation := range []string{
		"drop", "trim", "merge", "supersede", "compact", "expire", "reclaim", "sweep", "engine", "off", "live",
		"copied task", "returned task", "failed task",
	} {
		if n, ok := d.upkeep.Load(operation); ok {
			fmt.Fprintf(&b, ", %s %d", operation, n.(*atomic.Int64).Load())
		}
	}
	return b.String()
}
