package upkeep

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/cleanup"
	"github.com/korvet-io/korvet/internal/iceberg/tables/evolve"
	"github.com/korvet-io/korvet/internal/iceberg/tables/expunge"
	"github.com/korvet-io/korvet/internal/iceberg/tables/merge"
	"github.com/korvet-io/korvet/internal/iceberg/tables/scan"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/storage/worker/lifecycle"
)

const (
	reclaimEvery = time.Hour
	sweepEvery   = 24 * time.Hour
	mergeEvery   = 10 * time.Minute
	rereadEvery  = time.Hour
	// lightMergePause follows a merge before light partitions are merged again. Their merges are otherwise checked at
	// every tick, and a short target lag would have them rewritten at each.
	lightMergePause = 3 * time.Minute
	// A table with more than crowdedFiles data files does not wait for a merge to be due. A short target lag would add
	// thousands meanwhile.
	crowdedFiles = 200
	// Merged files are at most retention.bytes / filesPerRetention, but that limit is never below minTargetBytes.
	filesPerRetention = 8
	minTargetBytes    = 64 << 10
	// minFileTime is how long a round may maintain files while the next round waits, so that short ticks still leave
	// time for merges.
	minFileTime = 10 * time.Second
	// stableFor is how long the worker's lease and the Redis instance must be unchanged before the routine deletion of
	// files. After a failover, files may be in use that this process does not know of. A low disk and an erasure cannot
	// wait that long, and have checks of their own.
	stableFor = time.Hour
)

// maintainInTurn maintains the files of tables, longest waiting first, until the next round is due. It does not run
// concurrently with retention, which would keep removing the oldest input of a long merge and so invalidate it.
func (m *Maintainer) maintainInTurn(ctx context.Context, jobs []*Job) {
	began := m.now()
	yield := func() bool { return m.roundWaits() && m.now().Sub(began) >= minFileTime }
	slices.SortStableFunc(jobs, func(a, b *Job) int {
		return m.topics[a.Topic.ID].lastMaintained.Compare(m.topics[b.Topic.ID].lastMaintained)
	})
	for _, job := range jobs {
		table, ok := m.Tables(job.Topic.ID)
		if !ok {
			continue
		}
		topic := m.topics[job.Topic.ID]
		topic.lastMaintained = m.now()
		operation, err := m.maintainFiles(ctx, table, job, topic, yield)
		if ctx.Err() != nil {
			return
		}
		if job.fenced(err) {
			continue
		}
		if err != nil || len(topic.unreadable) == 0 { // success by skipping unreadable files is not a recovery
			m.report(job.Topic.Name, &topic.filesFailed, operation, err)
		}
		if yield() {
			return
		}
	}
}

// maintainFiles runs the merges and file deletions that are due for one table. It returns the name of the operation
// that failed.
func (m *Maintainer) maintainFiles(
	ctx context.Context, table *tables.Table, job *Job, topic *topicState, yield func() bool,
) (operation string, err error) {
	s, err := table.Remembered(ctx)
	if errors.Is(err, chain.ErrNoTable) {
		return "", nil
	}
	if err != nil || job.logsLost(s) {
		return "table", err
	}
	settings := m.Settings()
	s, err = followTopic(ctx, table, s, job.Topic, settings.Merge.Limits, topic.poll)
	if ignoreConflict(err) != nil {
		return "table", err
	}
	if evolve.AwaitsConversion(s, &job.Topic.Config) { // Another commit has come first, so the next tick converts it.
		return "", nil
	}

	fence := job.Fence
	settings.Merge.Yield = yield
	settings.Merge.Typed = job.Topic.Config.RemoteTypedColumns || s.HasTypedColumns()
	settings.Merge.Declared = job.Topic.Config.DeclaredColumns()
	settings.Merge.Format = typedcolumns.Format(job.Topic.Config.ColumnFormat())
	settings.Merge.Reviews = job.allCopied(s)
	settings.Merge.DropValues = m.dropsValues(s, job.Topic)
	settings.Merge.Cluster = clusterRules(job, s, settings)

	// retention.bytes removes only whole files, so a partition exceeds that limit by up to one file.
	if c := &job.Topic.Config; c.Delete && c.RetentionBytes >= 0 {
		limit := max(c.RetentionBytes/filesPerRetention, minTargetBytes)
		settings.Merge.TargetBytes = min(settings.Merge.TargetBytes, limit)
	}

	if erasure := expunge.ErasureOf(s); erasure.Running() && m.Erase != nil {
		if err := m.reportStep(ctx, job, &topic.erasureFailed, "erase", m.Erase(ctx, job, settings)); err != nil {
			return "erase", err
		}
		s, err = table.Remembered(ctx)
		if err != nil {
			return "table", err
		}
	}
	s, err = m.compact(ctx, topic, table, s, job, settings.Merge)
	if err := m.reportStep(ctx, job, &topic.compactFailed, "compact", err); err != nil {
		return "compact", err
	}
	settings.Merge.Sparse = s.Compacted() && !settings.NoMerge
	if err := m.merge(ctx, table, s, job, settings, topic); err != nil {
		return "merge", err
	}
	if err := m.warnOfClusterColumn(ctx, table, s, job, topic); err != nil {
		return "table", err
	}
	if settings.Merge.Typed {
		if err := m.logWarnings(ctx, table, s, job.Topic.Config.AcceptedMisfits(), &topic.warnings); err != nil {
			return "table", err
		}
	}

	if settings.NoDelete || m.now().Sub(topic.stableSince) < stableFor {
		return "", nil
	}
	if err := topic.checkWhole(ctx, table, job); err != nil {
		return "reclaim", err
	}
	if err := m.reclaim(ctx, table, fence, topic, job.Topic); err != nil {
		return "reclaim", err
	}
	return "sweep", m.sweep(ctx, table, fence, settings, topic, job.Topic)
}

// allCopied reports whether the table has all records of the topic.
func (j *Job) allCopied(s *tables.State) bool {
	return !slices.ContainsFunc(j.Partitions, func(p Partition) bool {
		return p.End() > max(s.Ends[p.Ref.Partition], p.Status.LogStart)
	})
}

// followTopic applies a topic's settings to its table's columns. A subject costs a command to Redis, so idle tables
// take turns to poll it.
func followTopic(
	ctx context.Context, table *tables.Table, s *tables.State, topic *metadata.Topic, limits typedcolumns.Limits,
	poll bool,
) (*tables.State, error) {
	settings := evolve.TopicSettings{Config: &topic.Config, Version: topic.Version, Limits: limits}
	s, err := evolve.ApplyPrefix(ctx, table, s, settings)
	if err != nil || !poll {
		return s, err
	}
	return evolve.Follow(ctx, table, s, settings)
}

// merge decides which kinds of rewrite may run now, and runs one bounded step of them. Package merge chooses the files.
//
// Whenever a tick has time for the table, it repairs the files that give wrong query results. All else waits until a
// merge is due, every mergeEvery, so that small files can gather and engines have time to commit in between. Light
// partitions, crowded tables, sparse files and trims do not wait.
func (m *Maintainer) merge(
	ctx context.Context, table *tables.Table, s *tables.State, job *Job, settings Settings, topic *topicState,
) error {
	if m.now().Before(topic.nextRepair) {
		return nil
	}

	// Repairs always run. The other rewrites stop as follows:
	//
	//	                    merges and new spans   backlog   trims and sparse files
	//	NoMerge             stop                   runs      trims run
	//	disk is low         stop                   stops     run
	//	paused for engine   stop                   stops     stop
	//
	// A merge needs room, and its old files are deleted only later. Trims and sparse files free space in the end, so a
	// low disk overrides a pause, which otherwise lets an engine get its own commit through.
	noMerge := settings.NoMerge || settings.DiskLow
	paused := s.MergesPaused(m.Now()) && !settings.DiskLow
	noMerge = noMerge || paused
	due := !noMerge && !m.now().Before(topic.nextMerge)
	settings.Merge.RepairOnly = !due
	settings.Merge.Crowded = !noMerge && topic.files > crowdedFiles
	settings.Merge.Cluster.Paused = noMerge
	settings.Merge.Skip = topic.unreadable
	settings.Merge.Trim = topic.trims.due
	settings.Merge.RewriteUntil = merge.RewriteUntil(s)
	if due {
		settings.Merge.PurgeUntil = merge.PurgeUntil(s, m.Now())
	}
	if paused || settings.DiskLow {
		settings.Merge.RewriteUntil = 0
		settings.Merge.DropValues = false
	}
	if paused {
		settings.Merge.Trim = nil
		settings.Merge.Sparse = false
	}
	if noMerge || m.now().Before(topic.nextLightMerge) {
		settings.Merge.MaxLightFiles = 0
	}

	after, merged, err := m.mergerFor(job, topic)(ctx, table, s, job.Fence, settings.Merge)
	if file, ok := errors.AsType[*scan.UnreadableError](err); ok { // the next tick skips the file
		topic.unreadable[file.Location] = true
		topic.nextReread = m.now().Add(rereadEvery)
		return err
	}
	if err = ignoreConflict(err); err != nil { // A failing rewrite is expensive, so it is not repeated at every tick.
		topic.nextRepair = m.now().Add(mergeEvery)
		if m.Settings().DiskLow {
			topic.nextRepair = m.now().Add(lowDiskRetry)
		}
		return err
	}

	// An unfinished merge continues at the next tick. One that has lost to another writer waits for its next turn, which
	// leaves the table to that writer.
	if due && !merged.More {
		topic.nextMerge = m.now().Add(mergeEvery)
	}
	if !merged.More && m.now().After(topic.nextReread) {
		clear(topic.unreadable)
	}
	if merged.Files == 0 {
		return nil
	}
	if !merged.More && settings.Merge.MaxLightFiles > 0 {
		topic.nextLightMerge = m.now().Add(lightMergePause)
	}
	m.Observer.UpkeepDone("merge", merged.Files)
	if after == nil { // The files were replaced, but a commit that followed has lost to another writer.
		return nil
	}

	err = topic.trims.recordRewrites(ctx, table, after, m.now())
	isUrgent := settings.Merge.Sparse || merged.Backfills // Updates and backfills do not wait for ticks.
	if err == nil && merged.More && isUrgent && !settings.Merge.Yield() {
		return m.merge(ctx, table, after, job, settings, topic)
	}
	return err
}

// reclaim deletes the files that only metadata older than a day refers to.
func (m *Maintainer) reclaim(
	ctx context.Context, table *tables.Table, fence int64, topic *topicState, meta *metadata.Topic,
) error {
	if m.now().Before(topic.nextReclaim) || m.Hold.Active(ctx) {
		return nil
	}
	topic.nextReclaim = m.now().Add(reclaimEvery)
	r, err := cleanup.Reclaim(ctx, table, fence)
	if r.More {
		topic.nextReclaim = m.now()
	}
	if r.Files+r.Versions > 0 {
		m.Observer.UpkeepDone("reclaim", r.Files+r.Versions)
		m.emitDeleted(ctx, fence, meta)
	}
	return err
}

// emitDeleted emits the event that files of a topic's table were deleted.
func (m *Maintainer) emitDeleted(ctx context.Context, fence int64, meta *metadata.Topic) {
	if m.Events != nil {
		m.Events.RemoteSegments(ctx, fence, []lifecycle.Event{
			{State: lifecycle.DeleteSegmentFinished, Topic: meta.Name, TopicID: meta.ID},
		})
	}
}

// sweep deletes orphans: files that no version of the table refers to.
func (m *Maintainer) sweep(
	ctx context.Context, table *tables.Table, fence int64, settings Settings, topic *topicState, meta *metadata.Topic,
) error {
	if m.now().Before(topic.nextSweep) {
		return nil
	}
	topic.nextSweep = m.now().Add(sweepEvery)
	swept, err := cleanup.Sweep(ctx, table, fence, settings.OrphanAge)
	if swept.Orphans > 0 && err == nil {
		m.Observer.UpkeepDone("sweep", swept.Orphans)
		m.emitDeleted(ctx, fence, meta)
		m.Log.Info("deleted orphan files of a table", "topic", meta.Name, "files", swept.Orphans, "bytes", swept.Bytes)
	}
	return err
}
