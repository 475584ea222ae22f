package backup

import (
	"context"
	"encoding/hex"
	"fmt"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/operations/tablecopy"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// Redis is the one Redis of an installation.
type Redis struct {
	Metadata *metadata.Restorer
	Messages *redisstream.Store
}

// tableLogs is a table's entry in Redis, with the positions of its topic's logs.
type tableLogs struct {
	metadata.Table
	topicVersion int64
	tiered       map[int32]int64 // Redis may have dropped the records below these offsets
	stable       map[int32]int64 // all transactions below these offsets have ended
}

// readLogs describes the tables that Redis has in use.
func (r Redis) readLogs(ctx context.Context) ([]*tableLogs, error) {
	state, err := r.Metadata.ReadState(ctx)
	if err != nil {
		return nil, err
	}

	var all []*tableLogs
	for _, table := range state.Tables {
		all = append(all, &tableLogs{Table: table, tiered: map[int32]int64{}, stable: map[int32]int64{}})
	}
	err = tablecopy.ForEach(ctx, all, func(ctx context.Context, logs *tableLogs) error {
		topic := state.Topics[logs.Topic]
		if topic == nil || topic.ID != logs.TopicID {
			return nil
		}
		return r.readPositions(ctx, topic, logs)
	})
	return all, err
}

func (r Redis) readPositions(ctx context.Context, topic *metadata.Topic, logs *tableLogs) error {
	var keys []redisstream.Keys
	for partition := range topic.Partitions {
		keys = append(keys, redisstream.NewKeys(r.Metadata.Namespace, topic.Name, partition))
	}
	statuses, err := r.Messages.ReadStatuses(ctx, keys)
	if err != nil {
		return fmt.Errorf("read the logs of %s: %w", topic.Name, err)
	}

	logs.topicVersion = topic.Version
	for partition := range topic.Partitions {
		status := &statuses[partition]
		if status.Err != nil {
			return fmt.Errorf("read partition %d of %s: %w", partition, topic.Name, status.Err)
		}
		if status.TopicID == hex.EncodeToString(topic.ID[:]) {
			logs.tiered[partition] = status.TieredEnd
			logs.stable[partition], _ = status.LastStable() // It is used only of a restored Redis, which nobody fences.
		}
	}
	return nil
}

// checkCovered fails if Redis counts on records that a table with some ends lacks.
func (l *tableLogs) checkCovered(ends map[int32]int64) error {
	for partition, tiered := range l.tiered {
		if ends[partition] < tiered {
			return fmt.Errorf("the table of %s lacks the offsets %d to %d of partition %d (see 'korvet tables repair')",
				l.Topic, ends[partition], tiered-1, partition)
		}
	}
	return nil
}

// choose returns the version that goes with the logs, or the zero value if there is none. The first version is older
// than the logs, and the last one newer.
//
// A worker copies only stable records, so no version up to the logs' moment adds others. The result is thus no older
// than that moment, and has all that Redis has dropped. And it has no record of a transaction that is open in the logs,
// or that they have not seen.
func (l *tableLogs) choose(versions []tablecopy.Version) (chosen tablecopy.Version) {
	for i, next := range versions {
		if i > 0 && l.precedes(chosen, next) {
			break
		}
		chosen = next
	}
	return chosen
}

// precedes reports whether the step between two versions has added records or settings that the logs do not have. What
// the earlier one has does not count, because a table can be ahead of a Redis that has gone back in time.
func (l *tableLogs) precedes(earlier, next tablecopy.Version) bool {
	for partition, end := range next.Ends {
		if end > max(l.stable[partition], earlier.Ends[partition]) {
			return true
		}
	}
	return next.TopicVersion > max(l.topicVersion, earlier.TopicVersion)
}
