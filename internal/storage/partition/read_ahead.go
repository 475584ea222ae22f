package partition

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/korvet-io/korvet/internal/record/batch"
)

// A consumer that catches up asks for the next records as soon as it has these: they are read from Redis while it takes
// what it got. Each partition of a broker may hold one such answer for each consumer, all together at most
// Settings.ReadAhead slots; one that nobody asked for is dropped after Settings.ReadAheadKept.

// aheadSlotBytes is the memory of one slot. A larger chunk takes several.
const aheadSlotBytes = 2 << 20

// ahead are answers read in advance.
type ahead struct {
	mu     sync.Mutex
	chunks []*chunk
}

// chunk is what a consumer will ask for next.
type chunk struct {
	req   ReadRequest
	slots int
	since time.Duration
	ready chan struct{} // closed when what follows is there
	raw   []byte
	from  origin
	err   error
}

// take hands over the chunk that answers a request, if there is one. It may not be ready yet.
func (a *ahead) take(req ReadRequest) *chunk {
	a.mu.Lock()
	defer a.mu.Unlock()
	for i, c := range a.chunks {
		if c.req.Offset == req.Offset && c.req.sameBatches(&req) {
			a.chunks = slices.Delete(a.chunks, i, i+1)
			return c
		}
	}
	return nil
}

// sameBatches tells whether both want records in the same form.
func (r *ReadRequest) sameBatches(q *ReadRequest) bool {
	return r.Committed == q.Committed && r.Codec == q.Codec && r.Level == q.Level && r.NoZstd == q.NoZstd &&
		r.LogAppendTime == q.LogAppendTime && r.AppendTimeHeader == q.AppendTimeHeader
}

// drop forgets the chunks that are older than since and returns the number of their slots.
func (a *ahead) drop(since time.Duration) (gone int, left bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.chunks = slices.DeleteFunc(a.chunks, func(c *chunk) bool {
		if c.since > since {
			return false
		}
		gone += c.slots
		return true
	})
	return gone, len(a.chunks) > 0
}

// reserveAhead takes n read-ahead slots, or none if fewer are free.
func (e *env) reserveAhead(n int) bool {
	for taken := range n {
		select {
		case e.aheadSlots <- struct{}{}:
		default:
			e.releaseAhead(taken)
			return false
		}
	}
	return true
}

func (e *env) releaseAhead(n int) {
	for range n {
		<-e.aheadSlots
	}
}

// readChunk serves a request from a chunk that was read ahead, if one fits its size and high watermark. spare is a buffer for
// the next chunk.
func (r *logReader) readChunk(ctx context.Context, req ReadRequest, high int64, dst []byte) (out, spare []byte, from origin, hit bool) {
	c := r.cache.ahead.take(req)
	if c == nil {
		return dst, nil, origin{}, false
	}
	defer r.env.releaseAhead(c.slots)
	select {
	case <-c.ready:
	case <-ctx.Done():
		return dst, nil, origin{}, false
	}
	if c.err != nil || len(c.raw) == 0 || len(c.raw) > req.MaxBytes || nextOffset(c.raw) > high || r.closed() != nil {
		return dst, nil, origin{}, false
	}
	if len(dst) == 0 {
		return c.raw, dst, c.from, true
	}
	return append(dst, c.raw...), c.raw, c.from, true
}

// readAhead reads the consumer's next response in the background, if it is not in the tail cache and slots are free. again
// means that the current response was read ahead too.
func (r *logReader) readAhead(s snapshot, req ReadRequest, again bool, got, spare []byte) {
	next := nextOffset(got)
	if next < 0 || next >= s.high || len(got) < req.MaxBytes/2 || s.leading && !req.AppendTimeHeader && r.cache.tail.holds(next) {
		return
	}
	slots := (max(req.MaxBytes, len(got)) + aheadSlotBytes - 1) / aheadSlotBytes
	if !r.env.reserveAhead(slots) {
		return
	}
	req.Offset, req.Began, req.readsOn = next, time.Time{}, again
	c := &chunk{req: req, slots: slots, since: r.env.now(), ready: make(chan struct{})}
	r.cache.ahead.mu.Lock()
	r.cache.ahead.chunks = append(r.cache.ahead.chunks, c)
	r.cache.ahead.mu.Unlock()
	r.schedule()
	if cap(spare) == 0 || cap(spare) > slots*aheadSlotBytes {
		spare = make([]byte, 0, len(got)+len(got)/8)
	}
	go func() {
		defer close(c.ready)
		c.raw, c.from, c.err = r.readTiers(context.Background(), s, req, spare[:0])
	}()
}

// nextOffset is the offset after the last of some batches, or -1.
func nextOffset(batches []byte) int64 {
	next := int64(-1)
	for len(batches) > 0 {
		h, ok := batch.Peek(batches)
		if !ok {
			return -1
		}
		next, batches = h.LastOffset+1, batches[h.Size:]
	}
	return next
}
