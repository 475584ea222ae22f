package api

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/kafka/server"
	"github.com/korvet-io/korvet/internal/security/quota"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/util/buffer"
)

// Fetch (key 1), versions 4 to 18.
//
// v4 adds isolation levels (KIP-98), v5 log start offsets (KIP-107), v7 sessions (KIP-227), v9 leader epochs (KIP-320),
// v10 zstd (KIP-110), v12 diverging epochs (KIP-595), v13 topic ids (KIP-516) and v16 the current leader (KIP-951).
//
// Differences from Kafka 4: before v10, zstd batches are sent uncompressed instead of unchanged. A negative max_bytes
// or an unknown isolation level gets INVALID_REQUEST instead of UNKNOWN_SERVER_ERROR.

// fetchPartition is the state of one partition during a Fetch.
type fetchPartition struct {
	*sessionPartition
	params fetchParams // a snapshot for this fetch
	view   *topicView
	next   int64 // the next offset to read
	bounds partition.Bounds
	err    error
	// diverged is set if the client's log diverges from this broker's (KIP-595).
	diverged *divergence
	records  buffer.Chain // released by fetch.discard, or moved to the response
	aborted  []partition.Abort
	due      bool // to be read in the next pass; guarded by fetch.mu once the fetch waits
	cancel   func()
}

type divergence struct {
	epoch     int32
	endOffset int64
}

// fetch is one Fetch request. It reads the available records. If they are too few, it waits without a goroutine until a
// partition wakes it or max_wait_ms expires. At most one goroutine runs it at a time.
type fetch struct {
	handler        *fetchHandler
	call           *call
	plan           *fetchPlan
	reply          func(server.Response, error)
	meter          *quota.Meter // nil without a fetch quota
	replica        int32
	committed      bool // isolation level read_committed
	began          time.Time
	passBegan      time.Time // start of the current pass over the due partitions
	partitions     []fetchPartition
	pinned         int               // memory of the partitions' records
	lease          server.Lease      // covers pinned
	starved        bool              // no memory became free in time
	reading        []*backgroundRead // in the order of partitions
	reserved       int               // the sum of their byte limits
	bytes          int
	failed         bool // a partition has an error, so respond immediately
	unknown        int  // partitions that do not exist or are denied
	limited        bool // a partition has more records than the response can take
	timer          *time.Timer
	stopDrainWatch func() bool

	mu      sync.Mutex
	waiting bool // no goroutine is running the fetch
	woken   bool // it was woken while running
	expired bool
	done    bool
}

func (h *fetchHandler) fetch(c *call, reply func(server.Response, error)) {
	f, err := h.newFetch(c, reply)
	if err != nil {
		reply(nil, err)
		return
	}
	if f == nil {
		return
	}
	if !f.applyQuota() {
		f.replyThrottled()
		return
	}
	if err := h.fetching.acquire(c.ctx, f.weight()); err != nil {
		reply(nil, err)
		return
	}
	// Reads may wait for Redis, so they must not block the connection's other requests.
	go f.run()
}

// newFetch decodes and plans a fetch. It returns nil, nil if it rejected the request and has already replied.
func (h *fetchHandler) newFetch(c *call, reply func(server.Response, error)) (*fetch, error) {
	if err := h.decoder.checkSize(c); err != nil {
		return nil, err
	}
	if err := h.decoder.control.acquire(c.ctx, len(c.req.Body)); err != nil {
		return nil, err
	}
	defer h.decoder.control.release(len(c.req.Body))
	req := kmsg.NewPtrFetchRequest()
	if err := decodeInPlace(c, req); err != nil {
		return nil, err
	}
	plan, err := h.planFetch(req)
	if err != nil {
		h.failures.failed(c, "fetch", err)
		reply(&rejectedFetch{version: c.version(), err: err, req: req}, nil)
		return nil, nil
	}
	f := &fetch{
		handler: h, call: c, plan: plan, reply: reply, replica: req.ReplicaID, committed: req.IsolationLevel == 1,
		began: h.now(), partitions: plan.partitions,
	}
	if c.version() >= 15 {
		f.replica = req.ReplicaState.ID
	}
	return f, nil
}

// fetchPartitionBytes estimates the memory per partition of a running fetch, and maxFetchingBytes bounds the total for
// all large fetches. The request size is no bound, because a small incremental fetch can cover very many partitions.
const (
	fetchPartitionBytes = 256
	maxFetchingBytes    = 256 << 20
)

// weight returns the bytes that the fetch holds of fetchHandler.fetching.
func (f *fetch) weight() int { return min(fetchPartitionBytes*len(f.partitions), maxFetchingBytes) }

// run reads the due partitions until the response is ready or the fetch has to wait.
func (f *fetch) run() {
	defer f.recover()
	for {
		f.handler.throttle.timed(f.call, f.readDue)
		if f.shouldRespond() {
			f.finish()
			return
		}
		f.watch()
		if !f.pause() {
			return
		}
	}
}

// recover handles a panic by closing the connection.
func (f *fetch) recover() {
	if r := recover(); r != nil {
		f.end()
		f.lease.Release()
		f.call.log().Error("fetch panicked", "panic", fmt.Sprint(r), "stack", string(debug.Stack()))
		f.reply(nil, errors.New("fetch panicked"))
	}
}

// pause puts the fetch into the waiting state. If it was woken while running, pause returns true instead.
func (f *fetch) pause() (resume bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.woken {
		f.woken = false
		return true
	}
	f.waiting = true
	return false
}

// wake marks partition i as due and resumes the fetch. It is the callback of Logs.Watch.
func (f *fetch) wake(i int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.partitions[i].due = true
	f.resumeLocked()
}

// expire ends the wait.
func (f *fetch) expire() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.expired = true
	f.resumeLocked()
}

func (f *fetch) resumeLocked() {
	switch {
	case f.done:
	case f.waiting:
		f.waiting = false
		go f.run()
	default:
		f.woken = true
	}
}

// shouldRespond reports whether to respond now: min_bytes is reached, the response is full, a partition failed, there
// is nothing to wait for, memory is short, or max_wait_ms has expired.
func (f *fetch) shouldRespond() bool {
	full := f.limited && f.bytes > 0
	allUnknown := f.unknown == len(f.partitions)
	if f.bytes >= f.plan.minBytes || full || f.failed || allUnknown || f.shortOfMemory() {
		return true
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.expired || f.plan.maxWait == 0
}

// watch starts the max_wait_ms timer and watches the partitions that have been read to their end.
func (f *fetch) watch() {
	if f.timer == nil {
		f.timer = time.AfterFunc(max(f.plan.maxWait-f.handler.now().Sub(f.began), 0), f.expire)
		f.stopDrainWatch = context.AfterFunc(f.call.req.Conn.Draining, f.expire)
	}
	for i := range f.partitions {
		p := &f.partitions[i]
		if p.cancel == nil && p.err == nil && p.next >= p.bounds.End(f.committed) {
			// The last stable offset moves when the high watermark passes a marker.
			offset := max(p.next, p.bounds.HighWatermark)
			p.cancel = f.handler.logs.Watch(p.view.ref(p.partition), offset, func() { f.wake(i) })
		}
	}
}

// finish sends the response.
func (f *fetch) finish() {
	f.end()
	f.reauthorize()
	f.handler.throttle.charge(f.call, f.meter, f.bytes)
	f.recordMetrics()
	f.reply(newFetchResponse(f, f.responsePartitions()), nil)
}

// end releases the fetch's timer, watches and budget. Further calls do nothing.
func (f *fetch) end() {
	f.mu.Lock()
	ended := f.done
	f.done = true
	f.mu.Unlock()
	if ended {
		return
	}
	f.handler.fetching.release(f.weight())
	if f.timer != nil {
		f.timer.Stop()
		f.stopDrainWatch()
	}
	for i := range f.partitions {
		if p := &f.partitions[i]; p.cancel != nil {
			p.cancel()
		}
	}
}

// responsePartitions returns the partitions to include in the response: all of them, or for an incremental fetch only
// the changed ones.
func (f *fetch) responsePartitions() []*fetchPartition {
	fs := f.plan.session
	if fs != nil {
		fs.mu.Lock()
		defer fs.mu.Unlock()
	}
	included := make([]*fetchPartition, 0, len(f.partitions))
	served := 0
	for i := range f.partitions {
		p := &f.partitions[i]
		if p.updateSent() || !f.plan.incremental {
			included = append(included, p)
		}
		if p.records.Len() > 0 && fs != nil {
			p.served = true
			served++
		}
	}
	if served > 0 {
		fs.rotate()
	}
	return included
}

// updateSent records the partition's offsets in the session, and reports whether an incremental response must include
// it. A partition with an error is included in this response and the next.
func (p *fetchPartition) updateSent() bool {
	sent := p.sessionPartition
	if p.err != nil || p.diverged != nil {
		sent.highWatermark, sent.logStart = -1, -1
		return true
	}
	changed := sent.highWatermark != p.bounds.HighWatermark || sent.logStart != p.bounds.LogStart ||
		sent.lastStable != p.bounds.LastStable
	sent.highWatermark = p.bounds.HighWatermark
	sent.logStart = p.bounds.LogStart
	sent.lastStable = p.bounds.LastStable
	return changed || p.records.Len() > 0
}

// recordMetrics notes the partitions' errors and records one measurement per topic.
func (f *fetch) recordMetrics() {
	took := f.handler.now().Sub(f.began)
	sum := 0
	for i := range f.partitions {
		p := &f.partitions[i]
		if p.err != nil {
			f.handler.failures.failed(f.call, "fetch", p.err)
			f.handler.redirects.noteMisdirected(f.call, p.view, p.partition, p.err)
		}
		sum += p.records.Len()
		last := i+1 == len(f.partitions) || f.partitions[i+1].view != p.view
		if last && sum > 0 && p.view != nil {
			f.handler.metrics.Fetched(p.view.Name, sum, took)
		}
		if last {
			sum = 0
		}
	}
}
