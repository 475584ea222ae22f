package api

import (
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/pressure"
)

const (
	// minClientTimeout replaces shorter Produce timeouts. In Kafka the timeout bounds only the wait for replicas, so
	// clients that send a short one in fact wait longer.
	minClientTimeout = time.Second
	// sharedFor is how long a connection counts as shared after it wrote to a second topic.
	sharedFor = 10 * time.Minute
)

// timeout returns how long the client waits for the response; 0 if that is unknown, or it expects none.
func (p *produceCall) timeout() time.Duration {
	if p.acks == 0 || p.timeoutMs <= 0 {
		return 0
	}
	return max(minClientTimeout, time.Duration(p.timeoutMs)*time.Millisecond)
}

// patience returns the deadline for appending the request's batches. A tenth of the timeout is reserved for the append
// and the response. With acks=0 there is no deadline, because the client never retries.
func (p *produceCall) patience() partition.Patience {
	if p.acks == 0 {
		return partition.Patience{}
	}
	waited := p.call.req.Waited + p.handler.now().Sub(p.began)
	return partition.Patience{Waited: waited, Limit: p.timeout() * 9 / 10, Closed: p.call.ctx.Done()}
}

// abandoned reports whether the client has given up on the request. It also polls the socket: the caller is the
// connection's reader, which would otherwise notice a disconnect only after reading all queued requests.
func (p *produceCall) abandoned() bool {
	patience := p.patience()
	if patience.Exhausted(0) {
		return true
	}
	return patience.Waited >= partition.ClosedGrace && p.call.req.Conn.Closed()
}

// noteTopic records that the connection writes to a topic.
func (p *produceCall) noteTopic(name string) {
	recent := &p.call.req.Conn.Produced
	if recent.Last != name && recent.Last != "" {
		recent.Changed = p.began
	}
	recent.Last = name
}

// leavesRedis reports whether memory pressure moves a topic's records to the remote tier.
func (v *topicView) leavesRedis() bool {
	return v.MayOverflow || (v.RemoteStorage && !v.RemoteCopyDisable)
}

// reserve waits for the Redis memory that a batch needs. It returns a retriable error if there is none in time, or if
// the client has given up. A transaction that can never fit fails for good.
func (p *produceCall) reserve(part *producePartition, b *batch.Batch) (err error) {
	if p.abandoned() {
		return partition.ErrAbandoned
	}
	v, req := part.view, p.call.req
	var transaction pressure.Transaction
	if b.Transactional {
		transaction = pressure.Transaction{Producer: b.ProducerID, Serial: part.txnSerial}
	}
	part.memory, err = p.handler.tier.Admit(req.Conn.Draining, pressure.Write{
		Topic: v.Name, Partition: part.index, Cost: v.redisCost(b), Tiered: v.leavesRedis(),
		Transaction: transaction,
		Request: pressure.Request{
			Bytes: len(req.Body) + part.inflated, Sent: p.began.Add(-req.Waited), Began: p.began, Timeout: p.timeout(),
			SharedConnection: p.began.Before(req.Conn.Produced.Changed.Add(sharedFor)),
		},
	})
	switch {
	case errors.Is(err, pressure.ErrDiskFull):
		return partition.ErrDiskFull
	case errors.Is(err, pressure.ErrRateLimited):
		return fmt.Errorf("%w: %w", partition.ErrTimeout, err)
	case errors.Is(err, pressure.ErrTransactionTooLarge): // Java's producer would split the batch on MESSAGE_TOO_LARGE
		p.call.log().Warn("a transaction fails because it is too large", "transactional_id", string(p.transactionalID),
			"topic", v.Name, "error", err)
		return refuse(kerr.RecordListTooLarge, "%v", err)
	case err != nil:
		return fmt.Errorf("%w: %w", partition.ErrFull, err)
	case p.abandoned():
		return partition.ErrAbandoned
	}
	return nil
}
