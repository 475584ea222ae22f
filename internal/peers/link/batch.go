package link

import (
	"bufio"
	"cmp"
	"net"
	"os"
	"sync"
)

// TLS reads and writes one record of 16 KiB at a time. Each would cost a system call here, and wake up Redis or the
// other machine. A Conn therefore moves several records at once.
const (
	recordBytes = 16 << 10
	batchBytes  = 128 << 10
)

var writeBuffers = sync.Pool{New: func() any { return bufio.NewWriterSize(nil, batchBytes) }}

// batchedSocket lies below TLS.
type batchedSocket struct {
	net.Conn

	received     *bufio.Reader // nil until a full record has arrived
	onlyReceived bool          // Read must not wait

	mu      sync.Mutex    // TLS also writes while it reads
	pending *bufio.Writer // nil outside a large write
}

func (s *batchedSocket) Read(p []byte) (int, error) {
	switch {
	case s.received == nil:
		return s.Conn.Read(p)
	case s.onlyReceived && s.received.Buffered() == 0:
		return 0, os.ErrDeadlineExceeded // TLS keeps a partial record after this error.
	}
	return s.received.Read(p)
}

func (s *batchedSocket) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.pending == nil {
		return s.Conn.Write(p)
	}
	return s.pending.Write(p)
}

// collect buffers the writes up to the next flush.
func (s *batchedSocket) collect() {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.pending = writeBuffers.Get().(*bufio.Writer)
	s.pending.Reset(s.Conn)
}

func (s *batchedSocket) flush() error {
	s.mu.Lock()
	defer s.mu.Unlock()

	err := s.pending.Flush()
	if err != nil {
		_ = s.Close() // TLS takes the lost records for sent.
	}
	writeBuffers.Put(s.pending)
	s.pending = nil
	return err
}

// Read waits for one record, and adds those that have arrived with it.
func (c *Conn) Read(p []byte) (int, error) {
	c.reading.Lock()
	defer c.reading.Unlock()

	s := c.socket
	n, err := c.Conn.Read(p)
	if n == recordBytes && s.received == nil {
		s.received = bufio.NewReaderSize(s.Conn, batchBytes)
	}
	if err != nil || s.received == nil {
		return n, err
	}

	// TLS repeats a real error in the next call.
	s.onlyReceived = true
	for n < len(p) && err == nil {
		var more int
		more, err = c.Conn.Read(p[n:])
		n += more
	}
	s.onlyReceived = false
	return n, nil
}

// Write returns once all records have been passed to the socket.
func (c *Conn) Write(p []byte) (int, error) {
	c.writing.Lock()
	defer c.writing.Unlock()

	if len(p) <= recordBytes {
		return c.Conn.Write(p)
	}
	c.socket.collect()
	n, err := c.Conn.Write(p)
	return n, cmp.Or(err, c.socket.flush())
}
