package api

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/storage/partition"
)

// ListOffsets (key 2), versions 1 to 11.
//
// With read_committed (v2), offsets at or beyond the last stable offset are not found. v4 adds leader epochs (KIP-320),
// v7 the largest timestamp (KIP-734), v8 the earliest local offset (KIP-405), v9 the latest tiered offset (KIP-1005),
// v10 a timeout for remote reads (KIP-1075) and v11 the earliest offset that is not tiered yet (KIP-1023).

// Sentinel timestamps, which select an offset by its position in the log.
const (
	latestTimestamp          = -1
	earliestTimestamp        = -2
	maxTimestamp             = -3 // v7
	earliestLocalTimestamp   = -4 // v8
	latestTieredTimestamp    = -5 // v9
	earliestPendingTimestamp = -6 // v11
)

func (h *logHandler) listOffsets(c *call, req *kmsg.ListOffsetsRequest) kmsg.Response {
	resp := kmsg.NewPtrListOffsetsResponse()
	resp.Topics = make([]kmsg.ListOffsetsResponseTopic, len(req.Topics))
	repeated := repeatedPartitions(req)
	c, cancel := withRequestTimeout(c, req)
	defer cancel()
	var work []func()
	for i := range req.Topics {
		t := &req.Topics[i]
		view, terr := h.lookup.viewByName(c, t.Topic)
		out := &resp.Topics[i]
		out.Topic = t.Topic
		out.Partitions = make([]kmsg.ListOffsetsResponseTopicPartition, len(t.Partitions))
		for j := range t.Partitions {
			in, to := &t.Partitions[j], &out.Partitions[j]
			err := terr
			if repeated[partitionKey{t.Topic, in.Partition}] > 1 {
				err = refuse(kerr.InvalidRequest, "partition %d is listed more than once", in.Partition)
			}
			work = append(work, func() { *to = h.listOffset(c, view, in, req.IsolationLevel == 1, err) })
		}
	}
	inParallel(work)
	return resp
}

// withRequestTimeout applies the request's timeout to the call. Without one, the broker's timeout bounds searches of
// the remote tier.
func withRequestTimeout(c *call, req *kmsg.ListOffsetsRequest) (*call, context.CancelFunc) {
	if c.version() < 10 || req.TimeoutMillis <= 0 {
		return c, func() {}
	}
	b := *c
	var cancel context.CancelFunc
	b.ctx, cancel = context.WithTimeout(c.ctx, time.Duration(req.TimeoutMillis)*time.Millisecond)
	return &b, cancel
}

// partitionKey identifies a partition within one request.
type partitionKey struct {
	topic     string
	partition int32
}

// repeatedPartitions counts the occurrences of each partition in the request.
func repeatedPartitions(req *kmsg.ListOffsetsRequest) map[partitionKey]int {
	count := make(map[partitionKey]int)
	for i := range req.Topics {
		for j := range req.Topics[i].Partitions {
			count[partitionKey{req.Topics[i].Topic, req.Topics[i].Partitions[j].Partition}]++
		}
	}
	return count
}

// listOffset builds the response for one partition. If err is not nil, the partition fails with it.
func (h *logHandler) listOffset(
	c *call, view *topicView, in *kmsg.ListOffsetsRequestTopicPartition, committed bool, err error,
) kmsg.ListOffsetsResponseTopicPartition {
	out := kmsg.NewListOffsetsResponseTopicPartition()
	out.Partition = in.Partition
	var found partition.TimeOffset
	if err == nil {
		found, err = h.findOffset(c.ctx, c.version(), view, in, committed)
	}
	if err != nil {
		h.failures.failed(c, "list_offsets", err)
		out.ErrorCode = errorCode(err)
		return out
	}
	out.Offset = found.Offset
	out.Timestamp = found.Timestamp
	out.LeaderEpoch = found.LeaderEpoch
	return out
}

// findOffset resolves the request's timestamp. The offset is -1 if there is no match.
func (h *logHandler) findOffset(
	ctx context.Context, version int16, view *topicView, in *kmsg.ListOffsetsRequestTopicPartition, committed bool,
) (partition.TimeOffset, error) {
	none := partition.TimeOffset{Offset: -1, Timestamp: -1, LeaderEpoch: -1}
	if !view.has(in.Partition) {
		return none, fmt.Errorf("partition %d of %d: %w", in.Partition, view.Partitions, partition.ErrUnknownPartition)
	}
	if in.Timestamp < 0 && !sentinelSupported(in.Timestamp, version) {
		return none, refuse(kerr.UnsupportedVersion, "timestamp %d in version %d", in.Timestamp, version)
	}
	ref := view.ref(in.Partition)
	bounds, err := h.logs.Bounds(ctx, ref)
	if err != nil {
		return none, fmt.Errorf("find bounds: %w", err)
	}
	if err := checkLeaderEpoch(in.CurrentLeaderEpoch, bounds.LeaderEpoch); err != nil {
		return none, err
	}
	var found partition.TimeOffset
	switch in.Timestamp {
	case latestTimestamp:
		end := partition.TimeOffset{Offset: bounds.End(committed), Timestamp: -1, LeaderEpoch: bounds.LeaderEpoch}
		return end, checkCaughtUp(bounds, version)
	case earliestTimestamp:
		return partition.TimeOffset{Offset: bounds.LogStart, Timestamp: -1, LeaderEpoch: bounds.StartEpoch}, nil
	case earliestLocalTimestamp:
		return partition.TimeOffset{Offset: bounds.LocalStart, Timestamp: -1, LeaderEpoch: bounds.LocalEpoch}, nil
	case latestTieredTimestamp:
		if bounds.TieredEnd == 0 {
			return none, nil
		}
		return partition.TimeOffset{Offset: bounds.TieredEnd - 1, Timestamp: -1, LeaderEpoch: bounds.TieredEpoch}, nil
	case earliestPendingTimestamp:
		if bounds.TieredEnd == 0 && !view.RemoteStorage {
			return none, nil
		}
		pending := max(bounds.TieredEnd, bounds.LogStart)
		if pending >= bounds.HighWatermark { // everything is tiered
			return none, nil
		}
		return partition.TimeOffset{Offset: pending, Timestamp: -1, LeaderEpoch: bounds.PendingEpoch}, nil
	case maxTimestamp:
		found, err = h.logs.MaxTimestamp(ctx, ref)
	default:
		found, err = h.logs.OffsetForTime(ctx, ref, in.Timestamp)
	}
	if err != nil {
		return none, fmt.Errorf("find offset of timestamp %d: %w", in.Timestamp, err)
	}
	hidden := committed && found.Offset >= bounds.LastStable
	if found.Offset < 0 || hidden {
		return none, checkCaughtUp(bounds, version)
	}
	return found, nil
}

// checkCaughtUp keeps the end offset from going back after a change of leader (KIP-207).
func checkCaughtUp(bounds partition.Bounds, version int16) error {
	if !bounds.CatchingUp {
		return nil
	}
	code := kerr.OffsetNotAvailable
	if version < 5 {
		code = kerr.LeaderNotAvailable
	}
	return refuse(code, "the previous leader's last records are not confirmed yet")
}

// sentinelSupported reports whether a negative timestamp is defined in this version.
func sentinelSupported(timestamp int64, version int16) bool {
	switch timestamp {
	case latestTimestamp, earliestTimestamp:
		return true
	case maxTimestamp:
		return version >= 7
	case earliestLocalTimestamp:
		return version >= 8
	case latestTieredTimestamp:
		return version >= 9
	case earliestPendingTimestamp:
		return version >= 11
	}
	return false
}
