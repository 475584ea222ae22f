package server

import (
	"bufio"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"sync"
	"syscall"
	"time"

	"github.com/korvet-io/korvet/internal/security"
)

const (
	tlsRecordBytes = 16 << 10
	// tlsWriteBytes is the size of one write to the socket: half a writeChunk plus the overhead of its TLS records.
	tlsWriteBytes = writeChunk/2 + 1<<10
	// closeNotifyTimeout bounds the attempt to send the close_notify alert.
	closeNotifyTimeout = 100 * time.Millisecond
)

// tlsConn is a TLS connection with vectored writes. On its own, crypto/tls makes at least one record of each buffer,
// and one system call for each record.
type tlsConn struct {
	*tls.Conn
	socket bufferedSocket
}

func newTLSConn(socket net.Conn, config *tls.Config) *tlsConn {
	t := &tlsConn{socket: bufferedSocket{Conn: socket}}
	t.Conn = tls.Server(&t.socket, config)
	return t
}

// tlsBuffers are held only during a write.
type tlsBuffers struct{ plain, encrypted *bufio.Writer }

var tlsBufferPool = sync.Pool{New: func() any {
	return &tlsBuffers{bufio.NewWriterSize(nil, tlsRecordBytes), bufio.NewWriterSize(nil, tlsWriteBytes)}
}}

// writeBuffers joins small buffers into full records, and records into few writes. Only one goroutine may call it at a
// time.
func (t *tlsConn) writeBuffers(buffers net.Buffers) error {
	b := tlsBufferPool.Get().(*tlsBuffers)
	defer tlsBufferPool.Put(b)
	t.socket.startBuffering(b.encrypted)
	b.plain.Reset(t.Conn)
	for _, buffer := range buffers {
		_, _ = b.plain.Write(buffer) // Flush returns the error
	}
	return errors.Join(b.plain.Flush(), t.socket.flush())
}

// Close does not block, even if the client has stopped reading.
func (t *tlsConn) Close() error {
	timer := time.AfterFunc(closeNotifyTimeout, func() { _ = t.socket.Close() })
	go func() {
		_ = t.Conn.Close()
		timer.Stop()
	}()
	return nil
}

// bufferedSocket collects writes between startBuffering and flush.
type bufferedSocket struct {
	net.Conn
	mu     sync.Mutex // the reading goroutine writes too: alerts and key updates
	buffer *bufio.Writer
}

func (s *bufferedSocket) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.buffer != nil {
		return s.buffer.Write(p)
	}
	return s.Conn.Write(p)
}

func (s *bufferedSocket) startBuffering(buffer *bufio.Writer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	buffer.Reset(s.Conn)
	s.buffer = buffer
}

func (s *bufferedSocket) flush() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	err := s.buffer.Flush()
	s.buffer = nil
	return err
}

// handshake completes the TLS handshake, if the listener has one. Without SASL, that is the login.
func (c *conn) handshake() error {
	t, ok := c.nc.(*tlsConn)
	if !ok {
		return nil
	}
	if err := t.Handshake(); err != nil {
		// Health checks connect and leave without sending anything.
		if c.info.Draining.Err() == nil && !errors.Is(err, io.EOF) && !errors.Is(err, syscall.ECONNRESET) {
			c.reportLogin(security.TLSMechanism, &security.LoginError{Reason: err.Error()})
		}
		return errLoginEnded
	}
	if c.listener.usesSASL() {
		return nil
	}
	if chains := t.ConnectionState().VerifiedChains; len(chains) > 0 {
		var err error
		c.info.Caller.Principal, err = security.FromCertificate(chains[0][0])
		c.reportLogin(security.TLSMechanism, err)
		if err != nil {
			return errLoginEnded
		}
	}
	c.login.timer.Stop()
	return nil
}
