package topicrestore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/korvet-io/korvet/internal/coordinator/txncoord"
	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/operations/recovery"
	"github.com/korvet-io/korvet/internal/record/epoch"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/remote"
)

// redisTimeout bounds one command.
const redisTimeout = time.Minute

// source is a topic as a backup has it.
type source struct {
	topic *metadata.Topic
	table *remote.Found // nil if it has none
	logs  []sourceLog   // by partition
	// committing has the serial of each producer's transaction that is committed, but may lack markers.
	committing map[int64]int64
}

// sourceLog is a partition's log in two parts: the table has the records below base.End, and Redis those from there up
// to end.
type sourceLog struct {
	ref  partition.Ref
	base redisstream.RestoreRequest
	end  int64
}

func refOf(t *metadata.Topic, number int32) partition.Ref {
	return partition.Ref{Topic: t.Name, ID: t.ID, Partition: number}
}

func (c *Cluster) keys(ref partition.Ref) redisstream.Keys {
	return redisstream.NewKeys(c.Metadata.Namespace, ref.Topic, ref.Partition)
}

func readSource(ctx context.Context, backup Cluster, name string) (*source, error) {
	redis := backup.Metadata
	topics, err := metadata.ReadResolvedTopics(ctx, redis.Redis, redis.Namespace, backup.Settings)
	if err != nil {
		return nil, err
	}
	state, err := redis.ReadState(ctx)
	if err != nil {
		return nil, err
	}

	i := slices.IndexFunc(topics, func(t *metadata.Topic) bool { return t.Name == name })
	if i < 0 || state.Deleting[topics[i].ID] {
		return nil, fmt.Errorf("the backup has no topic %s: an earlier one may, see 'korvet backup list' and --id", name)
	}

	s := &source{topic: topics[i]}
	if err := s.readTable(ctx, backup, state.Tables); err != nil {
		return nil, err
	}
	if err := s.readLogs(ctx, backup); err != nil {
		return nil, err
	}
	return s, s.readTransactions(ctx, redis)
}

func (s *source) readTable(ctx context.Context, backup Cluster, entries []metadata.Table) error {
	i := slices.IndexFunc(entries, func(t metadata.Table) bool { return t.TopicID == s.topic.ID })
	if i < 0 {
		return nil
	}

	found := remote.DiscoverAt(ctx, remote.Settings{}, backup.Store.Store, entries[i].Location)
	switch {
	case errors.Is(found.Err, chain.ErrNoTable): // It was reserved, and not created yet.
	case found.Err != nil:
		return fmt.Errorf("read the table of %s: %w", s.topic.Name, found.Err)
	default:
		s.table = found
	}
	return nil
}

func (s *source) readLogs(ctx context.Context, backup Cluster) (err error) {
	var inTable []redisstream.RestoreRequest
	if s.table != nil {
		inTable, err = recovery.TableLogs(ctx, s.table)
		if err != nil {
			return err
		}
	}

	for number := range s.topic.Partitions {
		l := sourceLog{ref: refOf(s.topic, number)}
		if int(number) < len(inTable) {
			l.base = inTable[number]
		}

		status, err := backup.Messages.ReadStatus(ctx, backup.keys(l.ref))
		if err == nil {
			err = l.join(&status)
		}
		if err != nil {
			return fmt.Errorf("read partition %d of %s in the backup: %w", number, s.topic.Name, err)
		}
		s.logs = append(s.logs, l)
	}
	return nil
}

// join completes the table's part of a log with what Redis knows.
func (l *sourceLog) join(status *redisstream.PartitionStatus) error {
	base := &l.base
	l.end = base.End
	if status.TopicID != l.ref.TopicID() { // No client has used the partition.
		return nil
	}

	end := redisstream.EndOffset(status.LastSeq)
	if fork := epoch.Fork(status.Epochs, end, base.Epochs, base.End); fork < min(end, base.End) {
		return fmt.Errorf("its log differs from its table from offset %d on: restore another backup, or this one whole", fork)
	}

	base.Start = max(base.Start, status.LogStart)
	base.Trimmed = status.Trimmed
	if base.Start > base.End { // Records were deleted before they were copied, or there is no table.
		base.End = base.Start
		base.NoRecords = true
	}
	l.end = max(base.End, end)

	if base.End < status.LocalStart {
		return fmt.Errorf("neither Redis nor the table has the offsets %d to %d", base.End, status.LocalStart-1)
	}
	return nil
}

// readTransactions finds the transactions whose producers may have been told of a commit. A restore of the whole backup
// would complete those, and abort the other open ones.
func (s *source) readTransactions(ctx context.Context, redis *metadata.Restorer) error {
	open, err := txncoord.ReadOpen(ctx, redis.Redis, redis.Namespace, redisTimeout)
	s.committing = map[int64]int64{}
	for _, state := range open {
		if state.Decided() && state.Marker.Commit {
			s.committing[state.Marker.Producer.ID] = state.Marker.Serial
		}
	}
	return err
}

// commits reports whether a producer's open transaction is committed.
func (s *source) commits(producerID, serial int64) bool {
	committed, found := s.committing[producerID]
	return found && committed == serial
}
