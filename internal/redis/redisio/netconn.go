package redisio

import (
	"context"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/resp"
	"github.com/korvet-io/korvet/internal/wait"
)

// ErrConnClosed is the cause given when a connection is closed on purpose.
var ErrConnClosed = redisconn.ErrClosed

// netConn is a pipelined connection. Senders write under a lock, and one goroutine reads the replies in order.
type netConn struct {
	raw          net.Conn
	identity     Identity
	writeTimeout time.Duration // for writing one request
	onLost       func(*netConn, error)

	markerCheck func(key string) ([]string, func(resp.Value)) // see redisconn.Conn

	unanswered atomic.Int64    // requests whose reply has not been read to its end
	drained    chan<- struct{} // signalled when they reach zero

	writing sync.Mutex // keeps replies in the order of the writes

	mu       sync.Mutex // guards the fields below; lock order: writing, then mu
	replies  []Reply    // replies[head:] are pending, oldest first
	head     int
	sent     int  // number of requests sent
	taken    int  // number of requests whose reply has been or is being read
	partial  bool // the newest request was written only in part, so nothing may follow it
	closeErr error
}

// dial opens a pipelined connection.
func (n *node) dial(ctx context.Context, onLost func(*netConn, error)) (*netConn, error) {
	raw, err := n.endpoint.Dial(ctx)
	if err != nil {
		return nil, err
	}
	c := &netConn{raw: raw, identity: raw.Identity, writeTimeout: n.opts.DialTimeout, onLost: onLost}
	c.markerCheck, c.drained = raw.MarkerCheck, n.drained
	in := resp.NewReaderSize(raw, pipelineBuffer)
	in.OnError = n.topology.Observe
	go c.readLoop(in)
	return c, nil
}

// pipelineBuffer is the read buffer's size, enough for the replies to many appends.
const pipelineBuffer = 32 << 10

func (c *netConn) Identity() Identity { return c.identity }

func (c *netConn) Alive() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.closeErr == nil
}

func (c *netConn) Send(write func(io.Writer) error, reply Reply) {
	c.writing.Lock()
	c.mu.Lock()
	if c.closeErr != nil || c.partial {
		err := notSent(c.closeErr)
		c.mu.Unlock()
		c.writing.Unlock()
		reply.Lost(err)
		return
	}
	c.replies = append(c.replies, reply)
	c.sent++
	c.unanswered.Add(1)
	c.mu.Unlock()
	_ = c.raw.SetWriteDeadline(time.Now().Add(c.writeTimeout)) // a frozen Redis must not block the sender forever
	err := write(c.raw)
	if err != nil {
		c.mu.Lock()
		c.partial = true
		c.mu.Unlock()
	}
	c.writing.Unlock()
	if err != nil {
		c.Close(fmt.Errorf("write to redis: %w", err))
	}
}

// notSent returns the error for a request that was not written completely.
func notSent(cause error) error {
	if cause == nil {
		cause = ErrConnClosed
	}
	return fmt.Errorf("%w: %w", ErrNotSent, cause)
}

func (c *netConn) Close(cause error) {
	c.mu.Lock()
	if c.closeErr != nil {
		c.mu.Unlock()
		return
	}
	c.closeErr = cause
	c.mu.Unlock()
	_ = c.raw.Close()
	lost, partial := c.takePending()
	if c.onLost != nil {
		c.onLost(c, cause)
	}
	for i, r := range lost {
		if partial && i == len(lost)-1 {
			r.Lost(notSent(cause))
			return
		}
		r.Lost(cause)
	}
}

// awaitWriter waits for the write in progress on a closed connection. That write uses its request's batches until it
// fails, so they must not be released earlier.
func (c *netConn) awaitWriter() {
	c.writing.Lock()
	defer c.writing.Unlock()
}

// takePending removes the pending replies of a closed connection. It also reports whether the last request was written
// only in part.
func (c *netConn) takePending() (lost []Reply, partial bool) {
	c.awaitWriter()
	c.mu.Lock()
	defer c.mu.Unlock()
	lost = c.replies[c.head:]
	c.replies, c.head = nil, 0
	return lost, c.partial
}

// readingPartial reports whether the reply being read belongs to a partly written request. Redis replies to a request's
// first commands before it has received the rest.
func (c *netConn) readingPartial() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.partial && c.taken == c.sent
}

func (c *netConn) readLoop(r *resp.Reader) {
	defer c.unanswered.Store(0)
	for {
		if len(r.Buffered()) == 0 {
			if err := r.More(1); err != nil {
				c.Close(fmt.Errorf("read from redis: %w", err))
				return
			}
		}
		reply := c.takeReply()
		if reply == nil {
			c.Close(fmt.Errorf("%w: reply without a request", resp.ErrProtocol))
			return
		}
		if err := reply.Read(r); err != nil {
			err = fmt.Errorf("read reply from redis: %w", err)
			c.Close(err)
			c.awaitWriter() // Close does not wait if the connection was already closed
			if c.readingPartial() {
				err = notSent(err)
			}
			reply.Lost(err)
			return
		}
		if c.unanswered.Add(-1) == 0 {
			c.signalDrained()
		}
	}
}

func (c *netConn) signalDrained() {
	wait.Notify(c.drained)
}

func (c *netConn) takeReply() Reply {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closeErr != nil || c.head == len(c.replies) {
		return nil
	}
	reply := c.replies[c.head]
	c.replies[c.head] = nil
	c.head++
	c.taken++
	if c.head == len(c.replies) || c.head == 1024 {
		c.replies, c.head = append(c.replies[:0], c.replies[c.head:]...), 0
	}
	return reply
}
