package ingest

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/util/wait"
)

const (
	// roundBytes bounds the batches that are under way at a time, since those for other brokers pass through Redis.
	roundBytes = 2 << 20
	// retryTimeout is for a round whose leaders are moving or cannot be reached.
	retryTimeout  = 10 * time.Second
	leadersMaxAge = time.Second
)

var errForgotten = errors.New("a partition has lost the state of the broker's producer")

// producer is an idempotent producer of one topic. One request at a time uses it.
type producer struct {
	id    int64
	epoch int16
	next  []int32 // the sequence number of each partition's next record
}

// delivery sends the batches of one request. A partition gets its next batch only after it has stored the previous one,
// so what it has after a failure is a prefix of its records.
type delivery struct {
	Request
	state     *topicState
	batches   *batches
	began     time.Time
	throttled func(time.Duration) // may be called concurrently

	producer *producer
}

func (d *delivery) send(ctx context.Context) error {
	if d.batches.records == 0 {
		return nil
	}
	select {
	case d.producer = <-d.state.idle:
	default:
	}

	retries := kafkaadmin.Retries{Backoff: wait.Backoff{First: 20 * time.Millisecond, Max: 500 * time.Millisecond}, Timeout: retryTimeout}
	for waiting := d.batches.heads; len(waiting) > 0; {
		var round []*pending
		round, waiting = nextRound(waiting)
		if err := kafkaadmin.Retry(ctx, retries, func() error { return d.attempt(ctx, round) }); err != nil {
			return err // The producer is dropped: a batch in doubt may or may not have used its sequence numbers.
		}
	}

	select {
	case d.state.idle <- d.producer:
	default:
	}
	return nil
}

// nextRound takes at least one batch from a queue with one batch for each partition, and queues their successors.
func nextRound(queue []*pending) (round, rest []*pending) {
	taken := 1
	for bytes := len(queue[0].close()); taken < len(queue); taken++ {
		bytes += len(queue[taken].close())
		if bytes > roundBytes {
			break
		}
	}

	round, rest = queue[:taken], queue[taken:]
	for _, p := range round {
		if p.next != nil {
			rest = append(rest, p.next)
		}
	}
	return round, rest
}

// attempt sends those batches of a round that are not stored yet.
func (d *delivery) attempt(ctx context.Context, round []*pending) error {
	topic, err := d.leaders(ctx)
	if err != nil {
		return err
	}
	if err := d.initProducer(ctx); err != nil {
		return fmt.Errorf("get a producer id: %w", err)
	}

	unsent := slices.DeleteFunc(slices.Clone(round), func(p *pending) bool { return p.outcome == stored })
	exchange := kafkaadmin.Exchange[*pending]{
		Broker:  func(id int32) kmsg.Requestor { return throttleWatcher{d.Cluster.Broker(id), d.throttled} },
		Address: func(p *pending) kafkaadmin.Address { return topic.Address(p.partition) },
		Fail:    func(p *pending, err error) { p.fail(err, topic.Address(p.partition).Leader == d.Cluster.Self) },
	}
	exchange.Produce(ctx, unsent, d.fill, d.take)

	err = d.judge(unsent)
	if err != nil {
		d.state.leaders.Store(nil)
	}
	return err
}

// leaders asks only if no recent answer is known, because Metadata reads the epoch of every partition from Redis.
func (d *delivery) leaders(ctx context.Context) (*kafkaadmin.Topic, error) {
	if known := d.state.leaders.Load(); known != nil && d.began.Sub(known.asked) < leadersMaxAge {
		return known.Topic, nil
	}

	topic, err := kafkaadmin.DescribeTopic(ctx, d.Cluster.Broker(d.Cluster.Self), d.Topic.Name)
	isReplaced := err == nil && topic.ID != d.Topic.ID
	if isReplaced || errors.Is(err, kerr.UnknownTopicOrPartition) {
		return nil, kafkaadmin.Permanent(kafkaadmin.TopicError("produce to", d.Topic.Name, kerr.UnknownTopicOrPartition, ""))
	} else if err != nil {
		return nil, fmt.Errorf("find the leaders: %w", err)
	}

	d.state.leaders.Store(&leaders{topic, d.began})
	return topic, nil
}

func (d *delivery) initProducer(ctx context.Context) error {
	if d.producer != nil {
		return nil
	}

	resp, err := kmsg.NewPtrInitProducerIDRequest().RequestWith(ctx, d.Cluster.Broker(d.Cluster.Self))
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return err
	}
	d.producer = &producer{id: resp.ProducerID, epoch: resp.ProducerEpoch, next: make([]int32, d.Topic.Partitions)}
	return nil
}

func (d *delivery) fill(p *pending, req *kmsg.ProduceRequestTopicPartition) {
	req.Records = p.close()
	batch.SetSequence(req.Records,
		batch.Sequence{ProducerID: d.producer.id, Epoch: d.producer.epoch, First: d.producer.next[p.partition]})
}

func (d *delivery) take(p *pending, resp *kmsg.ProduceResponseTopicPartition) error {
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		var message string
		if resp.ErrorMessage != nil {
			message = *resp.ErrorMessage
		}
		if isFull(message) { // The broker has already waited for room.
			err = kafkaadmin.Permanent(fullError{err})
		}
		return kafkaadmin.TopicError(fmt.Sprintf("produce to partition %d of", p.partition), d.Topic.Name, err, message)
	}

	p.outcome = stored
	p.offset = resp.BaseOffset
	p.err = nil

	next := &d.producer.next[p.partition]
	*next = (*next + int32(p.count)) & math.MaxInt32
	return nil
}

// fullError is a refusal for lack of room.
type fullError struct{ error }

func (e fullError) Unwrap() error { return e.error }

// isFull goes by the message, because Kafka has one code for a full store and for a write whose outcome is unknown.
func isFull(message string) bool {
	return message == partition.ErrFull.Error() || message == partition.ErrDiskFull.Error()
}

// fail notes a failed attempt. A doubt stays until a later attempt succeeds.
func (p *pending) fail(err error, isLocal bool) {
	p.err = err
	if !provesRefusal(err, isLocal) {
		p.outcome = inDoubt
	}
}

// provesRefusal reports whether an error means that its attempt has stored nothing, and never will. Another broker may
// get a request twice, so it can refuse a batch for now and then store its copy.
func provesRefusal(err error, isLocal bool) bool {
	code, hasCode := errors.AsType[*kerr.Error](err)
	switch {
	case !hasCode, code == kerr.UnknownServerError:
		return false
	case code == kerr.LeaderNotAvailable, !code.Retriable:
		return true
	}
	refusedForNow := code == kerr.NotEnoughReplicas || code == kerr.UnknownTopicOrPartition || errors.As(err, new(fullError))
	return refusedForNow && isLocal
}

// judge returns the error of an attempt. If any of its errors is permanent, it returns that one.
func (d *delivery) judge(sent []*pending) (err error) {
	hasDoubts := slices.ContainsFunc(sent, func(p *pending) bool { return p.outcome == inDoubt })
	for _, p := range sent {
		// A partition that was restored or repaired has an older state of the producer. A new producer may send the
		// batches again, unless the old one may have stored some.
		isForgotten := errors.Is(p.err, kerr.OutOfOrderSequenceNumber) || errors.Is(p.err, kerr.UnknownProducerID)
		switch {
		case p.err == nil:
		case isForgotten && !hasDoubts:
			d.producer = nil
			err = errForgotten
		case isForgotten:
			return kafkaadmin.Permanent(errForgotten)
		case !kafkaadmin.Retriable(p.err):
			return p.err
		default:
			err = p.err
		}
	}
	return err
}

// throttleWatcher reports the throttle times of a broker's responses.
type throttleWatcher struct {
	broker    kmsg.Requestor
	throttled func(time.Duration)
}

// Request implements kmsg.Requestor.
func (w throttleWatcher) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	resp, err := w.broker.Request(ctx, req)
	if produced, ok := resp.(*kmsg.ProduceResponse); ok && produced.ThrottleMillis > 0 {
		w.throttled(time.Duration(produced.ThrottleMillis) * time.Millisecond)
	}
	return resp, err
}
