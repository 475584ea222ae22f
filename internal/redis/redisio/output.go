package redisio

import (
	"net"
	"slices"
	"time"
)

// directBytes is the size from which bytes are written without being copied. An extra system call is then cheaper.
const directBytes = 64 << 10

// output buffers a connection's requests, and knows how much of them Redis may have received. It must not be written
// to after an error.
type output struct {
	conn    net.Conn
	timeout time.Duration // of one write, so that a frozen Redis does not block it forever
	buffer  []byte        // shorter than twice directBytes

	accepted int64 // bytes passed to Write
	sent     int64 // the most bytes that can have left
	progress progress
}

func (o *output) Write(p []byte) (int, error) {
	o.accepted += int64(len(p))
	if len(p) >= directBytes {
		if err := o.flush(); err != nil {
			return 0, err
		}
		return len(p), o.send(p)
	}

	o.buffer = append(o.buffer, p...)
	if len(o.buffer) >= directBytes {
		return len(p), o.flush()
	}
	return len(p), nil
}

func (o *output) flush() error {
	if len(o.buffer) == 0 {
		return nil
	}

	err := o.send(o.buffer)
	o.buffer = o.buffer[:0]
	return err
}

func (o *output) send(p []byte) error {
	for step := range slices.Chunk(p, stepBytes) {
		if err := o.sendStep(step); err != nil {
			return err
		}
		o.progress.add(len(step))
	}
	return nil
}

func (o *output) sendStep(p []byte) error {
	_ = o.conn.SetWriteDeadline(time.Now().Add(o.timeout)) // the write reports a closed connection
	_, err := o.conn.Write(p)

	// Through TLS, a failed write may have sent more than it reports. Only its last byte is certainly missing.
	o.sent += int64(len(p))
	if err != nil {
		o.sent--
	}
	return err
}
