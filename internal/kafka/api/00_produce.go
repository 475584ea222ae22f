package api

import (
	"cmp"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/korvet-io/korvet/internal/kafka/mirrorwire"
	"github.com/korvet-io/korvet/internal/kafka/retryorder"
	"github.com/korvet-io/korvet/internal/kafka/server"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/security/quota"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/pressure"
	"github.com/korvet-io/korvet/internal/util/buffer"
)

// Produce (key 0), versions 0 to 13.
//
// v0 to v2 carry message sets (magic 0 and 1), which are converted to record batches; Kafka 4 only advertises these
// versions. v3 and later carry one record batch per partition (KIP-98). v7 adds zstd (KIP-110), v8 per-record errors
// (KIP-467), v10 the current leader in NOT_LEADER_OR_FOLLOWER (KIP-951), v11 and v12 change transactions (KIP-890), and
// v13 uses topic ids (KIP-516). Null records get INVALID_RECORD, where Kafka sends no response.

// producePartition holds one partition's records and the result of appending them.
type producePartition struct {
	index   int32
	topic   int    // index of its topic in the request
	records []byte // nil when null; once the partition has started, only their length is valid
	dropped bool   // superseded by a later entry for the same partition
	// offsets is set if the records keep their offsets, in a mirror topic.
	offsets *mirrorwire.Range

	call     *produceCall
	view     *topicView
	buffer   *buffer.Buffer // holds the admitted batch, until Logs.Append takes it over
	count    int32
	inflated int // bytes held of produceHandler.inflated until the append finishes
	memory   pressure.Ticket
	result   partition.Appended
	err      error

	attempt       *retryorder.Attempt // nil unless the batch's order depends on the connection
	attemptBuffer *buffer.Buffer      // holds the batch for an attempt that was admitted

	txnSerial   int64 // of the verified transaction
	txnOutdated bool  // see txn.State.Outdated
	txnErr      error // a retriable failure to verify it
	schemaErr   error // a retriable failure to read the schema registry
}

// produceCall is one Produce request. Its partitions are appended in parallel, and the last to finish sends the reply.
type produceCall struct {
	*produceRequest
	handler    *produceHandler
	call       *call
	began      time.Time
	reply      func(server.Response, error)
	inline     inlineRequest
	unfinished atomic.Int32 // unfinished partitions, plus 1 while produce runs
}

func (h *produceHandler) produce(c *call, reply func(server.Response, error)) {
	req, err := decodeProduce(c.req.Body, c.version())
	if err != nil {
		reply(nil, fmt.Errorf("decode Produce version %d: %w", c.version(), err))
		return
	}
	p := &produceCall{produceRequest: req, handler: h, call: c, reply: reply, began: h.now()}
	p.dropDuplicates()
	producer, rejection := p.checkTransaction()
	rejection = cmp.Or(rejection, p.checkAcks())
	p.unfinished.Store(int32(len(req.partitions)) + 1)
	for i, at := 0, 0; i < len(req.topics); i++ {
		t := &req.topics[i]
		var view *topicView
		err := rejection
		if err == nil {
			view, err = h.produceTopic(c, t)
		}
		if err == nil {
			p.noteTopic(view.Name)
			err = c.checkWriter(view.Topic)
		}
		for end := at + t.count; at < end; at++ {
			part := &req.partitions[at]
			part.call = p
			part.view, part.err = view, err
			if err == nil {
				part.err = p.checkMirror(part)
			}
		}
	}

	// A backlog that is refused unseen costs no quota. It would otherwise be throttled until its retries expired too.
	refusedBytes := p.checkOrder()
	if !p.abandoned() {
		h.throttle.charge(c, h.throttle.meter(c, quota.Produce), len(c.req.Body)-refusedBytes)
	}

	if producer != nil {
		p.enlist(*producer)
	}
	p.enterWindow()
	for i := range req.partitions {
		p.start(&req.partitions[i], req.partitions[i].err)
	}
	p.done()
}

// checkAcks validates acks. Its error applies to every partition of the request.
func (p *produceCall) checkAcks() error {
	if p.acks < -1 || p.acks > 1 {
		return refuse(kerr.InvalidRequiredAcks, "acks is %d, not -1, 0 or 1", p.acks)
	}
	return nil
}

// produceTopic finds a topic by name, or by id from version 13 on.
func (h *produceHandler) produceTopic(c *call, t *produceTopic) (*topicView, error) {
	if c.version() >= 13 {
		return h.lookup.viewByID(c, t.id)
	}
	return h.lookup.viewByName(c, t.name)
}

// fewPartitions is the partition count up to which a pairwise search for duplicates is cheaper than a map.
const fewPartitions = 64

// dropDuplicates keeps only the last entry for each partition, as Kafka does.
func (p *produceCall) dropDuplicates() {
	if len(p.partitions) > fewPartitions {
		p.dropDuplicatesWithMap()
		return
	}
	for i := range p.partitions {
		for j := i + 1; j < len(p.partitions) && !p.partitions[i].dropped; j++ {
			p.partitions[i].dropped = p.samePartition(&p.partitions[i], &p.partitions[j])
		}
	}
}

func (p *produceCall) samePartition(a, b *producePartition) bool {
	if a.index != b.index {
		return false
	}
	if a.topic == b.topic {
		return true
	}
	ta, tb := &p.topics[a.topic], &p.topics[b.topic]
	return ta.id == tb.id && ta.name == tb.name
}

func (p *produceCall) dropDuplicatesWithMap() {
	last := make(map[topicPartition]*producePartition, len(p.partitions))
	for i := range p.partitions {
		part := &p.partitions[i]
		t := &p.topics[part.topic]
		key := topicPartition{topic: t.name, id: t.id, partition: part.index}
		if before := last[key]; before != nil {
			before.dropped = true
		}
		last[key] = part
	}
}

// start validates and appends one partition's records. If rejection is not nil, the partition fails with it instead.
func (p *produceCall) start(part *producePartition, rejection error) {
	if part.dropped {
		p.done()
		return
	}
	if part.offsets != nil && rejection == nil {
		p.startMirrored(part)
		return
	}
	b, err := p.admitInSequence(part, rejection)
	if err != nil {
		part.buffer.Release()
		part.finish(partition.Appended{LogStartOffset: p.logStartFor(part, err)}, err)
		return
	}
	part.count = b.Count
	p.noteUnsafe(part.view.Name, b.ProducerID)
	opt := part.view.appendOptions()
	if part.view.Layout == record.SharedLayout {
		opt.Route = p.routeShared(part, b)
		p.call.req.Park()
	}
	opt.Refusal = cmp.Or(part.txnErr, part.schemaErr)
	if opt.Refusal == nil && opt.Route != partition.Inline {
		opt.Refusal = p.reserve(part, b)
	}
	opt.Client = p.patience()
	if part.attempt != nil {
		opt.Order = part.attempt
	}
	refusalHarms := part.attempt != nil || p.acks == 0 // it holds up the later batches, or loses this one
	opt.Patient = refusalHarms && !p.handler.explicitProduceTimeout
	opt.Buffer = part.buffer
	opt.AllReplicas = p.acks == -1 || b.Transactional
	opt.TimeoutMs = int64(max(p.timeoutMs, 0))
	opt.TxnSerial = part.txnSerial
	opt.TxnOutdated = part.txnOutdated
	opt.TxnNewEpoch = p.call.version() >= addingProduce
	p.handler.logs.Append(part.view.ref(part.index), b, opt, part.finish)
}

// appendOptions returns the options that follow from the topic's settings.
func (v *topicView) appendOptions() partition.AppendOptions {
	return partition.AppendOptions{
		MinReplicas:   max(v.MinInsyncReplicas, 1),
		LogAppendTime: v.LogAppendTime,
		Values:        v.values,
		Segment:       v.segment(),
		Layout:        v.Layout,
		Refusal:       v.mirrorError(),
	}
}

// admit validates one partition's records.
func (p *produceCall) admit(part *producePartition, rejection error) (*batch.Batch, error) {
	if rejection != nil {
		return nil, rejection
	}
	if part.view.Internal() { // as in Kafka, clients may read it
		return nil, refuse(kerr.InvalidTopicException, "%s is an internal topic: only brokers write to it",
			part.view.Name)
	}
	if !part.view.has(part.index) {
		return nil, fmt.Errorf("partition %d of %d: %w",
			part.index, part.view.Partitions, partition.ErrUnknownPartition)
	}

	parse := func(lim batch.Limits) (*batch.Batch, error) { return p.parse(part, lim) }
	b, err := p.handler.batches.withinLimits(p.call.ctx, part.view, len(part.records), parse)
	if err != nil {
		return nil, err
	}
	if err := checkReadable(b); err != nil {
		b.Release()
		return nil, err
	}
	if err := p.checkSchemas(part, b); err != nil {
		b.Release()
		return nil, err
	}
	if part.view.Layout != record.RecordLayout && b.Codec != batch.None {
		// The batch is stored compressed: its records were decompressed only for validation.
		b.Release()
		p.handler.inflated.release(part.inflated)
		part.inflated = 0
	}
	return b, nil
}

// parse waits for the memory that a partition's records may take within limits, and keeps what they do take.
func (p *produceCall) parse(part *producePartition, lim batch.Limits) (*batch.Batch, error) {
	reserved := p.handler.maxWorkingMemory(part.view, part.records, p.call.version(), lim)
	if err := p.handler.inflated.acquire(p.call.ctx, reserved); err != nil {
		return nil, err
	}

	admit := (*batchChecker).admitRecords
	if part.offsets != nil {
		admit = (*batchChecker).admitMirrored
	}
	b, err := admit(p.handler.batches, part.view, p.retain(part), p.call.version(), lim)
	if err != nil {
		p.handler.inflated.release(reserved)
		return nil, err
	}

	if reserved > 0 {
		part.inflated = min(part.view.workingMemory(b), reserved)
		p.handler.inflated.shrink(reserved, part.inflated)
	}
	return b, nil
}

// retain returns a partition's records in a buffer that the log may keep: the request's own if they fill most of it,
// and otherwise a copy.
func (p *produceCall) retain(part *producePartition) []byte {
	if part.records != nil && part.buffer == nil {
		part.buffer, part.records = p.call.req.Buffer.Share(part.records)
	}
	return part.records
}

// finish records a partition's result. It is the callback of Logs.Append.
func (part *producePartition) finish(result partition.Appended, err error) {
	p := part.call
	p.handler.inflated.release(part.inflated)
	part.memory.Done()
	if errors.Is(err, partition.ErrTxnInterrupted) {
		err = interruptedProduce(p.call)
	}
	part.result, part.err = result, err
	if err != nil {
		part.result = partition.Appended{BaseOffset: -1, LogStartOffset: -1, AppendTime: -1}
		if reportsLogStart(err) {
			part.result.LogStartOffset = result.LogStartOffset
		}
		p.handler.failures.failed(p.call, "produce", err)
		p.handler.redirects.noteMisdirected(p.call, part.view, part.index, err)
	} else {
		p.handler.metrics.Produced(part.view.Name, int(part.count), len(part.records), p.handler.now().Sub(p.began))
	}

	if part.attemptBuffer != nil {
		part.endAttempt()
		return
	}
	p.done()
}

// done marks one partition as finished, and replies after the last.
func (p *produceCall) done() {
	if p.unfinished.Add(-1) > 0 {
		return
	}
	p.leaveWindow()
	if p.acks != 0 {
		p.reply((*produceResponse)(p), nil)
		return
	}
	// With acks=0 there is no response to carry an error. Closing the connection makes the client refresh its metadata.
	for i := range p.partitions {
		if err := p.partitions[i].err; err != nil {
			p.reply(nil, fmt.Errorf("produce with acks=0: %w", err))
			return
		}
	}
	p.reply(nil, nil)
}

// recordErrors returns the batch indexes of the records that err rejects, and the reasons (KIP-467). The last reason
// also applies to any further records.
func recordErrors(err error) ([]int32, []string) {
	if err == nil {
		return nil, nil
	}
	if e, ok := errors.AsType[*schemaError](err); ok {
		return e.Indexes, e.reasons
	}
	var r *batch.RecordError
	if errors.As(err, &r) {
		return r.Indexes, []string{r.Reason}
	}
	return nil, nil
}
