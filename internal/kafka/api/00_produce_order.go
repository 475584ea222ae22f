package api

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/korvet-io/korvet/internal/kafka/retryorder"
	"github.com/korvet-io/korvet/internal/record/batch"
)

// A batch without idempotence must not overtake an earlier one that was refused. See docs/adr/produce-order.md.

// checkOrder refuses the batches that would overtake a retry, and returns their size.
func (p *produceCall) checkOrder() (refusedBytes int) {
	if p.acks == 0 || p.call.req.Conn.Opened.IsZero() { // the client cannot retry, or has no other request under way
		return 0
	}

	for i := range p.partitions {
		part := &p.partitions[i]
		if !part.needsOrder() {
			continue
		}

		t := &p.topics[part.topic]
		key := retryorder.Key{Topic: t.name, TopicID: t.id, Partition: part.index}
		var err error
		part.attempt, err = p.connectionOrder().Begin(key, p.retain(part), (*produceClient)(p))
		if err != nil {
			part.err = fmt.Errorf("an earlier batch must be retried first: %w", err)
			refusedBytes += len(part.records)
			continue
		}
		part.attemptBuffer = part.buffer.Retain()
	}
	return refusedBytes
}

// needsOrder reports whether the batch may be appended, now or as a retry, and has no sequences or offsets of its own.
func (part *producePartition) needsOrder() bool {
	failsForGood := part.err != nil && !isRefusedForNow(part.err)
	ordersItself := batch.HasProducer(part.records) || part.offsets != nil
	return len(part.records) > 0 && !part.dropped && !failsForGood && !ordersItself
}

func (p *produceCall) connectionOrder() *retryorder.Connection {
	conn := p.call.req.Conn
	order, ok := conn.Order.(*retryorder.Connection)
	if ok {
		return order
	}

	log := p.call.log()
	order = p.handler.order.Connection(p.call.ctx, log, func() {
		log.Warn("closing connection: too many refused records await their retry; enable the producer's idempotence")
		conn.Drain()
	})
	conn.Order = order
	return order
}

// isRefusedForNow reports whether an error is due to the broker's state, so that the client sends the batch again.
func isRefusedForNow(err error) bool {
	switch code, _ := classify(err); code {
	case kerr.RequestTimedOut, kerr.KafkaStorageError, kerr.NotLeaderForPartition, kerr.NotEnoughReplicas,
		kerr.NotEnoughReplicasAfterAppend:
		return true
	}
	return false
}

// endAttempt reports the result of a batch that checkOrder has admitted, and marks the partition as finished.
func (part *producePartition) endAttempt() {
	end := func(report func()) {
		report()
		part.attemptBuffer.Release()
		part.call.done()
	}
	if part.err == nil || !isRefusedForNow(part.err) {
		end(part.attempt.Finish)
		return
	}

	part.attempt.Failed(part.err)
	go end(part.attempt.Refuse) // it decodes the batch, and the caller may be the reader of a Redis connection
}

// Writing implements server.Tracked.
func (p *produceResponse) Writing() {
	for i := range p.partitions {
		if part := &p.partitions[i]; part.attempt != nil && part.err != nil {
			part.attempt.Answered()
		}
	}
}

// produceClient implements retryorder.Client.
type produceClient produceCall

func (p *produceClient) Sent() time.Time { return p.began.Add(-p.call.req.Waited) }

// SendsMore leaves half of the client's timeout for the append.
func (p *produceClient) SendsMore(deadline time.Time) bool {
	timeout := (*produceCall)(p).timeout()
	if latest := p.Sent().Add(timeout / 2); timeout > 0 && latest.Before(deadline) {
		deadline = latest
	}
	return p.call.req.AwaitNext(deadline)
}
