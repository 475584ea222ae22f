package api

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/korvet-io/korvet/internal/kafka/retryorder"
	"github.com/korvet-io/korvet/internal/record/batch"
)

// A batch must not overtake an earlier one that was refused. See docs/adr/produce-order.md.

// errBehindGap has a code after which every client just retries, and knows that the batch is not stored.
var errBehindGap = refuse(kerr.NotEnoughReplicas, "an earlier batch of this producer was refused: send this one again")

// admitInSequence is admit, and also refuses an idempotent producer's batches behind one that admit has refused.
func (p *produceCall) admitInSequence(part *producePartition, rejection error) (*batch.Batch, error) {
	sequence, idempotent := batch.PeekSequence(part.records)
	b, err := p.admit(part, rejection)
	if !idempotent || !p.mayBePipelined() {
		return b, err
	}

	gaps, key := p.connectionGaps(), p.orderKey(part)
	if err == nil && !gaps.Admit(key, sequence) {
		b.Release()
		err = errBehindGap
	}
	if err != nil {
		gaps.Refused(key, sequence)
		return nil, err
	}
	return b, nil
}

func (p *produceCall) connectionGaps() *retryorder.Gaps {
	conn := p.call.req.Conn
	if conn.Gaps == nil {
		conn.Gaps = new(retryorder.Gaps)
	}
	return conn.Gaps.(*retryorder.Gaps)
}

// mayBePipelined reports whether the client can retry, and can have other requests under way.
func (p *produceCall) mayBePipelined() bool { return p.acks != 0 && !p.call.req.Conn.Opened.IsZero() }

func (p *produceCall) orderKey(part *producePartition) retryorder.Key {
	t := &p.topics[part.topic]
	return retryorder.Key{Topic: t.name, TopicID: t.id, Partition: part.index}
}

// checkOrder refuses the batches without idempotence that would overtake a retry, and returns their size.
func (p *produceCall) checkOrder() (refusedBytes int) {
	if !p.mayBePipelined() {
		return 0
	}

	for i := range p.partitions {
		part := &p.partitions[i]
		if !part.needsOrder() {
			continue
		}

		var err error
		part.attempt, err = p.connectionOrder().Begin(p.orderKey(part), p.retain(part), (*produceClient)(p))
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
