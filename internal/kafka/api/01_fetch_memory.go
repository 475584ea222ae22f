package api

import (
	"context"
	"time"
)

// All Fetch responses share one memory pool. A fetch waits only for the memory of its first batch. It gets more while
// the pool has some to spare, so responses become shorter under pressure. The memory is held until the response is
// written. It counts although the buffers are shared with the cache, because the cache may evict them meanwhile.

const (
	// fetchMemoryWait bounds the wait for the first batch's memory; then the response has no records. It is well below
	// the request timeouts of clients.
	fetchMemoryWait = 5 * time.Second
	// typicalRead is the default max.partition.fetch.bytes of clients.
	typicalRead = 1 << 20
	// minPartialRead is the least that is worth a storage read when a response is nearly full.
	minPartialRead = 64 << 10
)

// reserve leases memory for reading p. It returns how many bytes may be read, and whether the first batch may exceed
// that.
func (f *fetch) reserve(p *fetchPartition) (limit int, atLeastOne bool) {
	if !f.starved && f.lease.Size() == 0 {
		// Many topics allow far larger batches than they have. Reserving that much would let only one fetch run at a time.
		usual := min(int(p.view.MaxMessageBytes), f.handler.limits.Base.MaxDecompressed)
		f.starved = !f.acquire(max(usual, p.view.largeBatch.get(f.handler.now())))
	}
	if f.starved {
		return 0, false
	}
	wanted := max(f.partitionLimit(p)-p.records.Len(), 0)
	limit = f.grow(wanted)
	for limit < wanted && f.reserved > 0 {
		f.collect() // it may have used less than it reserved
		limit = f.grow(wanted)
	}
	tinyRest := limit < min(wanted, minPartialRead) && f.bytes > typicalRead/2
	smallRestOfMuch := limit < min(wanted, typicalRead) && f.bytes > 4*typicalRead
	largeBatch := p.view.largeBatch.get(f.handler.now())
	noRoomForAnother := limit < largeBatch && f.bytes > f.handler.limits.Base.MaxDecompressed
	if tinyRest || smallRestOfMuch || noRoomForAnother {
		limit = 0 // a partial read would waste what was read ahead
	}
	return limit, f.bytes == 0 && len(f.reading) == 0
}

// grow extends the lease for a read of the wanted bytes, and returns how many of them fit the lease and the response.
func (f *fetch) grow(wanted int) int {
	limit := min(wanted, max(f.plan.maxBytes-f.bytes-f.reserved, 0))
	used := f.pinned + f.reserved
	f.lease.Grow(used + limit)
	return min(limit, max(f.lease.Size()-used, 0))
}

// acquire waits for the memory of one batch, and reports whether it got it.
func (f *fetch) acquire(batchBytes int) (ok bool) {
	size := max(batchBytes, minPartialRead)
	f.lease, ok = f.handler.fetchMemory.TryAcquire(size, f.call.req.Responsive)
	if ok {
		return true
	}
	ctx, cancel := context.WithTimeout(f.call.req.Conn.Draining, fetchMemoryWait)
	defer cancel()
	lease, err := f.handler.fetchMemory.Acquire(ctx, size)
	f.lease = lease
	f.passBegan = time.Now() // the wait does not count against remote.fetch.max.wait.ms
	return err == nil
}

// settle adjusts the lease to the buffers that the fetch holds after a pass over its partitions.
func (f *fetch) settle() {
	if f.bytes > 0 {
		f.lease.Resize(f.pinned)
		return
	}
	f.lease.Release()
}

// shortOfMemory reports whether the fetch must not wait for min_bytes: it got no memory, or holds some that others
// need.
func (f *fetch) shortOfMemory() bool {
	if f.starved {
		return true
	}
	return f.bytes > 0 && f.handler.fetchMemory.Spare() < f.lease.Size()
}
