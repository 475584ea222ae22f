package redisio

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/korvet-io/korvet/internal/redis/resp"
)

// readPool bounds the number of concurrent reads. Each read has a connection to itself, because a large reply would
// delay all replies behind it. The reply is parsed in the caller's goroutine.
type readPool struct {
	node   *node
	buffer int            // of each connection, in bytes
	slots  chan struct{}  // one element for each request in flight
	idle   chan *readConn // connected and unused
}

// readConn is a connection for one request at a time.
type readConn struct {
	raw     net.Conn // nil: not connected
	in      *resp.Reader
	replies progress
}

// Sizes of the pools for small commands and for background scans. Connections are opened when they are needed.
const (
	commandConnections = 32
	scanConnections    = 4
)

// nearScanConnections returns the size of the pool for scans of a server that is not distant. Redis reads only 16 KiB
// of an append before it serves each other connection again, so every concurrent scan delays a large append many times.
// One connection reads about as fast as two processors copy.
func nearScanConnections(processors int) int { return min(max(processors/2, 1), scanConnections) }

// pageBuffer is the read buffer's size, enough for a typical page of entries.
const pageBuffer = 256 << 10

func newReadPool(n *node, size, buffer int) *readPool {
	return &readPool{node: n, buffer: buffer, slots: make(chan struct{}, size), idle: make(chan *readConn, size)}
}

// errReadTimeout means that Redis did not reply to a read within the timeout.
var errReadTimeout = fmt.Errorf("%w: read timed out", ErrUnavailable)

// ErrReplyLost means that the connection ended during a read.
var ErrReplyLost = fmt.Errorf("%w: connection lost", ErrUnavailable)

// do sends one request and parses its reply with read before it returns. If ctx ends or the timeout expires, the
// connection is closed. The timeout includes the wait for a free connection.
func (p *readPool) do(ctx context.Context, request []byte, read func(*resp.Reader) error) error {
	if p.node.frozen() {
		return errReadTimeout
	}
	p.node.yield(ctx, maxYield)

	// Waiting and connecting have a fixed deadline. That of the reply moves for as long as a large one keeps arriving.
	connecting, stop := context.WithTimeoutCause(ctx, p.node.opts.DialTimeout, errReadTimeout)
	defer stop()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	timeout := time.AfterFunc(p.node.opts.DialTimeout, func() { cancel(errReadTimeout) })
	defer timeout.Stop()

	select {
	case p.slots <- struct{}{}:
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-p.node.ctx.Done():
		return ErrUnavailable
	}
	c := p.take()
	defer p.release(c)
	c.replies.begin()
	c.replies.onStep = func() { timeout.Reset(p.node.opts.DialTimeout) }

	if c.raw != nil {
		err := p.try(ctx, c, request, read)
		// An idle connection may have died long ago, and repeating a read is harmless.
		if c.raw != nil || connecting.Err() != nil || ctx.Err() != nil {
			return err
		}
	}
	if err := p.connect(connecting, c); err != nil {
		return err
	}
	return p.try(ctx, c, request, read)
}

// take returns an idle connection, or else a new one that is not connected yet.
func (p *readPool) take() *readConn {
	select {
	case c := <-p.idle:
		return c
	default:
		return &readConn{}
	}
}

func (p *readPool) release(c *readConn) {
	if c.raw != nil {
		p.idle <- c
	}
	<-p.slots
}

func (p *readPool) try(ctx context.Context, c *readConn, request []byte, read func(*resp.Reader) error) error {
	raw := c.raw
	expire := func() { _ = raw.SetDeadline(time.Unix(1, 0)) }
	stop, stopClosing := context.AfterFunc(ctx, expire), context.AfterFunc(p.node.ctx, expire)
	sent := time.Now()
	_, err := raw.Write(request)
	if err == nil {
		err = read(c.in)
	}
	if err == nil {
		p.node.distance.observe(time.Since(sent))
	}
	uninterrupted := stop()
	uninterrupted = stopClosing() && uninterrupted
	if _, isReply := errors.AsType[resp.Error](err); (err == nil || isReply) && uninterrupted {
		return err
	}
	c.drop()
	if err == nil {
		return nil
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return fmt.Errorf("%w: %w", ErrReplyLost, err)
}

func (c *readConn) drop() {
	_ = c.raw.Close()
	c.raw, c.in = nil, nil
}

func (p *readPool) connect(ctx context.Context, c *readConn) error {
	n := p.node
	n.mu.Lock()
	open := n.breakerOpen()
	n.mu.Unlock()
	if open || n.ctx.Err() != nil {
		return ErrUnavailable
	}
	raw, err := n.endpoint.Dial(ctx)
	if err != nil {
		if cause := context.Cause(ctx); cause != nil && !errors.Is(cause, errReadTimeout) { // the caller gave up
			return cause
		}
		return errors.Join(ErrUnavailable, err)
	}
	n.mu.Lock()
	n.markReachable()
	n.mu.Unlock()
	c.raw, c.in = raw, resp.NewReaderSize(progressReader{raw, &c.replies}, p.buffer)
	return nil
}

// close waits for the reads in flight, which fail once the node is stopped, and closes all connections.
func (p *readPool) close() {
	for range cap(p.slots) {
		p.slots <- struct{}{}
	}
	for len(p.idle) > 0 {
		(<-p.idle).drop()
	}
	for range cap(p.slots) {
		<-p.slots
	}
}

// value sends one command and returns its reply. An error reply is returned as an error.
func (p *readPool) value(ctx context.Context, request []byte) (resp.Value, error) {
	var v resp.Value
	err := p.do(ctx, request, func(r *resp.Reader) error {
		var err error
		v, err = r.Value()
		if err != nil {
			return err
		}
		return v.Err()
	})
	return v, err
}
