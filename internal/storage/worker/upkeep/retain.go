package upkeep

import (
	"context"
	"errors"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/record/epoch"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/lifecycle"
)

// retain raises each partition's log start as far as retention applies to records that only the table holds, and
// restores a log start that Redis has lost from the table. It then drops the files that lie wholly below the log starts
// as of this tick.
func (m *Maintainer) retain(ctx context.Context, table Table, s *tables.State, job *Job) (*tables.State, error) {
	files, err := table.Files(ctx, s)
	if err != nil {
		return s, err
	}
	for i := range job.Partitions {
		p := &job.Partitions[i]
		start, err := m.retentionStart(ctx, table, p, files.Data[p.Ref.Partition], s)
		if err != nil {
			return s, err
		}
		start = max(start, min(s.Starts[p.Ref.Partition], p.commonEnd(s)))
		if start > p.Status.LogStart {
			_, err := m.Redis.RaiseStart(ctx, p.Keys, p.Claim(), start)
			job.changed(p)
			if err != nil && !errors.Is(err, redisstream.ErrDeleted) {
				return s, err
			}
		}
	}
	var removed []tables.File
	after, err := commit(ctx, table, s, func(s *tables.State) (after *tables.State, err error) {
		after, removed, err = table.DropBefore(ctx, s, job.Fence, job.starts(s))
		return after, err
	})
	if err != nil {
		return s, err
	}
	if len(removed) > 0 {
		m.Observer.UpkeepDone("drop", len(removed))
		if m.Events != nil {
			m.Events.RemoteSegments(ctx, job.Fence, lifecycle.Removed(job.Topic, removed))
		}
	}
	return after, nil
}

// commonEnd returns the offset below which the log and the table have the same records. After Redis was rewound, an
// offset above it means different records in each.
func (p *Partition) commonEnd(s *tables.State) int64 {
	return epoch.Fork(p.Status.Epochs, p.End(), s.Epochs[p.Ref.Partition], s.Ends[p.Ref.Partition])
}

// starts returns the log starts as of this tick, limited to the offsets on which log and table agree.
func (j *Job) starts(s *tables.State) map[int32]int64 {
	starts := make(map[int32]int64, len(j.Partitions))
	for i := range j.Partitions {
		p := &j.Partitions[i]
		starts[p.Ref.Partition] = min(p.Status.LogStart, p.commonEnd(s))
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
// It goes no further than the records that only Redis holds: the tick applies retention to those.
func (m *Maintainer) retentionStart(
	ctx context.Context, table Table, p *Partition, files []tables.File, s *tables.State,
) (int64, error) {
	status := &p.Status
	for len(files) > 0 && files[0].Last < status.LogStart {
		files = files[1:]
	}
	start := max(status.LogStart, p.startByBytes(files, s.Ends[p.Ref.Partition]))
	switch cutoff, ok := p.Cutoff(); {
	case !ok || status.LogStart >= status.LocalStart:
	case s.Compacted() || p.Config.Compact:
		startByTime, err := m.compactedStartByTime(ctx, table, s, p, files, int64(cutoff))
		if err != nil {
			return 0, err
		}
		start = max(start, startByTime)
	default:
		startByTime, err := m.startByTime(ctx, p, files, int64(cutoff))
		if err != nil {
			return 0, err
		}
		if s.Transactional() {
			startByTime = min(startByTime, afterRows(files, startByTime))
		}
		start = max(start, startByTime)
	}
	return min(start, max(status.LocalStart, status.TieredEnd), p.End()), nil
}

// afterRows returns the offset after the last file that begins below offset. The markers and aborted records that
// follow the file may not have expired, and a consumer positioned among them must not be reset.
func afterRows(files []tables.File, offset int64) (end int64) {
	for _, f := range files {
		if f.First < offset {
			end = max(end, f.Last+1)
		}
	}
	return end
}

// startByTime returns the first offset in the files that was appended at or after the cutoff.
func (m *Maintainer) startByTime(ctx context.Context, p *Partition, files []tables.File, cutoff int64) (int64, error) {
	for _, f := range files {
		if f.MaxAppendMs < cutoff {
			continue
		}
		if f.MinAppendMs >= cutoff {
			return f.First, nil
		}
		return m.Times.SeekAppend(ctx, p.Ref, cutoff, max(f.First, p.Status.LogStart))
	}
	return p.Status.LocalStart, nil
}

// startByBytes returns the log start that retention.bytes gives. The oldest files are dropped as long as the remaining
// files and the uncopied records in Redis still reach the limit. Uncopied is judged by end, the table's end when the
// files were listed, and not by the tiered end in Redis: copies continue meanwhile, and no record may count twice.
func (p *Partition) startByBytes(files []tables.File, end int64) int64 {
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

// localBytes returns the Redis memory used by the records that are not in a table ending at end.
func (p *Partition) localBytes(end int64) int64 {
	bytes := p.OpenBytes
	for _, seg := range p.Status.Segments {
		if seg.Last >= end {
			bytes += p.BytesInLog(seg, p.SealedBytes[seg.Number])
		}
	}
	return bytes
}
