package api

import (
	"net"
	"sync"
	"time"

	"github.com/korvet-io/korvet/internal/kafka/server"
	"github.com/korvet-io/korvet/internal/share/dispatch"
)

// shareBuffers pools the buffers that hold a response's records. Those above maxShareBuffer are not kept.
var shareBuffers = sync.Pool{New: func() any { return new([]byte) }}

const maxShareBuffer = 4 << 20

// shareFetchResponse is an encoded ShareFetch response. Its records are written from their buffer without a copy.
type shareFetchResponse struct {
	buffers net.Buffers
	records *[]byte
	lease   server.Lease
	failed  bool
}

// Buffers implements server.Encoded.
func (r *shareFetchResponse) Buffers() net.Buffers { return r.buffers }

// Release implements server.Encoded.
func (r *shareFetchResponse) Release() {
	if cap(*r.records) <= maxShareBuffer {
		shareBuffers.Put(r.records)
	}
	r.lease.Release()
}

// Failed implements server.Failed.
func (r *shareFetchResponse) Failed() bool { return r.failed }

// AppendTo implements server.Response.
func (r *shareFetchResponse) AppendTo(dst []byte) []byte {
	for _, b := range r.buffers {
		dst = append(dst, b...)
	}
	return dst
}

func (r *shareFetchResponse) encode(
	h *shareFetchHandler, c *call, lockDuration time.Duration, results []dispatch.Result,
) {
	const flexible = true
	out := noTags(make([]byte, 0, 64+64*len(results)), flexible) // response header
	out = appendInt32(out, c.throttleMs())
	out = appendNullableString(appendInt16(out, 0), nil, flexible)
	out = appendInt32(out, int32(lockDuration.Milliseconds()))
	topics := byTopic(results)
	out = appendArrayLen(out, len(topics), flexible)
	for _, partitions := range topics {
		out = appendArrayLen(append(out, partitions[0].Topic[:]...), len(partitions), flexible)
		for i := range partitions {
			out = r.appendPartition(out, &partitions[i], h.reportShareResult(c, "share_fetch", &partitions[i]))
		}
		out = noTags(out, flexible)
	}
	out = appendArrayLen(out, 0, flexible) // node endpoints
	r.buffers = append(r.buffers, noTags(out, flexible))
}

// appendPartition returns the bytes that follow the last of r.buffers.
func (r *shareFetchResponse) appendPartition(out []byte, p *dispatch.Result, leader int32) []byte {
	const flexible = true
	out = appendInt32(out, p.Partition)
	for _, err := range []error{p.Err, p.AckErr} {
		out = appendNullableString(appendInt16(out, fetchErrorCode(err)), errorMessage(err), flexible)
		r.failed = r.failed || err != nil
	}
	out = noTags(appendInt32(appendInt32(out, leader), leader), flexible)
	out = appendBytesLen(out, p.To-p.From, flexible)
	if p.To > p.From {
		r.buffers = append(r.buffers, out, (*r.records)[p.From:p.To])
		out = out[len(out):]
	}
	out = appendArrayLen(out, len(p.Acquired), flexible)
	for _, a := range p.Acquired {
		out = noTags(appendInt16(appendInt64(appendInt64(out, a.First), a.Last), a.Count), flexible)
	}
	return noTags(out, flexible)
}
