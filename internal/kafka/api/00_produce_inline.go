package api

import (
	"maps"
	"sync"
	"time"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/pressure"
)

// A batch of a shared topic is stored inline, in Redis instead of an L0 object, if waiting for uploads would limit its
// producer. See docs/adr/shared-layout.md.

// inlinePartitionFor is how long after a blocked connection's batch the partition's other batches avoid L0.
const inlinePartitionFor = time.Second

// inlineRequest is what a Produce request with batches of shared topics knows about its connection.
type inlineRequest struct {
	window  *requestWindow // nil if the request has no such batch, or inline batches are turned off
	large   bool
	blocked bool
}

// enterWindow adds the request to its connection's window. The partitions must have their views.
func (p *produceCall) enterWindow() {
	if !p.handler.inlineBatches || p.acks == 0 {
		return
	}
	total, largest := 0, 0
	for i := range p.partitions {
		if part := &p.partitions[i]; part.err == nil && part.view.Layout == record.SharedLayout {
			total += len(part.records)
			largest = max(largest, len(part.records))
		}
	}
	if total == 0 {
		return
	}
	conn := p.call.req.Conn
	w, ok := conn.Window.(*requestWindow)
	if !ok {
		w = &requestWindow{}
		conn.Window = w
	}
	large := total >= largeRequestBytes || largest >= largeBatchBytes
	p.inline = inlineRequest{window: w, large: large, blocked: w.begin(p.began, large)}
}

// leaveWindow must precede the response, which lets the producer send its next request.
func (p *produceCall) leaveWindow() {
	if p.inline.window != nil {
		p.inline.window.end(p.handler.now())
	}
}

// routeShared chooses how a batch of a shared topic is stored, and reserves the memory of an inline batch.
func (p *produceCall) routeShared(part *producePartition, b *batch.Batch) partition.Route {
	if !p.handler.inlineBatches {
		return partition.Uploaded
	}
	ref := part.view.ref(part.index)
	if r := p.inline; r.window != nil && !r.large && max(b.UncompressedLen, len(b.Raw)) >= fullBatchBytes {
		r.window.addFull(ref)
	}
	// A partition appends in order of arrival, so another producer's upload would block the connection as well.
	if p.inline.blocked {
		p.handler.inlined.mark(ref, p.began)
	} else if !p.handler.inlined.has(ref, p.began) {
		return partition.Uploaded
	}
	if len(b.Raw) >= largeBatchBytes || part.txnErr != nil || p.abandoned() {
		return partition.UploadedEarly
	}
	var admitted bool
	part.memory, admitted = p.handler.tier.AdmitInline(pressure.Write{
		Topic: ref.Topic, Partition: ref.Partition, Cost: pressure.Cost(1, len(b.Raw)),
		Request: pressure.Request{Bytes: len(b.Raw)},
	})
	if !admitted {
		return partition.UploadedEarly
	}
	return partition.Inline
}

// inlinePartitions holds the partitions that blocked connections write to. It is safe for concurrent use.
type inlinePartitions struct {
	mu      sync.Mutex
	until   map[partition.Ref]time.Time
	pruneAt time.Time
}

func (s *inlinePartitions) mark(ref partition.Ref, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.until == nil {
		s.until = map[partition.Ref]time.Time{}
	}
	if now.After(s.pruneAt) {
		maps.DeleteFunc(s.until, func(_ partition.Ref, until time.Time) bool { return until.Before(now) })
		s.pruneAt = now.Add(blockedFor)
	}
	s.until[ref] = now.Add(inlinePartitionFor)
}

func (s *inlinePartitions) has(ref partition.Ref, now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return now.Before(s.until[ref])
}
