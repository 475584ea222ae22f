package kafkaadmin

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Address names a partition and its leader.
type Address struct {
	Topic       string
	TopicID     [16]byte
	Partition   int32
	Leader      int32 // -1: there is none
	LeaderEpoch int32 // -1: the broker does not check it
}

// Exchange sends raw requests to the leaders of partitions of any number of topics, for callers that need more control
// over offsets and memory than franz-go's consumer and producer give. P is the caller's type for a partition.
//
// It has no state and does not retry. Each method sends one request to each leader, concurrently, so the caller's
// functions may be called concurrently for different partitions. A method's take function gets a partition's result
// and checks its error code.
type Exchange[P any] struct {
	Client *kgo.Client
	// Broker, if it is set, reaches the leaders in place of Client.
	Broker  func(id int32) kmsg.Requestor
	Address func(P) Address
	// Fail is called for a partition that has got no result, or for which take has returned an error.
	Fail func(P, error)
}

// errOmitted fails a partition that a response leaves out. A broker leaves out all of a fetch that exceeds a quota.
var errOmitted = errors.New("the broker's response omits the partition")

// ByLeader groups partitions by their leader, in order. It fails those that have none.
func (x Exchange[P]) ByLeader(parts []P) map[int32][]P {
	groups := map[int32][]P{}
	for _, p := range parts {
		leader := x.Address(p).Leader
		if leader < 0 {
			x.Fail(p, kerr.LeaderNotAvailable)
			continue
		}
		groups[leader] = append(groups[leader], p)
	}
	return groups
}

// eachLeader runs one call for each leader, concurrently. An error of send fails all partitions of its call.
func (x Exchange[P]) eachLeader(parts []P, send func(*call[P]) error) {
	var all sync.WaitGroup
	for leader, parts := range x.ByLeader(parts) {
		all.Go(func() {
			c := &call[P]{exchange: x, leader: x.broker(leader), parts: parts}
			if err := send(c); err != nil {
				for _, p := range parts {
					x.Fail(p, err)
				}
			}
			for _, p := range c.pending {
				x.Fail(p, errOmitted)
			}
		})
	}
	all.Wait()
}

func (x Exchange[P]) broker(id int32) kmsg.Requestor {
	if x.Broker != nil {
		return x.Broker(id)
	}
	return x.Client.Broker(int(id))
}

// call is one request to a leader.
type call[P any] struct {
	exchange Exchange[P]
	leader   kmsg.Requestor
	parts    []P
	pending  map[resultKey]P // without a result so far
}

// resultKey identifies a partition in a response, which has either the topic's name or its id.
type resultKey struct {
	topic     string
	id        [16]byte
	partition int32
}

// topicIDVersion is the first version of Fetch and of Produce that names topics by id.
const topicIDVersion = 13

// expect prepares for a response that names topics by id or by name.
func (c *call[P]) expect(byID bool) {
	c.pending = make(map[resultKey]P, len(c.parts))
	for _, p := range c.parts {
		a := c.exchange.Address(p)
		if byID {
			c.pending[resultKey{id: a.TopicID, partition: a.Partition}] = p
		} else {
			c.pending[resultKey{topic: a.Topic, partition: a.Partition}] = p
		}
	}
}

// deliver passes a result to take, unless nobody has asked for it.
func deliver[P, R any](c *call[P], key resultKey, result R, take func(P, R) error) {
	p, asked := c.pending[key]
	if !asked {
		return
	}
	delete(c.pending, key)
	if err := take(p, result); err != nil {
		c.exchange.Fail(p, err)
	}
}

// Isolation is the isolation level of a request.
type Isolation int8

// The isolation levels, with the protocol's numbers.
const (
	ReadUncommitted Isolation = 0
	ReadCommitted   Isolation = 1
)

// Special timestamps of a ListOffsets request.
const (
	LatestTimestamp   = -1
	EarliestTimestamp = -2
)

// LogOffset selects an offset in a ListOffsets request.
type LogOffset struct {
	Timestamp int64
	Isolation Isolation
}

// The bounds of a log.
var (
	LogStart      = LogOffset{Timestamp: EarliestTimestamp}
	HighWatermark = LogOffset{Timestamp: LatestTimestamp}
	LastStable    = LogOffset{Timestamp: LatestTimestamp, Isolation: ReadCommitted}
)

// ListOffsets lists one offset of each partition. The partitions of a topic must be adjacent.
func (x Exchange[P]) ListOffsets(
	ctx context.Context, parts []P, at LogOffset, take func(P, *kmsg.ListOffsetsResponseTopicPartition) error,
) {
	x.eachLeader(parts, func(c *call[P]) error {
		req := kmsg.NewPtrListOffsetsRequest()
		req.IsolationLevel = int8(at.Isolation)
		var topic *kmsg.ListOffsetsRequestTopic
		for _, p := range c.parts {
			a := x.Address(p)
			if topic == nil || topic.Topic != a.Topic {
				req.Topics = append(req.Topics, kmsg.ListOffsetsRequestTopic{Topic: a.Topic})
				topic = &req.Topics[len(req.Topics)-1]
			}
			one := kmsg.NewListOffsetsRequestTopicPartition()
			one.Partition = a.Partition
			one.CurrentLeaderEpoch = a.LeaderEpoch
			one.Timestamp = at.Timestamp
			topic.Partitions = append(topic.Partitions, one)
		}
		resp, err := req.RequestWith(ctx, c.leader)
		if err != nil {
			return err
		}
		c.expect(false)
		for _, t := range resp.Topics {
			for i := range t.Partitions {
				one := &t.Partitions[i]
				deliver(c, resultKey{topic: t.Topic, partition: one.Partition}, one, take)
			}
		}
		return nil
	})
}

// FetchOptions describe the Fetch request to each leader.
type FetchOptions struct {
	Isolation             Isolation
	Bytes, PartitionBytes int32
	Wait                  time.Duration // for the first record
}

// Fetch reads partitions from their offsets, without a session. A leader serves them in the given order until the
// response is full.
func (x Exchange[P]) Fetch(
	ctx context.Context, parts []P, o FetchOptions, offset func(P) int64,
	take func(P, *kmsg.FetchResponseTopicPartition) error,
) {
	x.eachLeader(parts, func(c *call[P]) error {
		resp, err := x.fetchRequest(c.parts, o, offset).RequestWith(ctx, c.leader)
		if err != nil {
			return err
		}
		if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
			return err
		}
		c.expect(resp.Version >= topicIDVersion)
		for _, t := range resp.Topics {
			for i := range t.Partitions {
				one := &t.Partitions[i]
				deliver(c, resultKey{t.Topic, t.TopicID, one.Partition}, one, take)
			}
		}
		return nil
	})
}

func (x Exchange[P]) fetchRequest(parts []P, o FetchOptions, offset func(P) int64) *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.IsolationLevel = int8(o.Isolation)
	req.SessionEpoch = -1
	req.MinBytes, req.MaxBytes = 1, o.Bytes
	req.MaxWaitMillis = int32(o.Wait.Milliseconds())
	var topic *kmsg.FetchRequestTopic
	for _, p := range parts {
		a := x.Address(p)
		if topic == nil || topic.Topic != a.Topic {
			req.Topics = append(req.Topics, kmsg.FetchRequestTopic{Topic: a.Topic, TopicID: a.TopicID})
			topic = &req.Topics[len(req.Topics)-1]
		}
		one := kmsg.NewFetchRequestTopicPartition()
		one.Partition = a.Partition
		one.CurrentLeaderEpoch = a.LeaderEpoch
		one.FetchOffset = offset(p)
		one.PartitionMaxBytes = o.PartitionBytes
		topic.Partitions = append(topic.Partitions, one)
	}
	return req
}

// produceTimeout is how long a broker may take to append, which includes korvet's wait for Redis memory.
const produceTimeout = 10 * time.Second

// Produce appends to each partition with acks=all. fill sets a partition's records in the request.
func (x Exchange[P]) Produce(
	ctx context.Context, parts []P, fill func(P, *kmsg.ProduceRequestTopicPartition),
	take func(P, *kmsg.ProduceResponseTopicPartition) error,
) {
	x.eachLeader(parts, func(c *call[P]) error {
		req := kmsg.NewPtrProduceRequest()
		req.Acks = -1
		req.TimeoutMillis = int32(produceTimeout.Milliseconds())
		var topic *kmsg.ProduceRequestTopic
		for _, p := range c.parts {
			a := x.Address(p)
			if topic == nil || topic.Topic != a.Topic {
				req.Topics = append(req.Topics, kmsg.ProduceRequestTopic{Topic: a.Topic, TopicID: a.TopicID})
				topic = &req.Topics[len(req.Topics)-1]
			}
			one := kmsg.ProduceRequestTopicPartition{Partition: a.Partition}
			fill(p, &one)
			topic.Partitions = append(topic.Partitions, one)
		}
		resp, err := req.RequestWith(ctx, c.leader)
		if err != nil {
			return err
		}
		c.expect(resp.Version >= topicIDVersion)
		for _, t := range resp.Topics {
			for i := range t.Partitions {
				one := &t.Partitions[i]
				deliver(c, resultKey{t.Topic, t.TopicID, one.Partition}, one, take)
			}
		}
		return nil
	})
}
