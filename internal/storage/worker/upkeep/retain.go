package upkeep

import (
	"context"
	"errors"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/trim"
	"github.com/korvet-io/korvet/internal/record/epoch"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/lifecycle"
	"github.com/korvet-io/korvet/internal/storage/worker/tick"
)

// Retention has two halves. The worker's tick applies it to the records in Redis (see its retention.go), and this file
// to those that have been copied to the table. Both raise the same log start in Redis. That alone hides records from
// consumers, and files are dropped or trimmed afterwards. Time is that of the append, so a producer's wrong timestamp
// cannot make records expire early or stay for ever.

// retain raises each partition's log start as far as retention applies to the copied records, and
// restores a log start that Redis has lost from the table. It then drops the files that lie wholly below the table's
// starts.
func (m *Maintainer) retain(
	ctx context.Context, table *tables.Table, s *tables.State, job *Job,
) (*tables.State, error) {
	files, err := table.Files(ctx, s)
	if err != nil {
		return s, err
	}

	if job.Topic.Config.KeepsHistory {
		s, err = m.keepHistory(ctx, table, s, files, job)
	} else {
		err = m.raiseLogStarts(ctx, table, s, files, job)
	}
	if err != nil {
		return s, err
	}

	var removed []manifest.File
	after, err := commit(ctx, table, s, func(s *tables.State) (after *tables.State, err error) {
		after, removed, err = trim.DropBefore(ctx, table, s, job.Fence, job.starts(s))
		return after, err
	})
	if err != nil {
		return s, err
	}

	if len(removed) > 0 {
		m.Observer.UpkeepDone("drop", len(removed))
		m.warnOfDroppedHistory(s, job, removed)
		if m.Events != nil {
			m.Events.RemoteSegments(ctx, job.Fence, lifecycle.Removed(job.Topic, removed))
		}
	}
	return after, nil
}

func (m *Maintainer) raiseLogStarts(
	ctx context.Context, table *tables.Table, s *tables.State, files *manifest.Files, job *Job,
) error {
	for i := range job.Partitions {
		p := &job.Partitions[i]
		start, err := m.retentionStart(ctx, table, p, files.Data[p.Ref.Partition], s)
		if err != nil {
			return err
		}
		if err := m.raiseLogStart(ctx, job, p, max(start, p.storedStart(s))); err != nil {
			return err
		}
	}
	return nil
}

func (m *Maintainer) raiseLogStart(ctx context.Context, job *Job, p *Partition, start int64) error {
	if start <= p.Status.LogStart {
		return nil
	}

	_, err := m.Redis.RaiseStart(ctx, p.Keys, p.Claim(), start)
	job.changed(p)
	if errors.Is(err, redisstream.ErrDeleted) {
		return nil
	}
	return err
}

// storedStart returns the table's log start, as far as it applies to the log.
func (p *Partition) storedStart(s *tables.State) int64 {
	return min(s.Starts[p.Ref.Partition], p.commonEnd(s))
}

// commonEnd returns the offset below which the log and the table have the same records. After Redis was rewound, an
// offset above it means different records in each.
func (p *Partition) commonEnd(s *tables.State) int64 {
	return epoch.Fork(p.Status.Epochs, p.End(), s.Epochs[p.Ref.Partition], s.Ends[p.Ref.Partition])
}

// starts returns the offsets below which rows must leave the table, limited to those on which log and table agree.
// Unless the table keeps history, they are the log starts as of this tick.
func (j *Job) starts(s *tables.State) map[int32]int64 {
	starts := make(map[int32]int64, len(j.Partitions))
	for i := range j.Partitions {
		p := &j.Partitions[i]
		start := p.Status.LogStart
		if j.Topic.Config.KeepsHistory {
			start = s.TableStart(p.Ref.Partition)
		}
		starts[p.Ref.Partition] = min(start, p.commonEnd(s))
	}
	return starts
}

// ignoreConflict drops the error of a commit that lost to another one. The next tick tries again.
func ignoreConflict(err error) error {
	if errors.Is(err, chain.ErrConflict) || errors.Is(err, chain.ErrStale) {
		return nil
	}
	return err
}

// retentionStart returns the log start that retention gives for a partition's data files, which are sorted by offset.
// It stops before the records that only Redis holds: the tick applies retention to those.
func (m *Maintainer) retentionStart(
	ctx context.Context, table *tables.Table, p *Partition, files []manifest.File, s *tables.State,
) (int64, error) {
	status := &p.Status
	for len(files) > 0 && files[0].Last < status.LogStart {
		files = files[1:]
	}
	if !s.Compacted() && !p.Config.Compact {
		files = manifest.Extents(files) // the runs of a span expire together
	}

	// As in Kafka, whichever of the two limits removes more applies.
	start := max(status.LogStart, p.startByBytes(files, s.Ends[p.Ref.Partition]))
	switch cutoff, ok := p.Cutoff(); {
	case !ok || status.LogStart >= status.LocalStart: // no retention.ms, or no record of the log is only in the table
	case s.Compacted() || p.Config.Compact:
		startByTime, err := m.compactedStartByTime(ctx, table, s, p, files, int64(cutoff))
		if err != nil {
			return 0, err
		}
		start = max(start, startByTime)
	default:
		startByTime, found, err := m.firstAppended(ctx, p, files, int64(cutoff), status.LogStart)
		if err != nil {
			return 0, err
		}
		if !found {
			// A table that ends earlier has lost records. They have not expired, and a repair may recover them.
			startByTime = min(status.LocalStart, s.Ends[p.Ref.Partition])
		}

		// startByTime is now the first row to keep. There may be offsets without rows before it, and a consumer that is
		// positioned there has missed nothing. So the start goes back to the end of the last expired file. That is
		// needless if all rows have expired, unless transactions have left their markers after the last row.
		allExpired := !found && len(files) > 0
		if s.Transactional() || !allExpired {
			startByTime = min(startByTime, afterRows(files, startByTime))
		}
		start = max(start, startByTime)
	}

	return min(start, max(status.LocalStart, status.TieredEnd), p.End()), nil
}

// afterRows returns the offset after the last file that begins below offset. The offsets without rows that follow
// the file may not have expired, and a consumer positioned among them must not be reset. They are markers, or aborted,
// deleted or lost records.
func afterRows(files []manifest.File, offset int64) (end int64) {
	for _, f := range files {
		if f.First < offset {
			end = max(end, f.Last+1)
		}
	}
	return end
}

// firstAppended returns the first offset in the files that was appended at or after the cutoff. It reads no row below
// from.
func (m *Maintainer) firstAppended(
	ctx context.Context, p *Partition, files []manifest.File, cutoff, from int64,
) (offset int64, found bool, err error) {
	for i := range files {
		f := &files[i]
		if f.MaxAppendMs < cutoff {
			continue
		}
		if f.MinAppendMs >= cutoff {
			return f.First, true, nil
		}
		offset, err = m.Times.SeekAppend(ctx, p.Ref, cutoff, max(f.First, from))
		return offset, true, err
	}
	return 0, false, nil
}

// startByBytes returns the log start that retention.bytes gives. The oldest files are dropped as long as the remaining
// files and the uncopied records in Redis still reach the limit. Uncopied is judged by end, the table's end when the
// files were listed, and not by the tiered end in Redis: copies continue meanwhile, and no record may count twice.
// A copied record thus counts with its size in Parquet, and any other with its memory in Redis.
func (p *Partition) startByBytes(files []manifest.File, end int64) int64 {
	limit := p.Config.RetentionBytes
	if limit < 0 || !p.Config.Delete {
		return 0
	}

	rest := p.localBytes(end)
	for _, f := range files {
		rest += f.Bytes
	}

	start := int64(0)
	for _, f := range files {
		if rest-f.Bytes < limit {
			break
		}
		rest -= f.Bytes
		start = f.Last + 1
	}
	return start
}

// localBytes returns the Redis memory used by the records that are not in a table ending at end. That end can lie within
// a segment, for example at an open transaction.
func (p *Partition) localBytes(end int64) int64 {
	bytes := p.OpenBytes
	for _, seg := range p.Status.Segments {
		if seg.Last >= end {
			bytes += tick.BytesFrom(seg, p.SealedBytes[seg.Number], max(end, p.Status.LogStart))
		}
	}
	return bytes
}
