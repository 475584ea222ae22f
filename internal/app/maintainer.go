package app

import (
	"log/slog"
	"os"
	"strconv"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/cleanup"
	"github.com/korvet-io/korvet/internal/iceberg/tables/merge"
	"github.com/korvet-io/korvet/internal/operations/erasure"
	"github.com/korvet-io/korvet/internal/storage/worker/copying"
	"github.com/korvet-io/korvet/internal/storage/worker/upkeep"
)

const (
	// metadataBytes is the size of a table's metadata file above which snapshots are expired.
	metadataBytes = 512 << 10
	// mergeStepFiles is how much one merge step reads, in multiples of the target file size.
	mergeStepFiles = 4
)

// newMaintainer returns the maintainer of the remote tier's tables, or nil without a remote tier. Its merges share the
// copier's rate limit.
func (w *workerRole) newMaintainer(copier *copying.Copier, log *slog.Logger) *upkeep.Maintainer {
	p := w.parts
	if p.tier == nil {
		return nil
	}
	d := upkeep.Dependencies{
		Redis: p.localStore, Times: p.reader, Observer: p.metrics.Upkeep, Log: log,
		Keys: p.metrics.Upkeep, CompactRules: copier.CompactRules, Hold: p.store.Tables.Held,
		Settings: func() upkeep.Settings { return w.maintainerSettings(copier) },
		Tables: func(topic uuid.UUID) (*tables.Table, bool) {
			entry, ok := p.store.Tables.TableOf(topic)
			if !ok {
				return nil, false
			}
			return p.tier.Table(entry), true
		},
	}
	if p.replicas != nil {
		d.Replicas = p.replicas
	}
	d.Erase = w.newEraser(log).Continue
	if w.announcer != nil {
		d.Events = w.announcer
	}
	d.RestoreSettings = p.restoreSettings
	d.Speed, _ = strconv.Atoi(os.Getenv(upkeep.SpeedVariable)) // anything but a number leaves the normal speed
	return upkeep.New(d)
}

// newEraser returns what carries out the requests of korvet tables erase.
func (w *workerRole) newEraser(log *slog.Logger) *erasure.Worker {
	p := w.parts
	return &erasure.Worker{
		Namespace: p.cfg.Namespace, Redis: p.localStore, ClockIDs: p.cfg.Messages.Cluster, Log: log,
		MinGrace: p.cfg.Storage.Remote.MetadataAge, Hold: p.store.Tables.Held,
		Table: func(topic uuid.UUID) *tables.Table {
			entry, ok := p.store.Tables.TableOf(topic)
			if !ok {
				return nil
			}
			return p.tier.Table(entry)
		},
	}
}

func (w *workerRole) maintainerSettings(copier *copying.Copier) upkeep.Settings {
	p := w.parts
	r := &p.cfg.Storage.Remote
	u := &r.Upkeep
	return upkeep.Settings{
		NoMerge: !u.MergeEnabled, OrphanAge: u.OrphanMaxAge,
		DiskLow:  r.InDataDir && p.disk.Space().Low(),
		NoDelete: r.Catalog.Type != "korvet" && !r.Catalog.DeleteFiles,
		Snapshots: cleanup.Rules{
			MaxAge: u.SnapshotMaxAge, MinCount: u.SnapshotMinCount, MaxCount: u.SnapshotMaxCount,
			MaxBytes: metadataBytes,
		},
		Merge: merge.Rules{
			TargetBytes: int64(r.FileSize), MinFiles: u.MergeMinFiles, MaxBytes: mergeStepFiles * int64(r.FileSize),
			MaxLightFiles: u.MergeLightFiles, SplitHeads: u.MergeEnabled && u.MergeLightFiles > 0,
			Throttle: copier.Throttle, Admit: copier.Admit,
			Cluster: merge.ClusterRules{RunBytes: merge.RunBytes(int64(r.FileSize))},
			Limits:  copier.Settings().JSON,
			Options: datafile.Options{
				PageBytes: datafile.DefaultPageBytes, RowGroupBytes: int(r.RowGroupSize), KeyBloom: r.BloomFilter,
				CreatedBy: p.opt.Version, Turns: p.turns,
			},
		},
	}
}
