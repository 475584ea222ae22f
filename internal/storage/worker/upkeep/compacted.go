package upkeep

import (
	"context"
	"errors"
	"math"

	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/compact"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/merge"
	"github.com/korvet-io/korvet/internal/storage/worker/tick"
)

// KeyObserver receives the metrics of compacted tables. Its method must not block.
type KeyObserver interface {
	// KeysKept reports each topic's live keys, dead rows and tombstones, and the offsets that await compaction.
	KeysKept(live, dead, tombstones, dirty map[string]int64)
}

// keyCounts is a compacted table's size when it was last read.
type keyCounts struct{ live, dead, tombstones, dirty int64 }

// measureKeys records the size of a compacted topic's table for the metrics.
func (t *topicState) measureKeys(ctx context.Context, table *tables.Table, s *tables.State, job *Job) error {
	t.keys = nil
	if !job.Topic.Config.CompactsInTable() {
		return nil
	}
	files, err := table.Files(ctx, s)
	if err != nil {
		return err
	}
	hidden, err := table.Hidden(ctx, s)
	if err != nil {
		return err
	}
	n := &keyCounts{}
	for p := range s.Ends {
		live, dead := files.Count(p)
		tombstones, _ := hidden.Tombstones.Count(p)
		from, to := s.Dirty(p)
		n.live += live
		n.dead += dead
		n.tombstones += tombstones
		n.dirty += to - from
	}
	t.keys = n
	return nil
}

// reportKeys passes the sizes of the compacted tables to the observer.
func (m *Maintainer) reportKeys(jobs []Job) {
	if m.Keys == nil {
		return
	}
	live, dead := map[string]int64{}, map[string]int64{}
	tombstones, dirty := map[string]int64{}, map[string]int64{}
	for i := range jobs {
		if t := m.topics[jobs[i].Topic.ID]; t != nil && t.keys != nil {
			name := jobs[i].Topic.Name
			live[name], dead[name] = t.keys.live, t.keys.dead
			tombstones[name], dirty[name] = t.keys.tombstones, t.keys.dirty
		}
	}
	m.Keys.KeysKept(live, dead, tombstones, dirty)
}

// compact applies the records that were copied before the topic was compacted, and then maintains the hidden files. It
// returns the newest state that it knows, also with an error.
func (m *Maintainer) compact(
	ctx context.Context, t *topicState, table *tables.Table, s *tables.State, job *Job, rules merge.Rules,
) (*tables.State, error) {
	s, failed := m.compactDirty(ctx, table, s, job, &rules)
	c := &job.Topic.Config
	r := compact.HiddenRules{
		TombstoneMs: -1, RecentMs: c.MinCompactionLagMs, Logs: map[int32]compact.LogPosition{},
		Rewrite: compact.HiddenRewrite{
			TargetBytes: rules.TargetBytes, MaxBytes: rules.MaxBytes, Options: rules.Options, Throttle: rules.Throttle,
		},
	}
	if c.Compact {
		r.TombstoneMs = c.DeleteRetentionMs
		r.SplitKeys = m.splitKeyRules(t, s, job)
	}
	for i := range job.Partitions {
		if p := &job.Partitions[i]; p.agrees(s) {
			r.Logs[p.Ref.Partition] = compact.LogPosition{NowMs: int64(p.Status.Now), LocalStart: p.Status.LocalStart}
		}
	}
	s, removed, err := compact.MaintainHidden(ctx, table, s, job.Fence, r)
	if removed > 0 {
		m.Observer.UpkeepDone("compact", removed)
	}
	return s, errors.Join(failed, ignoreConflict(err))
}

// splitKeyRules returns the rules that keep the tombstones which hide a row of another partition.
func (m *Maintainer) splitKeyRules(t *topicState, s *tables.State, job *Job) compact.SplitKeyRules {
	if m.CompactRules == nil {
		return compact.SplitKeyRules{}
	}

	known := map[int32]int64{}
	for _, number := range job.Unused {
		known[number] = math.MaxInt64
	}
	for i := range job.Partitions {
		p := &job.Partitions[i]
		known[p.Ref.Partition] = p.uncopiedMs(s)
	}

	uncopiedMs := make([]int64, job.Topic.Partitions)
	for number := range job.Topic.Partitions {
		uncopiedMs[number] = known[number] // It is 0 if the partition could not be read, so any record may be uncopied.
	}

	keys := m.CompactRules(job.Topic, s, nil)
	return compact.SplitKeyRules{UncopiedMs: uncopiedMs, Index: &t.splitKeys, Cache: keys.Index, KeyBytes: keys.KeyBytes}
}

// uncopiedMs returns when the first segment with uncopied records began, or math.MaxInt64 if there is none.
func (p *Partition) uncopiedMs(s *tables.State) int64 {
	from := max(s.Ends[p.Ref.Partition], p.Status.LogStart)
	if from >= p.End() {
		return math.MaxInt64
	}
	if sealed := p.Status.SegmentsFrom(from); len(sealed) > 0 {
		return int64(sealed[0].FirstMs)
	}
	return int64(p.Status.First.Ms)
}

// agrees reports whether the table has no records of the partition that differ from the log's. The table may be newer
// than the partition's status.
func (p *Partition) agrees(s *tables.State) bool {
	return p.commonEnd(s) == min(p.End(), s.Ends[p.Ref.Partition])
}

// compactDirty compacts the dirty ranges in steps, until none is left or the rules yield.
func (m *Maintainer) compactDirty(
	ctx context.Context, table *tables.Table, s *tables.State, job *Job, rules *merge.Rules,
) (*tables.State, error) {
	if !job.Topic.Config.CompactsInTable() || m.CompactRules == nil {
		return s, nil
	}
	var partitions []int32
	var targets []tick.Target
	for i := range job.Partitions {
		p := &job.Partitions[i]
		if from, to := s.Dirty(p.Ref.Partition); from < to && p.Status.CompactedTier && p.commonEnd(s) >= to {
			partitions = append(partitions, p.Ref.Partition)
			targets = append(targets, p.Target)
		}
	}
	if len(partitions) == 0 {
		return s, nil
	}
	compactRules := m.CompactRules(job.Topic, s, targets)
	for {
		after, err := compact.Dirty(ctx, table, s, job.Fence, partitions, rules.TargetBytes, compactRules)
		if after == s || err != nil || rules.Yield() {
			return after, ignoreConflict(err)
		}
		s = after
	}
}

// compactedStartByTime is firstAppended for a compacted table. It returns the offset after the last expired record, and
// not that of the first one to keep: a consumer that is positioned between the two has missed nothing.
func (m *Maintainer) compactedStartByTime(
	ctx context.Context, table *tables.Table, s *tables.State, p *Partition, files []manifest.File, cutoff int64,
) (int64, error) {
	hidden, err := table.Hidden(ctx, s)
	if err != nil {
		return 0, err
	}
	start, partly := p.Status.LogStart, false
	for _, f := range hidden.With(p.Ref.Partition, files) { // append times rise with offsets
		switch {
		case f.MaxAppendMs < cutoff:
			start = max(start, f.Last+1)
		case f.MinAppendMs == 0: // unknown
			partly = true
		case f.MinAppendMs < cutoff:
			start, partly = max(start, f.First+1), true
		}
	}
	if !partly {
		return start, nil
	}
	return m.Times.AfterAppend(ctx, p.Ref, cutoff, start)
}
