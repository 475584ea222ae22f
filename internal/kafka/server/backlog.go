package server

import "time"

const (
	// minStall is how long the reader must have stalled in total before the socket's queue length is queried.
	minStall = 10 * time.Millisecond
	// senderBuffer is how much a client may have queued behind a full receive buffer. It is Linux's default limit for a
	// send buffer.
	senderBuffer = 4 << 20
	// maxStalls bounds the stalls that a connection remembers.
	maxStalls = 256
)

// backlog estimates how long requests waited before they were read. While the reader serves a request, is muted or
// waits for memory, the client's timeout is running for every request pipelined behind it. The estimate errs on the
// long side. Only the connection's reader uses it.
type backlog struct {
	read   int64         // total size of the frames read so far
	recent time.Duration // stall time accumulated since the last recorded stall
	stalls []stall       // oldest first
	total  time.Duration // sum of stalls
}

// stall is a period in which the connection was not read. It delayed every frame that starts below the stream offset
// before.
type stall struct {
	took   time.Duration
	before int64
}

// next returns how long the next frame, of size bytes, has waited, and moves on to the one after it.
func (b *backlog) next(size int) time.Duration {
	for len(b.stalls) > 0 && b.stalls[0].before <= b.read {
		b.total, b.stalls = b.total-b.stalls[0].took, b.stalls[1:]
	}
	b.read += int64(size)
	return b.total
}

// stalled records a period without reading. queued returns an upper bound on the bytes sent but not yet read.
func (b *backlog) stalled(took time.Duration, queued func() int) {
	b.recent += took
	if b.recent < minStall {
		return
	}
	s := stall{b.recent, b.read + int64(queued())}
	b.total += s.took
	b.recent = 0
	for n := len(b.stalls); n > 0 && (n == maxStalls || b.stalls[n-1].before >= s.before); n-- {
		s.took += b.stalls[n-1].took
		b.stalls = b.stalls[:n-1]
	}
	b.stalls = append(b.stalls, s)
}

// queued returns an upper bound on the bytes that the client has sent and the server has not read.
func (c *conn) queued() int {
	n, full := socketQueue(c.info.socket)
	if full {
		n += senderBuffer
	}
	return n + c.in.Buffered()
}

// Closed reports whether the client has closed the connection, even if its earlier requests are still unread. It makes
// a system call.
func (c *ConnInfo) Closed() bool { return socketClosed(c.socket) }
