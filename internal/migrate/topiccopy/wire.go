package topiccopy

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/migrate"
)

// ErrTakenOver ends a run that a later one has fenced.
var ErrTakenOver = errors.New("another run of this migration has taken over")

type topic = kafkaadmin.Topic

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
func lookUp(ctx context.Context, c *migrate.Cluster, name string) (*topic, error) {
	t, err := kafkaadmin.DescribeTopic(ctx, c.Client, name)
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		return nil, &missingTopic{name, c.Name}
	}
	if err != nil {
		return nil, fmt.Errorf("describe topic %s: %w", name, err)
	}
	return t, nil
}

// lookUpKnown is lookUp for a topic that is known to have been created, which a broker may not have heard of yet.
func lookUpKnown(ctx context.Context, c *migrate.Cluster, name string) (t *topic, _ error) {
	err := migrate.RetryUnknownTopic(ctx, func() (err error) {
		t, err = lookUp(ctx, c, name)
		return err
	})
	return t, err
}

// retry calls f until it succeeds or fails permanently, refreshing the topic's leaders between attempts.
func retry(ctx context.Context, c *migrate.Cluster, t *topic, operation string, f func(*topic) error) error {
	repeated := false
	err := migrate.RetryRequest(ctx, func() error {
		if repeated {
			fresh, err := lookUp(ctx, c, t.Name)
			if err == nil && fresh.ID == t.ID && len(fresh.Leaders) >= len(t.Leaders) {
				t = fresh
			}
		}
		repeated = true
		return f(t)
	})
	if err != nil {
		return fmt.Errorf("%s topic %s: %w", operation, t.Name, err)
	}
	return nil
}

// listOffsets lists one offset of each partition. Only the records below kafkaadmin.LastStable can be copied.
func listOffsets(ctx context.Context, c *migrate.Cluster, t *topic, at kafkaadmin.LogOffset) ([]int64, error) {
	var offsets map[int32]int64
	err := retry(ctx, c, t, "list offsets of", func(t *topic) (err error) {
		offsets, err = t.ListOffsets(ctx, c.Client, t.Partitions(), at)
		return err
	})
	if err != nil {
		return nil, err
	}
	list := make([]int64, len(t.Leaders))
	for p := range list {
		list[p] = offsets[int32(p)]
	}
	return list, nil
}

// fetched is one partition's result of a fetch.
type fetched struct {
	records  []*kgo.Record
	next     int64            // the next offset to fetch, after the records and any gap that follows them
	end      int64            // the last stable offset
	repaired map[string]int64 // the first offset of each change that migrate.Repair has made
}

// fetch reads partitions from the given offsets, waiting up to wait for the first record. A partition may return no
// records, and has no result if its broker throttles the client. An offset below the log start skips to the log start.
func fetch(
	ctx context.Context, c *migrate.Cluster, t *topic, from map[int32]int64, wait time.Duration,
) (map[int32]fetched, error) {
	options := migrate.FetchOptions(migrate.MaxFetchBytes/8, wait)
	var mu sync.Mutex
	all := map[int32]fetched{}
	err := retry(ctx, c, t, "read", func(t *topic) error {
		return t.Fetch(ctx, c.Client, remaining(from, all), options, func(p *kmsg.FetchResponseTopicPartition) error {
			f, err := decode(ctx, c, t, p, from[p.Partition])
			if err != nil {
				return fmt.Errorf("partition %d at offset %d: %w", p.Partition, from[p.Partition], err)
			}
			mu.Lock()
			defer mu.Unlock()
			all[p.Partition] = f
			return nil
		})
	})
	return all, err
}

// fetchOne is fetch for one partition. It always has a result: a throttled fetch is repeated, which the client delays
// for as long as the broker has asked.
func fetchOne(
	ctx context.Context, c *migrate.Cluster, t *topic, partition int32, from int64, wait time.Duration,
) (fetched, error) {
	for {
		got, err := fetch(ctx, c, t, map[int32]int64{partition: from}, wait)
		if f, served := got[partition]; served || err != nil {
			return f, err
		}
	}
}

// remaining returns the requests of the partitions that have no result yet.
func remaining[A, B any](requests map[int32]A, results map[int32]B) map[int32]A {
	left := maps.Clone(requests)
	for p := range results {
		delete(left, p)
	}
	return left
}

func decode(
	ctx context.Context, c *migrate.Cluster, t *topic, p *kmsg.FetchResponseTopicPartition, from int64,
) (fetched, error) {
	if p.ErrorCode == kerr.OffsetOutOfRange.Code {
		return skipToLogStart(ctx, c, t, p.Partition, from)
	}
	if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
		return fetched{}, err
	}
	records, next, err := kafkaadmin.Decode(t.Name, p, from, kafkaadmin.ReadCommitted, kgo.DefaultDecompressor())
	if err != nil {
		return fetched{}, kafkaadmin.Permanent(err)
	}
	repaired := map[string]int64{}
	for _, r := range slices.Backward(records) {
		for _, change := range migrate.Repair(r) {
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
func skipToLogStart(ctx context.Context, c *migrate.Cluster, t *topic, partition int32, from int64) (fetched, error) {
	starts, err := listOffsets(ctx, c, t, kafkaadmin.LogStart)
	if err != nil {
		return fetched{}, err
	}
	ends, err := listOffsets(ctx, c, t, kafkaadmin.LastStable)
	if err != nil {
		return fetched{}, err
	}
	if from > ends[partition] {
		return fetched{}, kafkaadmin.Permanent(fmt.Errorf("its log ends at %d: it has lost records", ends[partition]))
	}
	return fetched{next: max(from, starts[partition]), end: ends[partition]}, nil
}

// produce appends one batch to each partition and returns their base offsets. It retries until the outcome is known,
// which is safe because the broker deduplicates by sequence number.
func produce(ctx context.Context, c *migrate.Cluster, t *topic, batches map[int32][]byte) (map[int32]int64, error) {
	bases := map[int32]int64{}
	err := retry(ctx, c, t, "write to", func(t *topic) error {
		appended, err := t.Produce(ctx, c.Client, remaining(batches, bases))
		maps.Copy(bases, appended)
		return err
	})
	return bases, err
}
