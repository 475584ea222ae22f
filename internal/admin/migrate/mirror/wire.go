package mirror

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/kafka/mirrorwire"
)

// The requests in this file cover partitions of any number of topics. They skip the partitions that have failed, and
// record each error as its partition's failure.

// byLeader groups the working partitions by their leader on one side.
func byLeader(s side, parts []*partition) map[int32][]*partition {
	groups := map[int32][]*partition{}
	for _, p := range parts {
		if p.leaders[s] < 0 {
			p.fail(s, kerr.LeaderNotAvailable)
		}
		if !p.failed() {
			groups[p.leaders[s]] = append(groups[p.leaders[s]], p)
		}
	}
	return groups
}

// partitionKey identifies a partition in a response, which has either the topic's name or its id.
type partitionKey struct {
	topic string
	id    [16]byte
	index int32
}

// exchange is one request to a leader.
type exchange struct {
	side    side
	leader  kmsg.Requestor
	parts   []*partition
	pending map[partitionKey]*partition // without a result so far
}

// eachLeader makes one exchange with each leader, concurrently.
func (m *Move) eachLeader(s side, parts []*partition, request func(*exchange) error) {
	var all sync.WaitGroup
	for leader, parts := range byLeader(s, parts) {
		all.Go(func() {
			x := &exchange{side: s, leader: m.clusters[s].Client.Broker(int(leader)), parts: parts}
			if err := request(x); err != nil {
				for _, p := range parts {
					p.fail(s, err)
				}
			}
			for _, p := range x.pending {
				p.fail(s, errors.New("the broker's response omits the partition"))
			}
		})
	}
	all.Wait()
}

// expect prepares for a response that names topics by id or by name.
func (x *exchange) expect(byID bool) {
	x.pending = make(map[partitionKey]*partition, len(x.parts))
	for _, p := range x.parts {
		if byID {
			x.pending[partitionKey{id: p.topic.ids[x.side], index: p.index}] = p
		} else {
			x.pending[partitionKey{topic: p.topic.name, index: p.index}] = p
		}
	}
}

// result returns the partition that a result is for, or nil if it has failed.
func (x *exchange) result(key partitionKey, code int16, message *string) *partition {
	p := x.pending[key]
	delete(x.pending, key)
	if err := codeError(code, message); p != nil && err != nil {
		p.fail(x.side, err)
		return nil
	}
	return p
}

// codeError returns the error for a code and the broker's message, which may be nil.
func codeError(code int16, message *string) error {
	return explained(kerr.ErrorForCode(code), text(message))
}

func explained(code error, message string) error {
	if code == nil || message == "" {
		return code
	}
	return explainedError{code, message}
}

// explainedError is an error code with the broker's message.
type explainedError struct {
	code    error
	message string
}

func (e explainedError) Error() string { return e.message }
func (e explainedError) Unwrap() error { return e.code }

// beginsTopic reports whether the i-th partition needs a new topic in the request.
func (x *exchange) beginsTopic(i int) bool { return i == 0 || x.parts[i-1].topic != x.parts[i].topic }

func (x *exchange) leaderEpoch(p *partition) int32 {
	if x.side == target {
		return -1
	}
	return p.epoch
}

// logOffset selects an offset in a ListOffsets request.
type logOffset struct {
	timestamp int64
	isolation int8
}

const readCommitted = 1

var (
	logStart      = logOffset{timestamp: kafkaadmin.EarliestTimestamp}
	highWatermark = logOffset{timestamp: kafkaadmin.LatestTimestamp}
	lastStable    = logOffset{timestamp: kafkaadmin.LatestTimestamp, isolation: readCommitted}
)

// list passes one offset of each partition to set. The partitions of a topic must be adjacent.
func (m *Move) list(ctx context.Context, s side, parts []*partition, at logOffset, set func(*partition, int64)) {
	m.eachLeader(s, parts, func(x *exchange) error {
		req := kmsg.NewPtrListOffsetsRequest()
		req.IsolationLevel = at.isolation
		for i, p := range x.parts {
			if x.beginsTopic(i) {
				req.Topics = append(req.Topics, kmsg.ListOffsetsRequestTopic{Topic: p.topic.name})
			}
			one, t := kmsg.NewListOffsetsRequestTopicPartition(), &req.Topics[len(req.Topics)-1]
			one.Partition, one.Timestamp, one.CurrentLeaderEpoch = p.index, at.timestamp, x.leaderEpoch(p)
			t.Partitions = append(t.Partitions, one)
		}
		resp, err := req.RequestWith(ctx, x.leader)
		if err != nil {
			return err
		}
		x.expect(false)
		for _, t := range resp.Topics {
			for _, one := range t.Partitions {
				if p := x.result(partitionKey{topic: t.Topic, index: one.Partition}, one.ErrorCode, nil); p != nil {
					set(p, one.Offset)
				}
			}
		}
		return nil
	})
}

// reading describes a fetch of committed records. Its functions may be called concurrently for different partitions.
type reading struct {
	kafkaadmin.FetchLimits
	offset func(*partition) int64
	take   func(*partition, *kmsg.FetchResponseTopicPartition) error
}

// topicIDVersion is the first version of Fetch and of Produce that names topics by id.
const topicIDVersion = 13

// fetch reads partitions. A leader serves them in the given order until the response is full.
func (m *Move) fetch(ctx context.Context, s side, parts []*partition, r reading) {
	m.eachLeader(s, parts, func(x *exchange) error {
		resp, err := r.request(x).RequestWith(ctx, x.leader)
		if err == nil {
			err = kerr.ErrorForCode(resp.ErrorCode)
		}
		if err != nil {
			return err
		}
		x.expect(resp.Version >= topicIDVersion)
		for _, t := range resp.Topics {
			for i := range t.Partitions {
				one := &t.Partitions[i]
				if p := x.result(partitionKey{t.Topic, t.TopicID, one.Partition}, one.ErrorCode, nil); p != nil {
					if err := r.take(p, one); err != nil {
						p.fail(s, fmt.Errorf("offset %d: %w", r.offset(p), err))
					}
				}
			}
		}
		return nil
	})
}

func (r *reading) request(x *exchange) *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.IsolationLevel, req.SessionEpoch = readCommitted, -1
	req.MinBytes, req.MaxBytes, req.MaxWaitMillis = 1, r.Bytes, int32(r.Wait.Milliseconds())
	for i, p := range x.parts {
		if x.beginsTopic(i) {
			req.Topics = append(req.Topics, kmsg.FetchRequestTopic{Topic: p.topic.name, TopicID: p.topic.ids[x.side]})
		}
		one, t := kmsg.NewFetchRequestTopicPartition(), &req.Topics[len(req.Topics)-1]
		one.Partition, one.FetchOffset, one.PartitionMaxBytes = p.index, r.offset(p), r.PartitionBytes
		one.CurrentLeaderEpoch = x.leaderEpoch(p)
		t.Partitions = append(t.Partitions, one)
	}
	return req
}

// chunk is the records of a range of offsets, as the target takes them.
type chunk struct {
	mirrorwire.Range
	batches []byte
	records int64
	// completeAt is a time at which the source had no later record, or zero.
	completeAt time.Time
}

// produceTimeout is how long the target may take to append, which includes its wait for Redis memory.
const produceTimeout = 10 * time.Second

// produce appends one chunk to each partition.
func (m *Move) produce(ctx context.Context, parts []*partition, chunks map[*partition]chunk) {
	m.eachLeader(target, parts, func(x *exchange) error {
		req := kmsg.NewPtrProduceRequest()
		req.Acks, req.TimeoutMillis = -1, int32(produceTimeout.Milliseconds())
		for i, p := range x.parts {
			if x.beginsTopic(i) {
				req.Topics = append(req.Topics,
					kmsg.ProduceRequestTopic{Topic: p.topic.name, TopicID: p.topic.ids[target]})
			}
			one := kmsg.ProduceRequestTopicPartition{Partition: p.index, Records: chunks[p].batches}
			one.UnknownTags.Set(mirrorwire.Tag, chunks[p].Encode())
			t := &req.Topics[len(req.Topics)-1]
			t.Partitions = append(t.Partitions, one)
		}
		resp, err := req.RequestWith(ctx, x.leader)
		if err != nil {
			return err
		}
		x.expect(resp.Version >= topicIDVersion)
		for _, t := range resp.Topics {
			for _, one := range t.Partitions {
				p := x.result(partitionKey{t.Topic, t.TopicID, one.Partition}, one.ErrorCode, one.ErrorMessage)
				if c := chunks[p]; p != nil {
					p.appended(c)
					m.records.Add(c.records)
					m.bytes.Add(int64(len(c.batches)))
				}
			}
		}
		return nil
	})
}
