package faults

import (
	"context"
	"errors"
	"net"
	"os"
	"sync"
	"time"

	"github.com/korvet-io/korvet/test/harness"
)

// backoffDialer does not reconnect for a while to a broker that has accepted a connection and never responded.
//
// franz-go has one queue for each broker, and every request in it tries two new connections. A metadata request that
// queues behind six produce requests for a frozen broker therefore waits for twelve timeouts.
type backoffDialer struct {
	timeout, backoff time.Duration
	silentAt         sync.Map // address → time.Time
}

func (d *backoffDialer) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	if at, found := d.silentAt.Load(addr); found && time.Since(at.(time.Time)) < d.backoff {
		return nil, &net.OpError{Op: "dial", Net: network, Err: net.ErrClosed} // franz-go retries this one
	}
	ctx, cancel := context.WithTimeout(ctx, d.timeout)
	defer cancel()
	conn, err := harness.DialRetriably(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	return &watchedConn{Conn: conn, onSilence: func() { d.silentAt.Store(addr, time.Now()) }}, nil
}

// watchedConn calls onSilence if its first read times out.
type watchedConn struct {
	net.Conn
	firstRead sync.Once
	onSilence func()
}

func (c *watchedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.firstRead.Do(func() {
		if errors.Is(err, os.ErrDeadlineExceeded) {
			c.onSilence()
		}
	})
	return n, err
}
