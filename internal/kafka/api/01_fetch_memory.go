package api

import (
	"context"
	"time"

	"github.com/korvet-io/korvet/internal/kafka/server"
)

// All Fetch responses share one memory pool. A fetch waits only for the memory of its first batch. It gets more while
// the pool has some to spare, so responses become shorter under pressure. The memory is held until the response is written.

const (
	// fetchMemoryWait bounds the wait for the first batch's memory; then the response has no records. It is well below
	// the request timeouts of clients.
	fetchMemoryWait = 5 * time.Second
	// typicalRead is the default max.partition.fetch.bytes of clients.
	typicalRead = 1 << 20
	// minPartialRead is the least that is worth a storage read when a response is nearly full.
	minPartialRead = 64 << 10
)

// FetchMemory returns the pool that Fetch responses hold memory of.
func (a *API) FetchMemory() *server.Pool { return a.fetchMemory }

// reserve leases memory for reading p. It returns how many bytes may be read, and whether the first batch may exceed that.
func (f *fetch) reserve(p *fetchPartition) (limit int, atLeastOne bool) {
	if f.starved || f.lease.Size() == 0 && !f.acquire(min(int(p.view.MaxMessageBytes), f.api.settings.MaxBatchDecompressedBytes)) {
		f.starved = true
		return 0, false
	}
	wanted := max(f.partitionLimit(p)-p.bytes, 0)
	limit = min(wanted, max(f.plan.maxBytes-f.bytes, 0))
	used := f.filled
	if len(f.data) > 0 {
		used += len(f.data[len(f.data)-1])
	}
	f.lease.Grow(used + limit)
	limit = min(limit, max(f.lease.Size()-used, 0))
	if limit < min(wanted, minPartialRead) && f.bytes > typicalRead/2 {
		limit = 0
	}
	return limit, f.bytes == 0
}

// acquire waits for the memory of one batch, and reports whether it got it.
func (f *fetch) acquire(batchBytes int) (ok bool) {
	size := max(batchBytes, minPartialRead)
	if f.lease, ok = f.api.fetchMemory.TryAcquire(size, f.call.req.Responsive); ok {
		return true
	}
	ctx, cancel := context.WithTimeout(f.call.req.Conn.Draining, fetchMemoryWait)
	defer cancel()
	lease, err := f.api.fetchMemory.Acquire(ctx, size)
	f.lease, f.passBegan = lease, time.Now() // the wait does not count against remote.fetch.max.wait.ms
	return err == nil
}

// settle adjusts the lease to the buffers that the fetch holds after a pass over its partitions.
func (f *fetch) settle() {
	if f.bytes > 0 {
		f.lease.Resize(f.filled + cap(f.data[len(f.data)-1]))
		return
	}
	giveFetchBuffers(f.data)
	f.data, f.filled = nil, 0
	f.lease.Release()
}

// shortOfMemory reports whether the fetch must not wait for min_bytes: it got no memory, or holds some that others need.
func (f *fetch) shortOfMemory() bool {
	return f.starved || f.bytes > 0 && f.api.fetchMemory.Spare() < f.lease.Size()
}

// prefetch starts the remote reads of the partitions from index i on, so that they run in parallel. It stays as far ahead
// as the response can still grow: what is loaded beyond that would only evict records that other consumers need.
func (f *fetch) prefetch(i int) {
	if !f.api.settings.RemoteTier || len(f.partitions) < 2 || f.prefetched == len(f.partitions) {
		return
	}
	window := min(f.plan.maxBytes-f.bytes, f.api.fetchMemory.Spare())
	for f.prefetched = max(f.prefetched, i); f.prefetched < len(f.partitions); f.prefetched++ {
		p := &f.partitions[f.prefetched]
		limit := min(f.partitionLimit(p), window)
		if window < minPartialRead || (f.prefetched-i)*min(f.partitionLimit(p), typicalRead) > window {
			return
		}
		f.mu.Lock()
		due := p.due
		f.mu.Unlock()
		if due && f.locate(p) == nil && p.view.RemoteStorage {
			f.api.logs.Prepare(p.view.ref(p.partition), p.next, limit)
		}
	}
}
