package kafkaadmin

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Special timestamps of a ListOffsets request.
const (
	LatestTimestamp   = -1
	EarliestTimestamp = -2
)

// TopicMetadata requests a topic's metadata from a broker. It bypasses the client's cache, which remembers a topic's
// absence for seconds. The topic's error code is returned as a *kerr.Error.
func TopicMetadata(ctx context.Context, client *kgo.Client, topic string) (*kmsg.MetadataResponseTopic, error) {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return nil, err
	}
	if len(resp.Topics) != 1 {
		return nil, errors.New("the broker's response is incomplete")
	}
	if err := kerr.ErrorForCode(resp.Topics[0].ErrorCode); err != nil {
		return nil, err
	}
	return &resp.Topics[0], nil
}

// Fetcher reads one topic with raw requests, for callers that need more control over offsets and memory than
// franz-go's consumer gives. It has no state and does not retry: callers track leaders and positions.
type Fetcher struct {
	Topic       string
	TopicID     [16]byte
	Uncommitted bool // read_uncommitted instead of read_committed
}

// FetchLimits bounds one Fetch request.
type FetchLimits struct {
	Bytes, PartitionBytes int32
	Wait                  time.Duration // for the first record
}

func (f Fetcher) isolation() (int8, kgo.IsolationLevel) {
	if f.Uncommitted {
		return 0, kgo.ReadUncommitted()
	}
	return 1, kgo.ReadCommitted()
}

// ListOffsets returns each partition's offset for a timestamp. via is the partitions' leader, or a client, which splits
// the request by leader.
func (f Fetcher) ListOffsets(
	ctx context.Context, via kmsg.Requestor, partitions []int32, timestamp int64,
) (map[int32]int64, error) {
	req := kmsg.NewPtrListOffsetsRequest()
	req.IsolationLevel, _ = f.isolation()
	req.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: f.Topic}}
	for _, partition := range partitions {
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Partition, p.Timestamp = partition, timestamp
		req.Topics[0].Partitions = append(req.Topics[0].Partitions, p)
	}
	resp, err := req.RequestWith(ctx, via)
	if err != nil {
		return nil, err
	}
	offsets := make(map[int32]int64, len(partitions))
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return nil, fmt.Errorf("partition %d: %w", p.Partition, err)
			}
			offsets[p.Partition] = p.Offset
		}
	}
	if len(offsets) != len(partitions) {
		return nil, errors.New("the broker's response lacks some offsets")
	}
	return offsets, nil
}

// Fetch sends one sessionless Fetch request to a leader, for partitions and their fetch offsets. The caller checks each
// partition's error code.
func (f Fetcher) Fetch(
	ctx context.Context, leader kmsg.Requestor, offsets map[int32]int64, limits FetchLimits,
) ([]kmsg.FetchResponseTopicPartition, error) {
	req := kmsg.NewPtrFetchRequest()
	req.IsolationLevel, _ = f.isolation()
	req.SessionEpoch = -1
	req.MinBytes, req.MaxBytes, req.MaxWaitMillis = 1, limits.Bytes, int32(limits.Wait.Milliseconds())
	req.Topics = []kmsg.FetchRequestTopic{{Topic: f.Topic, TopicID: f.TopicID}}
	for partition, offset := range offsets {
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.FetchOffset, p.PartitionMaxBytes = partition, offset, limits.PartitionBytes
		req.Topics[0].Partitions = append(req.Topics[0].Partitions, p)
	}
	resp, err := req.RequestWith(ctx, leader)
	if err != nil {
		return nil, err
	}
	var partitions []kmsg.FetchResponseTopicPartition
	for _, t := range resp.Topics {
		partitions = append(partitions, t.Partitions...)
	}
	return partitions, kerr.ErrorForCode(resp.ErrorCode)
}

// Decode returns a fetched partition's records from an offset on, and the next offset to fetch. With an error, both
// results cover the batches that were decoded before it.
func (f Fetcher) Decode(
	p *kmsg.FetchResponseTopicPartition, from int64, decompressor kgo.Decompressor,
) (records []*kgo.Record, next int64, err error) {
	options := kgo.ProcessFetchPartitionOpts{Topic: f.Topic, Partition: p.Partition, Offset: from}
	_, options.IsolationLevel = f.isolation()
	fetched, next := kgo.ProcessFetchPartition(options, p, decompressor, nil)
	if err := restoreTimestamps(fetched.Records, p.RecordBatches); err != nil {
		return nil, from, err
	}
	return fetched.Records, next, fetched.Err
}
