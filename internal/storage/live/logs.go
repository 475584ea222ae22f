package live

import (
	"context"
	"fmt"
	"slices"

	"github.com/korvet-io/korvet/internal/record/epoch"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/worker/replicas"
)

// partitionLog is a partition as a refresh found it.
type partitionLog struct {
	number   int32
	keys     redisstream.Keys
	identity redisio.Identity // of its Redis, before the status was read
	status   redisstream.PartitionStatus

	// Queries see the table's rows from tableStart on, and the log's records in [from, end). Those below stable are
	// readable, and end is lower only if the refresh skips the log.
	tableStart, from, end, stable int64
}

// sealedBytesFrom estimates the size of the sealed segments that begin at or after an offset and may be shown.
func (log *partitionLog) sealedBytesFrom(offset int64) (bytes int64) {
	for _, seg := range log.status.SegmentsFrom(offset) {
		if seg.Base >= max(offset, log.from) && seg.Last < log.end {
			bytes += max(0, seg.Bytes) + seg.Referenced
		}
	}
	return bytes
}

// openSegment is where a log's open segment began.
type openSegment struct {
	number int64
	first  int64 // offset; not set if it is empty
	empty  bool
}

func (log *partitionLog) openSegment() openSegment {
	return openSegment{number: log.status.Open, first: log.status.FirstOffset, empty: log.status.Length == 0}
}

// trimmedByHand reports whether a segment that was open may since have lost its first records to XTRIM, which does not
// move the log start.
func (log *partitionLog) trimmedByHand(was openSegment) bool {
	if was.empty {
		return false
	}
	if was.number == log.status.Open {
		return log.openSegment() != was
	}
	return !slices.ContainsFunc(log.status.Segments, func(s redisstream.Segment) bool {
		return s.Number == was.number && s.Base == was.first
	})
}

// listLogs starts a reading of the topic's partitions.
func (j *job) listLogs() []*partitionLog {
	j.logs = make([]partitionLog, j.topic.Partitions)
	all := make([]*partitionLog, len(j.logs))
	for i := range j.logs {
		keys := redisstream.NewKeys(j.Tier.Namespace, j.topic.Name, int32(i))
		j.logs[i] = partitionLog{number: int32(i), keys: keys, identity: j.Redis.IdentityOf(keys.Stream)}
		all[i] = &j.logs[i]
	}
	return all
}

// fitLogs finds what each partition adds to the table, once their statuses have been read.
func (j *job) fitLogs(ctx context.Context) error {
	for i := range j.logs {
		log := &j.logs[i]
		if err := j.fitToTable(ctx, log); err != nil {
			return fmt.Errorf("partition %d: %w", i, err)
		}
		log.stable = log.end
	}
	return j.checkHistory(ctx)
}

// readStatuses reads the current status of some logs. It fails unless they are still on the same Redis.
func (l *Tables) readStatuses(ctx context.Context, logs []*partitionLog) ([]redisstream.PartitionStatus, error) {
	keys := make([]redisstream.Keys, len(logs))
	for i, log := range logs {
		keys[i] = log.keys
	}
	statuses, err := l.Redis.ReadStatuses(ctx, keys)
	if err != nil {
		return nil, err
	}
	for i, log := range logs {
		switch {
		case statuses[i].Err != nil:
			return nil, fmt.Errorf("partition %d: %w", log.number, statuses[i].Err)
		case l.Redis.IdentityOf(log.keys.Stream) != log.identity:
			return nil, fmt.Errorf("%w: Redis restarted or failed over", errUnsettled)
		}
	}
	return statuses, nil
}

func (j *job) topicID() string { return partition.Ref{ID: j.topic.ID}.TopicID() }

// fitToTable sets the offsets that queries see of a partition.
func (j *job) fitToTable(ctx context.Context, log *partitionLog) error {
	status := &log.status
	tableEnd, tableEpochs := j.base.Ends[log.number], j.base.Epochs[log.number]
	log.tableStart = j.base.TableStart(log.number)
	log.from, log.end = tableEnd, tableEnd
	if !status.Exists || status.TopicID != j.topicID() { // it has had no leader yet
		return nil
	}

	// The leader epochs show up to which offset the log and the table hold the same records. If Redis has lost records
	// and reused their offsets, joining the two would show a log that never existed.
	logEnd := redisstream.EndOffset(status.LastSeq)
	common := epoch.Fork(status.Epochs, logEnd, tableEpochs, tableEnd)
	ledSince := len(tableEpochs) > 0 && epoch.History(status.Epochs).Newest() > tableEpochs.Newest()
	if common < tableEnd && (common < logEnd || ledSince) {
		j.requestCopy(ctx, "its log and its table have diverged")
		return fmt.Errorf("%w: Redis lost records from offset %d on, and the table is yet to be truncated",
			errUnsettled, common)
	}

	// Redis also has records that are already copied. The tail starts at the table's end, so they are not shown twice.
	log.tableStart = max(log.tableStart, min(j.firstShown(status), common))
	log.from = max(tableEnd, status.LogStart)
	log.end = log.from
	if logEnd <= log.from { // if it ends earlier, its next leader continues at the table's end
		return nil
	}

	// A record above the last stable offset may belong to a transaction that will be aborted.
	stable, known := status.LastStable()
	if !known {
		return fmt.Errorf("%w: a new leader is taking over", errUnsettled)
	}
	log.end = max(log.from, stable)
	return checkLocal(status, log.from)
}

// checkLocal fails unless Redis has every record from an offset on.
func checkLocal(status *redisstream.PartitionStatus, from int64) error {
	if status.LocalStart > from {
		return fmt.Errorf("%w: offsets %d to %d %w", errUnsettled, from, status.LocalStart-1, errNotLocal)
	}
	if status.Compaction.Moving {
		return fmt.Errorf("%w: compaction is moving its records", errUnsettled)
	}
	return nil
}

// confirm waits until the records to be shown are as safe as those below the high watermark. Without new records it
// only makes sure that no other Redis has taken over, which might have some.
func (j *job) confirm(ctx context.Context) error {
	if j.Replicas == nil {
		return nil
	}
	streams, grown := map[redisio.Identity]string{}, map[redisio.Identity]bool{}
	for i := range j.logs {
		log := &j.logs[i]
		streams[log.identity] = log.keys.Stream
		if log.end > max(log.from, j.tail.parts[i].next) {
			grown[log.identity] = true
		}
	}
	for identity, stream := range streams {
		var err error
		if grown[identity] {
			err = replicas.Wait(ctx, j.Replicas, identity, j.topic.Config.MinInsyncReplicas)
		} else {
			err = j.Replicas.ConfirmMajority(ctx, stream)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// recheck fails unless the records of a chunk were complete and from the logs that the refresh began with. A reader
// skips the records that leave Redis while it runs.
func (j *job) recheck(ctx context.Context, c *chunk) error {
	var logs []*partitionLog
	var runs []*run
	for i := range c.runs {
		if r := &c.runs[i]; r.to > j.logs[r.partition].from {
			logs = append(logs, &j.logs[r.partition])
			runs = append(runs, r)
		}
	}
	if len(logs) == 0 {
		return nil
	}
	statuses, err := j.readStatuses(ctx, logs)
	if err != nil {
		return err
	}
	for i, log := range logs {
		now, r := &statuses[i], runs[i]
		common := epoch.Fork(log.status.Epochs, r.to, now.Epochs, redisstream.EndOffset(now.LastSeq))
		if now.TopicID != j.topicID() || common < r.to {
			return fmt.Errorf("partition %d: %w: it was replaced", log.number, errUnsettled)
		}
		if err := checkLocal(now, r.from); err != nil {
			return fmt.Errorf("partition %d: %w", log.number, err)
		}
	}
	return nil
}
