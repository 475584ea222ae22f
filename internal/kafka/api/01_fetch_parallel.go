package api

import (
	"fmt"
	"runtime/debug"
	"time"

	"github.com/korvet-io/korvet/internal/storage/partition"
)

// longPass is the duration after which a fetch that already has records stops reading from storage and gets only the
// bounds of the remaining partitions. A consumer of very many partitions then receives its records in several
// responses, each within its request timeout.
const longPass = 2 * time.Second

// backgroundRead is the read of one partition on a goroutine of its own.
type backgroundRead struct {
	partition *fetchPartition
	req       partition.ReadRequest
	done      chan struct{} // closed when the fields below are set

	res      partition.PinnedResult
	err      error
	panicked string
}

// readInBackground starts a read for collect to finish.
func (f *fetch) readInBackground(p *fetchPartition) {
	parallel := maxParallel
	// Each read could load a batch far beyond the memory that it reserves.
	if p.view.largeBatch.get(f.handler.now()) > 0 {
		parallel = 1
	}
	for len(f.reading) >= parallel {
		f.collect()
	}
	limit, atLeastOne := f.reserve(p)
	if f.bytes > 0 && time.Since(f.passBegan) > longPass {
		limit = 0
	}
	r := &backgroundRead{partition: p, req: f.request(p, limit, atLeastOne), done: make(chan struct{})}
	f.reading = append(f.reading, r)
	f.reserved += limit
	go func() {
		defer close(r.done)
		defer func() {
			if cause := recover(); cause != nil {
				r.panicked = fmt.Sprintf("%v\n%s", cause, debug.Stack())
			}
		}()
		r.res, r.err = f.handler.logs.ReadPinned(f.call.ctx, p.view.ref(p.partition), r.req)
	}()
}

// collect waits for the oldest background read and adds its result to the response.
func (f *fetch) collect() {
	r := f.reading[0]
	f.reading = f.reading[1:]
	f.reserved -= r.req.MaxBytes
	<-r.done
	if r.panicked != "" {
		panic(r.panicked)
	}
	p := r.partition
	bytes := r.res.Batches.Len()
	switch {
	case r.err != nil, f.bytes > 0 && f.bytes+bytes > f.plan.maxBytes:
		// The read failed, or its first batch exceeded the limit and does not fit the response.
		r.res.Batches.Release()
	case f.bytes+bytes == 0 && p.next < r.res.End(f.committed) && !r.req.AtLeastOne && !f.starved:
		// All partitions before it were empty, so its first batch is returned whatever its size (KIP-74).
		r.req.AtLeastOne = true
		f.read(p, r.req)
		return
	}
	f.conclude(p, f.add(p, &r.res, r.err))
}
