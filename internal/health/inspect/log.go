package inspect

import (
	"context"
	"strings"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// Log describes a partition's log in Redis, and how far the table lags behind it.
type Log struct {
	Start      int64  `json:"start"`       // the first offset that may be read
	LocalStart int64  `json:"local_start"` // the first offset in Redis
	TieredEnd  int64  `json:"tiered_end"`  // Redis may drop records below this offset
	End        int64  `json:"end"`
	Lag        int64  `json:"lag"`       // offsets from the table's end to the log's
	LagBytes   int64  `json:"lag_bytes"` // approximate Redis memory of these offsets
	LagMs      int64  `json:"lag_ms"`    // age of the oldest of these offsets
	Sealed     int    `json:"sealed"`    // segments that wait to be copied
	Problem    string `json:"problem,omitempty"`
	// These are set for a partition that has used the shared layout.
	LastReconciled *int64 `json:"last_reconciled_offset,omitempty"` // -1: none
	L0Bytes        *int64 `json:"l0_bytes,omitempty"`               // of the batches that are not yet copied
}

// addLogs sets the Log of each partition whose topic exists, and the LiveRows of their tables.
func (s *Source) addLogs(ctx context.Context, list []*Table) error {
	if s.Messages == nil {
		return nil
	}
	var keys []redisstream.Keys
	var parts []*Part
	var ids []string
	for _, t := range list {
		if t.topic == nil {
			continue
		}
		for i := range t.Partitions {
			keys = append(keys, redisstream.NewKeys(s.Namespace, t.Topic, t.Partitions[i].Partition))
			parts = append(parts, &t.Partitions[i])
			ids = append(ids, hexID(t.TopicID))
		}
	}
	statuses, weights, err := measure(ctx, s.Messages, keys, openNodes)
	if err != nil {
		return err
	}
	for i := range parts {
		parts[i].Log = logOf(&statuses[i], parts[i].End, weights[i], ids[i])
	}

	for _, t := range list {
		if t.topic == nil {
			continue
		}
		config := s.Columns.Settings.Effective(t.Topic, t.topic.Configs)
		t.setLiveRows(&config, statuses[:len(t.Partitions)])
		statuses = statuses[len(t.Partitions):]
	}
	return nil
}

// measure returns the status of each partition and the size of its open segment, estimated from a sample of nodes.
func measure(
	ctx context.Context, localStore *redisstream.Store, keys []redisstream.Keys, nodes int,
) ([]redisstream.PartitionStatus, []int64, error) {
	if len(keys) == 0 {
		return nil, nil, nil
	}
	statuses, err := localStore.ReadStatuses(ctx, keys)
	if err != nil {
		return nil, nil, err
	}
	var open []string
	for i := range keys {
		if statuses[i].Err == nil { // one failed shard would fail the measurement of all
			open = append(open, keys[i].Stream)
		}
	}
	weights, err := localStore.MemoryUsage(ctx, open, nodes)
	if err != nil {
		return nil, nil, err
	}
	sizes := make([]int64, len(keys))
	for i := range keys {
		if statuses[i].Err == nil {
			sizes[i] = weights[0]
			weights = weights[1:]
		}
	}
	return statuses, sizes, nil
}

// openNodes is how many nodes of an open segment are sampled to estimate its size.
const openNodes = 1000

func logOf(status *redisstream.PartitionStatus, tableEnd, openBytes int64, topicID string) *Log {
	if status.Err != nil {
		return &Log{Problem: status.Err.Error()}
	}
	if status.TopicID != topicID { // this topic incarnation has no writes, or Redis lost them
		l := &Log{}
		if tableEnd > 0 {
			l.Problem = "Redis has no data for this partition: restore it with korvet recover"
		}
		return l
	}
	l := &Log{
		Start: status.LogStart, LocalStart: status.LocalStart, TieredEnd: status.TieredEnd,
		End: redisstream.EndOffset(status.LastSeq),
	}
	if l.End < max(tableEnd, l.Start) {
		l.Problem = "the table is ahead of the log: Redis lost the end of it"
	}
	backlog := status.Backlog(tableEnd)
	l.Lag, l.LagMs = backlog.Offsets, backlog.Age.Milliseconds()
	for _, seg := range status.SegmentsFrom(max(tableEnd, l.Start)) {
		l.Sealed++
		l.LagBytes += max(seg.Bytes, 0)
	}
	if status.Length > 0 && l.Lag > 0 {
		l.LagBytes += openBytes
	}
	if status.Layout == record.SharedLayout {
		l.LastReconciled, l.L0Bytes = &backlog.LastReconciled, &backlog.L0Bytes
	}
	return l
}

// hexID formats a topic id as partitions store it.
func hexID(id uuid.UUID) string { return strings.ReplaceAll(id.String(), "-", "") }
