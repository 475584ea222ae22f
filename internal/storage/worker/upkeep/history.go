package upkeep

import (
	"context"
	"fmt"

	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/trim"
	"github.com/korvet-io/korvet/internal/metadata"
)

// checkSettings refuses to maintain a table with history by settings that do not follow its own. Redis has then gone
// back in time, and may have forgotten how long rows are kept.
func (m *Maintainer) checkSettings(s *tables.State, topic *metadata.Topic) error {
	if !s.MayHaveHistory() {
		return nil
	}

	stored := s.TopicVersion()
	if stored > topic.CheckedVersion() {
		if m.RestoreSettings != nil {
			m.RestoreSettings()
		}
		return fmt.Errorf("the table has version %d of the topic's settings, and Redis only version %d",
			stored, topic.CheckedVersion())
	}
	if topic.Config.KeepsHistory {
		return nil
	}

	about, err := s.About()
	if err != nil {
		return err
	}
	return topic.CheckHistorySetting(about.Configs, stored)
}

// dropsValues reports whether a table's history loses its raw values. Settings that are older than the table's drop
// nothing, since the topic may have ended it.
func (m *Maintainer) dropsValues(s *tables.State, topic *metadata.Topic) bool {
	return topic.Config.DropsValues() && m.checkSettings(s, topic) == nil
}

// keepHistory applies retention to the logs of a table that outlives them, and to the table. It stores both starts in
// one commit, and then raises the log starts in Redis. It removes no rows.
func (m *Maintainer) keepHistory(
	ctx context.Context, table *tables.Table, s *tables.State, files *manifest.Files, job *Job,
) (*tables.State, error) {
	wanted := make([]trim.PartitionStarts, len(job.Partitions))
	for i := range job.Partitions {
		p := &job.Partitions[i]
		var err error
		wanted[i], err = m.historyStarts(ctx, table, s, files.Data[p.Ref.Partition], p)
		if err != nil {
			return s, err
		}
	}

	s, err := commit(ctx, table, s, func(s *tables.State) (*tables.State, error) {
		starts := make(map[int32]trim.PartitionStarts, len(wanted))
		for i, w := range wanted {
			p := &job.Partitions[i]
			end := p.commonEnd(s)
			starts[p.Ref.Partition] = trim.PartitionStarts{Log: min(w.Log, end), Table: min(w.Table, end)}
		}
		return trim.KeepHistory(ctx, table, s, job.Fence, starts)
	})
	if err != nil {
		return s, err
	}

	for i := range job.Partitions {
		p := &job.Partitions[i]
		start := p.storedStart(s)
		if err := m.raiseLogStart(ctx, job, p, start); err != nil {
			return s, err
		}
		freesRedis := min(start, p.SealedEnd()) > p.Status.LocalStart
		if freesRedis && job.Wake != nil {
			job.Wake(p.Ref)
		}
	}
	return s, nil
}

// historyStarts returns the starts that retention and DeleteRecords require of a partition with these files.
func (m *Maintainer) historyStarts(
	ctx context.Context, table *tables.Table, s *tables.State, files []manifest.File, p *Partition,
) (starts trim.PartitionStarts, err error) {
	starts.Log, err = m.retentionStart(ctx, table, p, files, s)
	if err != nil {
		return starts, err
	}
	starts.Log = max(starts.Log, p.Expired, p.Status.LogStart)

	starts.Table = max(s.TableStart(p.Ref.Partition), p.Status.Trimmed)
	if !s.MayHaveHistory() {
		starts.Table = max(starts.Table, p.historyFrom())
	}

	cutoff, expires := p.TableCutoff()
	if !expires || starts.Table >= starts.Log {
		return starts, nil
	}
	first, found, err := m.firstAppended(ctx, p, files, int64(cutoff), starts.Table)
	if !found {
		first = s.Ends[p.Ref.Partition]
	}
	starts.Table = max(starts.Table, min(first, starts.Log))
	return starts, err
}

// historyFrom returns the offset at which a new history begins: the log start from before the setting took effect. The
// rows below it must go, since an earlier release may have deleted their records without recording that.
func (p *Partition) historyFrom() int64 {
	if p.Status.TableHistory {
		return p.Status.HistoryFrom
	}
	return p.Status.LogStart
}

// warnOfDroppedHistory logs the history that has left a table because the topic no longer keeps any. Kafka's tools do
// not warn of that.
func (m *Maintainer) warnOfDroppedHistory(before *tables.State, job *Job, removed []manifest.File) {
	if job.Topic.Config.KeepsHistory {
		return
	}

	var rows int64
	for i := range removed {
		f := &removed[i]
		if before.TableStart(f.Partition) <= f.Last && f.Last < before.Starts[f.Partition] {
			rows += f.Rows
		}
	}

	if rows > 0 {
		m.Log.Warn("deleted a table's history, since remote.storage.iceberg.retention.ms is now -2",
			"topic", job.Topic.Name, "rows", rows, "last_snapshot_with_them", before.Snapshot())
	}
}
