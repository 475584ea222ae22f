package freshness

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/google/uuid"
	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/config/redact"
	"github.com/korvet-io/korvet/internal/coordinator/txn"
	"github.com/korvet-io/korvet/internal/coordinator/txncoord"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/topicbucket"
	"github.com/korvet-io/korvet/internal/storage/worker/leases"
)

const (
	// transactionsTimeout bounds reading the open transactions, whose keys may be on a shard that is down.
	transactionsTimeout = time.Second
	// partitionsPerRead bounds the statuses in memory.
	partitionsPerRead = 1000
)

// Source reads reasons from Redis. It is safe for concurrent use.
type Source struct {
	Namespace string
	Metadata  rueidis.Client
	Messages  *redisstream.Store
}

// Explain returns a reason for each topic whose table is stale, by topic id. The topics' settings must be resolved. The
// reasons leave out the transactional ids and the workers' failures that access does not allow to be seen.
func (s Source) Explain(
	ctx context.Context, topics []*metadata.Topic, access acl.Access,
) (map[uuid.UUID]*Reason, error) {
	if len(topics) == 0 {
		return nil, nil
	}
	failures, err := s.Failures(ctx, topics)
	if err != nil {
		return nil, err
	}
	workers, nowMs, err := leases.Store{Client: s.Messages.Client}.Workers(ctx, leases.Key(s.Namespace))
	if err != nil {
		return nil, err
	}
	oldest, err := s.oldestBacklogs(ctx, topics)
	if err != nil {
		return nil, err
	}
	open := sync.OnceValue(func() map[string]txn.State {
		states, _ := txncoord.ReadOpen(ctx, s.Metadata, s.Namespace, transactionsTimeout) // only the id is missing then
		return states
	})
	reasons := map[uuid.UUID]*Reason{}
	for _, t := range topics {
		f := facts{config: &t.Config, failure: failures[t.ID], transaction: func(partition int32) string {
			return oldestTransaction(open(), t.ID, partition, access)
		}}
		i := slices.IndexFunc(workers, func(w leases.Worker) bool {
			return w.UntilMs > nowMs && w.Holds(topicbucket.Of(t.Name))
		})
		f.hasWorker = i >= 0
		if f.hasWorker && access.Allows(acl.Describe, acl.Cluster, acl.ClusterName) {
			f.workerFailure = redact.Text(workers[i].Failure)
		}
		if reason := f.explain(oldest[t.ID]); reason != nil {
			reasons[t.ID] = reason
		}
	}
	return reasons, nil
}

// oldestBacklogs finds the partition of each topic that has the oldest record which is not copied. It skips partitions
// that cannot be read.
func (s Source) oldestBacklogs(ctx context.Context, topics []*metadata.Topic) (map[uuid.UUID]*backlog, error) {
	type ref struct {
		topic     *metadata.Topic
		partition int32
	}
	var refs []ref
	for _, t := range topics {
		for p := range t.Partitions {
			refs = append(refs, ref{t, p})
		}
	}
	oldest := map[uuid.UUID]*backlog{}
	for chunk := range slices.Chunk(refs, partitionsPerRead) {
		keys := make([]redisstream.Keys, len(chunk))
		for i, r := range chunk {
			keys[i] = redisstream.NewKeys(s.Namespace, r.topic.Name, r.partition)
		}
		statuses, err := s.Messages.ReadStatuses(ctx, keys)
		if err != nil {
			return nil, fmt.Errorf("read the partitions: %w", err)
		}
		for i, r := range chunk {
			b := backlogOf(&statuses[i], r.topic.ID, r.partition)
			if known := oldest[r.topic.ID]; b != nil && (known == nil || b.age > known.age) {
				oldest[r.topic.ID] = b
			}
		}
	}
	return oldest, nil
}

// backlogOf returns nil if all records are copied.
func backlogOf(status *redisstream.PartitionStatus, topic uuid.UUID, partition int32) *backlog {
	if status.Err != nil || status.TopicID != strings.ReplaceAll(topic.String(), "-", "") {
		return nil
	}
	uncopied := status.Backlog(status.TieredEnd)
	if uncopied.Offsets == 0 {
		return nil
	}
	b := &backlog{partition: partition, age: uncopied.Age, nowMs: status.Now}
	b.stable, _ = status.LastStable()
	if sealed := status.SegmentsFrom(max(status.TieredEnd, status.LogStart)); len(sealed) > 0 {
		b.next = &sealed[0]
	}
	return b
}

func oldestTransaction(open map[string]txn.State, topic uuid.UUID, partition int32, access acl.Access) (oldest string) {
	for id, state := range open {
		if state.Participants.HasPartition(topic, partition) && (oldest == "" || state.StartMs < open[oldest].StartMs) {
			oldest = id
		}
	}
	if !access.Allows(acl.Describe, acl.TransactionalID, oldest) {
		return ""
	}
	return oldest
}
