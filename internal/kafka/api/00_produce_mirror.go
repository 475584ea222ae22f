package api

import (
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/korvet-io/korvet/internal/kafka/mirrorwire"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

// A mirror topic takes only records that come with a mirrorwire.Range, and no other topic takes those. See
// docs/adr/mirror-topics.md.

// mirrorError refuses a write to a mirror topic. It returns nil for any other topic.
func (v *topicView) mirrorError() error {
	if !v.Mirror {
		return nil
	}
	return refuse(kerr.PolicyViolation,
		"topic %s is a read-only mirror until `korvet migrate --cutover`: produce to its source", v.Name)
}

// checkMirror checks that a partition's records and its topic are of the same kind, and that the caller may choose
// offsets.
func (p *produceCall) checkMirror(part *producePartition) error {
	switch {
	case part.offsets == nil:
		return part.view.mirrorError()
	case !part.view.Mirror:
		return refuse(kerr.PolicyViolation, "topic %s is no mirror, so offsets cannot be chosen", part.view.Name)
	}
	return p.call.require(acl.Alter, acl.Topic, part.view.Name)
}

// mirrorAppend appends the batches of one partition. Each requires the log to end with its predecessor, so those that
// are appended are always a prefix.
type mirrorAppend struct {
	part  *producePartition
	route partition.Route

	mu         sync.Mutex
	unfinished int
	failedAt   int64 // the offset that err is about
	err        error
	logStart   int64
}

// startMirrored is start for a partition with a range of offsets.
func (p *produceCall) startMirrored(part *producePartition) {
	m := &mirrorAppend{part: part, unfinished: 1, logStart: -1}
	if part.view.Layout == record.SharedLayout {
		p.call.req.Park()
		if len(part.records) >= largeBatchBytes { // the sender is catching up
			m.route = partition.UploadedEarly
		}
	}
	next := part.offsets.From
	err := part.checkBatchOffsets()
	for rest := part.records; err == nil && len(rest) > 0; {
		h, _ := batch.Peek(rest)
		err = m.appendBatch(rest[:h.Size], partition.Position{LogEnd: next, Base: h.BaseOffset})
		if err == nil {
			next = h.LastOffset + 1
			rest = rest[h.Size:]
		}
	}
	if err == nil && next < part.offsets.To {
		p.handler.logs.Skip(part.view.ref(part.index), next, part.offsets.To, m.options(), m.expect(next))
	}
	m.finish(next, partition.Appended{LogStartOffset: -1}, err)
}

// checkBatchOffsets checks that the records are whole batches that ascend within the partition's range.
func (part *producePartition) checkBatchOffsets() error {
	if !part.view.has(part.index) {
		return fmt.Errorf("partition %d of %d: %w", part.index, part.view.Partitions, partition.ErrUnknownPartition)
	}
	for rest, next := part.records, part.offsets.From; len(rest) > 0; {
		h, whole := batch.Peek(rest)
		switch {
		case !whole:
			return refuse(kerr.InvalidRecord, "%d bytes are not a whole batch", len(rest))
		case h.BaseOffset < next || h.LastOffset < h.BaseOffset || h.LastOffset >= part.offsets.To:
			return refuse(kerr.InvalidRecord, "a batch at offsets %d to %d is not within %d to %d", h.BaseOffset,
				h.LastOffset, next, part.offsets.To-1)
		}
		next = h.LastOffset + 1
		rest = rest[h.Size:]
	}
	return nil
}

// appendBatch validates a batch, waits for its memory and queues it.
func (m *mirrorAppend) appendBatch(raw []byte, at partition.Position) error {
	part, p := m.part, m.part.call
	one := &producePartition{index: part.index, records: raw, call: p, view: part.view, offsets: part.offsets}
	release := func() {
		p.handler.inflated.release(one.inflated)
		one.memory.Done()
	}
	b, err := p.admit(one, nil)
	if err != nil {
		h, _ := batch.Peek(raw)
		err = mirrorwire.BatchError(h.BaseOffset, h.LastOffset, err)
	} else if err = p.reserve(one, b); err != nil {
		b.Release()
	}
	if err != nil {
		one.buffer.Release()
		release()
		return err
	}
	part.count += b.Count
	opt := m.options()
	done := m.expect(at.LogEnd)
	opt.At, opt.Buffer = &at, one.buffer
	p.handler.logs.Append(part.view.ref(part.index), b, opt, func(result partition.Appended, err error) {
		release()
		done(result, err)
	})
	return nil
}

func (m *mirrorAppend) options() partition.AppendOptions {
	p := m.part.call
	opt := m.part.view.appendOptions()
	opt.Refusal = nil
	opt.LogAppendTime = false
	opt.Route = m.route
	opt.Client = p.patience()
	opt.AllReplicas = p.acks == -1
	opt.TimeoutMs = int64(max(p.timeoutMs, 0))
	return opt
}

// expect returns the callback of the append that follows an offset.
func (m *mirrorAppend) expect(offset int64) func(partition.Appended, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.unfinished++
	return func(result partition.Appended, err error) { m.finish(offset, result, err) }
}

// finish records one outcome, and after the last reports that of the partition. The first failure causes the others.
func (m *mirrorAppend) finish(offset int64, result partition.Appended, err error) {
	m.mu.Lock()
	if err != nil && (m.err == nil || offset < m.failedAt) {
		m.failedAt, m.err = offset, err
	}
	m.logStart = max(m.logStart, result.LogStartOffset)
	m.unfinished--
	last := m.unfinished == 0
	m.mu.Unlock()
	if last {
		m.part.finish(partition.Appended{BaseOffset: m.part.offsets.From, LogStartOffset: m.logStart, AppendTime: -1},
			m.err)
	}
}

// admitMirrored is admitRecords for a batch of a mirror topic. The source has accepted it, perhaps under earlier
// settings, so only the broker's own limits apply.
func (bc *batchChecker) admitMirrored(v *topicView, raw []byte, _ int16, lim batch.Limits) (*batch.Batch, error) {
	b, err := batch.ParseCopied(raw, lim)
	if err != nil || !v.recompress {
		return b, err
	}
	return batch.Recompress(b, v.codec, v.level)
}
