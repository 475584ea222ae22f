package kafkaadmin

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Topic is a topic's metadata. Its methods use an Exchange, for callers that treat the partitions as a whole: they
// return one failure, a permanent one if there is any, after the other partitions have been served.
type Topic struct {
	Name    string
	ID      [16]byte
	Leaders []int32 // by partition
}

// DescribeTopic requests a topic's metadata from a broker. It bypasses the client's cache, which remembers a topic's
// absence for seconds. The topic's error code is returned as a *kerr.Error.
func DescribeTopic(ctx context.Context, client kmsg.Requestor, name string) (*Topic, error) {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: &name}}
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return nil, err
	}
	if len(resp.Topics) != 1 {
		return nil, errors.New("the broker's response is incomplete")
	}
	described := resp.Topics[0]
	if err := kerr.ErrorForCode(described.ErrorCode); err != nil {
		return nil, err
	}
	t := &Topic{Name: name, ID: described.TopicID, Leaders: make([]int32, len(described.Partitions))}
	for _, p := range described.Partitions {
		if !t.has(p.Partition) {
			return nil, fmt.Errorf("partition %d of %d", p.Partition, len(t.Leaders))
		}
		t.Leaders[p.Partition] = p.Leader
	}
	return t, nil
}

// IDText returns the id as Kafka's tools print it.
func (t *Topic) IDText() string { return base64.RawURLEncoding.EncodeToString(t.ID[:]) }

// Partitions returns the numbers of all partitions.
func (t *Topic) Partitions() []int32 {
	numbers := make([]int32, len(t.Leaders))
	for p := range numbers {
		numbers[p] = int32(p)
	}
	return numbers
}

func (t *Topic) has(partition int32) bool { return partition >= 0 && int(partition) < len(t.Leaders) }

// Address returns a partition with its leader.
func (t *Topic) Address(partition int32) Address {
	a := Address{Topic: t.Name, TopicID: t.ID, Partition: partition, Leader: -1, LeaderEpoch: -1}
	if t.has(partition) {
		a.Leader = t.Leaders[partition]
	}
	return a
}

// outcome collects the results of an exchange about one topic.
type outcome struct {
	mu      sync.Mutex
	offsets map[int32]int64
	err     error
}

func (o *outcome) set(partition int32, offset int64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.offsets[partition] = offset
}

func (o *outcome) fail(_ int32, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.err == nil || !Retriable(err) {
		o.err = err
	}
}

// ListOffsets returns one offset of each of the partitions.
func (t *Topic) ListOffsets(
	ctx context.Context, client *kgo.Client, partitions []int32, at LogOffset,
) (map[int32]int64, error) {
	listed := outcome{offsets: map[int32]int64{}}
	x := Exchange[int32]{Client: client, Address: t.Address, Fail: listed.fail}
	x.ListOffsets(ctx, partitions, at, func(p int32, resp *kmsg.ListOffsetsResponseTopicPartition) error {
		if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
			return fmt.Errorf("partition %d: %w", p, err)
		}
		listed.set(p, resp.Offset)
		return nil
	})
	if listed.err != nil {
		return nil, listed.err
	}
	return listed.offsets, nil
}

// Fetch reads partitions from the given offsets. take checks a partition's error code, and may be called concurrently.
// It is not called for the partitions of a broker that throttles the client.
func (t *Topic) Fetch(
	ctx context.Context, client *kgo.Client, offsets map[int32]int64, o FetchOptions,
	take func(*kmsg.FetchResponseTopicPartition) error,
) error {
	var fetched outcome
	x := Exchange[int32]{Client: client, Address: t.Address}
	x.Fail = func(p int32, err error) {
		if !errors.Is(err, errOmitted) {
			fetched.fail(p, err)
		}
	}
	// The map's random order gives each partition its turn to come first.
	x.Fetch(ctx, slices.Collect(maps.Keys(offsets)), o,
		func(p int32) int64 { return offsets[p] },
		func(_ int32, resp *kmsg.FetchResponseTopicPartition) error { return take(resp) })
	return fetched.err
}

// Produce appends one batch to each partition. It returns the base offsets of those that were appended, also with an
// error.
func (t *Topic) Produce(ctx context.Context, client *kgo.Client, batches map[int32][]byte) (map[int32]int64, error) {
	appended := outcome{offsets: map[int32]int64{}}
	fill := func(p int32, req *kmsg.ProduceRequestTopicPartition) { req.Records = batches[p] }
	take := func(p int32, resp *kmsg.ProduceResponseTopicPartition) error {
		err := kerr.ErrorForCode(resp.ErrorCode)
		if err == nil {
			appended.set(p, resp.BaseOffset)
			return nil
		}
		if resp.ErrorMessage != nil {
			err = fmt.Errorf("%w (%s)", err, *resp.ErrorMessage)
		}
		return fmt.Errorf("partition %d: %w", p, err)
	}
	x := Exchange[int32]{Client: client, Address: t.Address, Fail: appended.fail}
	x.Produce(ctx, slices.Collect(maps.Keys(batches)), fill, take)
	return appended.offsets, appended.err
}

// Decode returns a fetched partition's records from an offset on, and the next offset to fetch. With an error, both
// results cover the batches that were decoded before it.
func Decode(
	topic string, p *kmsg.FetchResponseTopicPartition, from int64, isolation Isolation, decompressor kgo.Decompressor,
) (records []*kgo.Record, next int64, err error) {
	options := kgo.ProcessFetchPartitionOpts{Topic: topic, Partition: p.Partition, Offset: from}
	if isolation == ReadCommitted {
		options.IsolationLevel = kgo.ReadCommitted()
	}
	fetched, next := kgo.ProcessFetchPartition(options, p, decompressor, nil)
	if err := restoreTimestamps(fetched.Records, p.RecordBatches); err != nil {
		return nil, from, err
	}
	return fetched.Records, next, fetched.Err
}
