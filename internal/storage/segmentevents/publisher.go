package segmentevents

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/record/compress"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

// Queues is the publisher's side of RedisOutbox. It is safe for concurrent use.
type Queues interface {
	Queued(ctx context.Context, keys []OutboxKeys, count int) ([][]QueuedEvent, error)
	Unqueue(ctx context.Context, keys OutboxKeys, events []QueuedEvent) error
}

// Logs is the part of partition.Manager that the publisher uses. It is safe for concurrent use.
type Logs interface {
	Append(ref partition.Ref, b *batch.Batch, opt partition.AppendOptions, done func(partition.Appended, error))
}

// PublishObserver counts published and waiting events, for metrics. It must not block.
type PublishObserver interface {
	EventsPublished(n int, waiting int64)
}

// Publisher appends queued events to the partitions of the internal topic that its broker leads. It removes an event
// from the outbox only after the append, so delivery is at least once.
type Publisher struct {
	Namespace string
	// Topic returns the internal topic from memory, or nil if it does not exist yet.
	Topic func() *metadata.Topic
	// Leads reports whether this broker leads a partition.
	Leads    func(topic *metadata.Topic, partition int32) bool
	Queues   Queues
	Logs     Logs
	Observer PublishObserver
	Log      *slog.Logger

	failed bool
	busy   atomic.Bool // events were seen since the last poll
}

// Expect makes the publisher poll soon. It is safe for concurrent use.
func (p *Publisher) Expect() { p.busy.Store(true) }

const (
	// publishInterval is the time between polls while there are events.
	publishInterval = time.Second
	// After idlePolls empty polls, only every idlePolls-th tick polls, because a poll costs a command per partition.
	idlePolls = 10
	// maxBatchEvents bounds the records of one append.
	maxBatchEvents = 200
	// appendTimeout bounds an append, in ms.
	appendTimeout = 10_000
)

// Run publishes until ctx ends.
func (p *Publisher) Run(ctx context.Context) {
	ticker := time.NewTicker(publishInterval)
	defer ticker.Stop()
	for idle := 0; ; idle++ {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		if p.busy.Swap(false) || p.failed {
			idle = 0
		}
		if idle > idlePolls && idle%idlePolls != 0 {
			continue
		}
		err := p.Publish(ctx)
		if err != nil && !p.failed && ctx.Err() == nil {
			p.Log.Warn("cannot publish segment events to "+Topic, "error", err)
		}
		p.failed = err != nil
	}
}

// Publish appends the events that are queued now.
func (p *Publisher) Publish(ctx context.Context) error {
	topic := p.Topic()
	if topic == nil {
		return nil
	}
	var own []int32
	var keys []OutboxKeys
	for partition := range topic.Partitions {
		if p.Leads(topic, partition) {
			own = append(own, partition)
			keys = append(keys, NewOutboxKeys(p.Namespace, partition))
		}
	}
	if len(own) == 0 {
		return nil
	}
	for more := true; more; {
		waiting, err := p.Queues.Queued(ctx, keys, maxBatchEvents)
		if err != nil {
			return err
		}
		more = false
		published, left := 0, int64(0)
		for i, events := range waiting {
			if len(events) == 0 {
				continue
			}
			if err = p.append(ctx, topic, own[i], events); err == nil {
				err = p.Queues.Unqueue(ctx, keys[i], events)
			}
			if err != nil {
				left += int64(len(events))
				break
			}
			published += len(events)
			p.Expect()
			more = more || len(events) == maxBatchEvents
		}
		p.Observer.EventsPublished(published, left)
		if err != nil {
			return err
		}
	}
	return nil
}

// append writes events as one batch, skipping malformed ones.
func (p *Publisher) append(ctx context.Context, topic *metadata.Topic, number int32, events []QueuedEvent) error {
	b, err := batchOf(events)
	if err != nil || b == nil {
		return err
	}
	values := partition.Values{}
	if codec, err := compress.Parse(topic.Config.StorageCompression); err == nil {
		values = partition.Values{Codec: codec, Dictionary: topic.Config.StorageDictionary}
	}
	opt := partition.AppendOptions{
		AllReplicas: true, MinReplicas: max(topic.Config.MinInsyncReplicas, 1),
		LogAppendTime: topic.Config.LogAppendTime, TimeoutMs: appendTimeout, Values: values,
	}
	if topic.Config.Segmented {
		opt.Segment = partition.SegmentPolicy{Bytes: topic.Config.SegmentBytes, Ms: topic.Config.SegmentMs}
	}
	_, err = redisio.Await(ctx, func(done func(partition.Appended, error)) {
		p.Logs.Append(partition.Ref{Topic: topic.Name, ID: topic.ID, Partition: number}, b, opt, done)
	})
	if err != nil {
		return fmt.Errorf("append to %s, partition %d: %w", Topic, number, err)
	}
	return nil
}

// batchOf builds a record batch of the well-formed events. It returns nil if there are none.
func batchOf(events []QueuedEvent) (*batch.Batch, error) {
	var builder batch.Builder
	builder.Reset(nil, batch.BuildOptions{})
	for _, e := range events {
		var decoded Event
		if err := json.Unmarshal([]byte(e.Event), &decoded); err != nil {
			continue
		}
		builder.Put(&record.Record{
			Offset: int64(builder.Count()), Timestamp: max(decoded.TimeMs, 0),
			Key: []byte(Key(decoded.TopicID, decoded.Partition)), Value: []byte(e.Event),
		})
	}
	if builder.Count() == 0 {
		return nil, nil
	}
	return batch.Parse(builder.Finish(), batch.Limits{})
}
