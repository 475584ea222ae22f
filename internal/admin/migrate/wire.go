package migrate

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/wait"
)

const (
	maxAttempts   = 60 // of a request with a retriable error
	minBackoff    = 50 * time.Millisecond
	maxBackoff    = time.Second
	maxFetchBytes = 8 << 20 // of a Fetch response
)

// ErrTakenOver ends a run that a later one has fenced.
var ErrTakenOver = errors.New("another run of this migration has taken over")

// Cluster accesses a cluster through its Kafka port, with read_committed isolation. It is safe for concurrent use.
type Cluster struct {
	Client *kgo.Client
	Admin  *kadm.Client
	Name   string // for messages; may be empty
}

// NewCluster wraps a client, which the caller still has to close.
func NewCluster(client *kgo.Client) *Cluster {
	return &Cluster{Client: client, Admin: kadm.NewClient(client)}
}

// topic is a topic's metadata.
type topic struct {
	name    string
	id      kadm.TopicID
	leaders []int32 // by partition
}

func (t *topic) idText() string { return base64.RawURLEncoding.EncodeToString(t.id[:]) }

func (t *topic) fetcher() kafkaadmin.Fetcher { return kafkaadmin.Fetcher{Topic: t.name, TopicID: t.id} }

// missingTopic is the error for an unknown topic. It matches kerr.UnknownTopicOrPartition.
type missingTopic struct{ topic, cluster string }

func (e *missingTopic) Error() string {
	if e.cluster == "" {
		return fmt.Sprintf("topic %s does not exist", e.topic)
	}
	return fmt.Sprintf("topic %s does not exist at %s", e.topic, e.cluster)
}

func (e *missingTopic) Is(target error) bool { return target == kerr.UnknownTopicOrPartition }

// lookUp reads a topic's metadata from a broker, or returns kerr.UnknownTopicOrPartition.
func (c *Cluster) lookUp(ctx context.Context, name string) (*topic, error) {
	described, err := kafkaadmin.TopicMetadata(ctx, c.Client, name)
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		return nil, &missingTopic{name, c.Name}
	}
	if err != nil {
		return nil, fmt.Errorf("describe topic %s: %w", name, err)
	}
	t := &topic{name: name, id: described.TopicID, leaders: make([]int32, len(described.Partitions))}
	for _, p := range described.Partitions {
		if p.Partition < 0 || int(p.Partition) >= len(t.leaders) {
			return nil, fmt.Errorf("describe topic %s: partition %d of %d", name, p.Partition, len(t.leaders))
		}
		t.leaders[p.Partition] = p.Leader
	}
	return t, nil
}

// retry calls f until it succeeds or fails permanently, refreshing the topic's leaders between attempts.
func (c *Cluster) retry(ctx context.Context, t *topic, operation string, f func(*topic) error) error {
	pause := minBackoff
	for n := 1; ; n++ {
		err := f(t)
		if err == nil || !Retriable(err) || n == maxAttempts || ctx.Err() != nil {
			if err != nil {
				return fmt.Errorf("%s topic %s: %w", operation, t.name, err)
			}
			return nil
		}
		if !wait.Sleep(ctx, pause) {
			return ctx.Err()
		}
		pause = min(2*pause, maxBackoff)
		if fresh, err := c.lookUp(ctx, t.name); err == nil && fresh.id == t.id && len(fresh.leaders) >= len(t.leaders) {
			t = fresh
		}
	}
}

// Retriable reports whether a retry may succeed. An error without a Kafka code is assumed to be a connection failure.
func Retriable(err error) bool {
	var code *kerr.Error
	if errors.As(err, &code) {
		return code.Retriable
	}
	var broken *permanentError
	return !errors.As(err, &broken) && !errors.Is(err, context.Canceled) && !errors.Is(err, context.DeadlineExceeded)
}

// permanentError marks an error that a retry cannot fix.
type permanentError struct{ error }

// offsets lists one offset of each partition: logStart, logEnd or logHigh.
func (c *Cluster) offsets(ctx context.Context, t *topic, at logOffset) ([]int64, error) {
	offsets := map[int32]int64{}
	err := c.retry(ctx, t, "list offsets of", func(t *topic) error {
		byLeader := map[int32][]int32{}
		for p, leader := range t.leaders {
			byLeader[leader] = append(byLeader[leader], int32(p))
		}
		return eachBroker(byLeader, func(leader int32, partitions []int32) (map[int32]int64, error) {
			fetcher := t.fetcher()
			fetcher.Uncommitted = at.uncommitted
			return fetcher.ListOffsets(ctx, c.Client.Broker(int(leader)), partitions, at.timestamp)
		}, offsets)
	})
	if err != nil {
		return nil, err
	}
	list := make([]int64, len(t.leaders))
	for p := range list {
		list[p] = offsets[int32(p)]
	}
	return list, nil
}

// logOffset selects an offset in a ListOffsets request.
type logOffset struct {
	timestamp   int64
	uncommitted bool
}

var (
	logStart = logOffset{timestamp: kafkaadmin.EarliestTimestamp, uncommitted: true}
	// logEnd is the last stable offset. Only the records below it can be copied.
	logEnd  = logOffset{timestamp: kafkaadmin.LatestTimestamp}
	logHigh = logOffset{timestamp: kafkaadmin.LatestTimestamp, uncommitted: true} // the high watermark
)

// fetched is one partition's result of a fetch.
type fetched struct {
	records  []*kgo.Record
	next     int64            // the next offset to fetch, after the records and any gap that follows them
	end      int64            // the last stable offset
	repaired map[string]int64 // the first offset of each change that Repair has made
}

// fetch reads partitions from the given offsets, waiting up to wait for the first record. A partition may return no
// records. An offset below the log start skips to the log start.
func (c *Cluster) fetch(
	ctx context.Context, t *topic, from map[int32]int64, wait time.Duration,
) (map[int32]fetched, error) {
	all := map[int32]fetched{}
	err := c.retry(ctx, t, "read", func(t *topic) error {
		return eachBroker(remainingByLeader(t, from, all),
			func(leader int32, partitions []int32) (map[int32]fetched, error) {
				return c.fetchFrom(ctx, t, leader, partitions, from, wait)
			}, all)
	})
	return all, err
}

// remainingByLeader groups the requested partitions that have no result yet by leader.
func remainingByLeader[A, B any](t *topic, requested map[int32]A, results map[int32]B) map[int32][]int32 {
	byLeader := map[int32][]int32{}
	for p := range requested {
		if _, done := results[p]; !done {
			byLeader[t.leaders[p]] = append(byLeader[t.leaders[p]], p)
		}
	}
	return byLeader
}

// eachBroker sends a request to each leader concurrently and merges the results. A permanent error takes precedence.
func eachBroker[T any](
	byLeader map[int32][]int32, request func(leader int32, partitions []int32) (map[int32]T, error), into map[int32]T,
) error {
	type result struct {
		values map[int32]T
		err    error
	}
	results := make(chan result, len(byLeader))
	for leader, partitions := range byLeader {
		go func() {
			values, err := request(leader, partitions)
			results <- result{values, err}
		}()
	}
	var first error
	for range byLeader {
		a := <-results
		for p, one := range a.values {
			into[p] = one
		}
		if first == nil || !Retriable(a.err) && a.err != nil {
			first = a.err
		}
	}
	return first
}

func (c *Cluster) fetchFrom(
	ctx context.Context, t *topic, leader int32, partitions []int32, from map[int32]int64, wait time.Duration,
) (map[int32]fetched, error) {
	offsets := make(map[int32]int64, len(partitions))
	for _, p := range partitions {
		offsets[p] = from[p]
	}
	limits := kafkaadmin.FetchLimits{Bytes: maxFetchBytes, PartitionBytes: maxFetchBytes / 8, Wait: wait}
	responses, err := t.fetcher().Fetch(ctx, c.Client.Broker(int(leader)), offsets, limits)
	if err != nil {
		return nil, err
	}
	got := map[int32]fetched{}
	for _, p := range responses {
		f, err := c.decode(ctx, t, &p, from[p.Partition])
		if err != nil {
			return got, fmt.Errorf("partition %d at offset %d: %w", p.Partition, from[p.Partition], err)
		}
		got[p.Partition] = f
	}
	return got, nil
}

func (c *Cluster) decode(
	ctx context.Context, t *topic, p *kmsg.FetchResponseTopicPartition, from int64,
) (fetched, error) {
	if p.ErrorCode == kerr.OffsetOutOfRange.Code {
		return c.skipToLogStart(ctx, t, p.Partition, from)
	}
	if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
		return fetched{}, err
	}
	records, next, err := t.fetcher().Decode(p, from, kgo.DefaultDecompressor())
	if err != nil {
		return fetched{}, &permanentError{err}
	}
	repaired := map[string]int64{}
	for _, r := range slices.Backward(records) {
		for _, change := range Repair(r) {
			repaired[change] = r.Offset
		}
	}
	end := p.LastStableOffset
	if end < 0 { // the broker does not support transactions
		end = p.HighWatermark
	}
	return fetched{records: records, next: max(from, next), end: end, repaired: repaired}, nil
}

// skipToLogStart handles OFFSET_OUT_OF_RANGE. It continues at the log start if that has passed from.
func (c *Cluster) skipToLogStart(ctx context.Context, t *topic, partition int32, from int64) (fetched, error) {
	starts, err := c.offsets(ctx, t, logStart)
	if err != nil {
		return fetched{}, err
	}
	ends, err := c.offsets(ctx, t, logEnd)
	if err != nil {
		return fetched{}, err
	}
	if from > ends[partition] {
		return fetched{}, &permanentError{fmt.Errorf("its log ends at %d: it has lost records", ends[partition])}
	}
	return fetched{next: max(from, starts[partition]), end: ends[partition]}, nil
}

// produce appends one batch to each partition and returns their base offsets. It retries until the outcome is known,
// which is safe because the broker deduplicates by sequence number.
func (c *Cluster) produce(ctx context.Context, t *topic, batches map[int32][]byte) (map[int32]int64, error) {
	bases := map[int32]int64{}
	err := c.retry(ctx, t, "write to", func(t *topic) error {
		return eachBroker(remainingByLeader(t, batches, bases),
			func(leader int32, partitions []int32) (map[int32]int64, error) {
				return c.produceTo(ctx, t, leader, partitions, batches)
			}, bases)
	})
	return bases, err
}

// produceWait is how long a broker may take to append, in ms.
const produceWait = 10_000

func (c *Cluster) produceTo(
	ctx context.Context, t *topic, leader int32, partitions []int32, batches map[int32][]byte,
) (map[int32]int64, error) {
	req := kmsg.NewPtrProduceRequest()
	req.Acks, req.TimeoutMillis = -1, produceWait
	part := kmsg.NewProduceRequestTopic()
	part.Topic, part.TopicID = t.name, t.id
	for _, p := range partitions {
		one := kmsg.NewProduceRequestTopicPartition()
		one.Partition, one.Records = p, batches[p]
		part.Partitions = append(part.Partitions, one)
	}
	req.Topics = append(req.Topics, part)
	resp, err := req.RequestWith(ctx, c.Client.Broker(int(leader)))
	if err != nil {
		return nil, err
	}
	bases := map[int32]int64{}
	var failed error
	for i := range resp.Topics {
		for j := range resp.Topics[i].Partitions {
			one := &resp.Topics[i].Partitions[j]
			if err := kerr.ErrorForCode(one.ErrorCode); err != nil {
				if one.ErrorMessage != nil {
					err = fmt.Errorf("%w (%s)", err, *one.ErrorMessage)
				}
				if failed == nil || !Retriable(err) {
					failed = fmt.Errorf("partition %d: %w", one.Partition, err)
				}
				continue
			}
			bases[one.Partition] = one.BaseOffset
		}
	}
	return bases, failed
}
