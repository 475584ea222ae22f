// Package latency is a TCP proxy that adds a fixed delay to each round trip, as a network does.
package latency

import (
	"context"
	"fmt"
	"io"
	"net"
	"sync"
	"time"
)

const (
	chunkBytes = 64 << 10
	// windowChunks bounds the data in flight on one connection, like a TCP window of 16 MiB.
	windowChunks = 256
)

// Proxy forwards connections from a free port to one upstream address.
type Proxy struct {
	listener net.Listener
	upstream string
	delay    time.Duration
	buffers  sync.Pool
	stop     context.CancelFunc
	running  sync.WaitGroup
}

// chunk is data on its way upstream.
type chunk struct {
	buffer *[chunkBytes]byte
	length int
	due    time.Time
}

// Start starts a proxy that holds everything sent to upstream, a host:port, for delay. Responses are not delayed.
func Start(upstream string, delay time.Duration) (*Proxy, error) {
	return StartOn("127.0.0.1", upstream, delay)
}

// StartOn is Start for another address of this machine.
func StartOn(host, upstream string, delay time.Duration) (*Proxy, error) {
	l, err := net.Listen("tcp", net.JoinHostPort(host, "0"))
	if err != nil {
		return nil, fmt.Errorf("listen: %w", err)
	}
	ctx, stop := context.WithCancel(context.Background())
	p := &Proxy{listener: l, upstream: upstream, delay: delay, stop: stop}
	p.buffers.New = func() any { return new([chunkBytes]byte) }
	p.running.Go(func() {
		for ctx.Err() == nil {
			if client, err := l.Accept(); err == nil {
				p.running.Go(func() { p.serve(ctx, client) })
			}
		}
	})
	return p, nil
}

// Addr is the host:port that clients connect to.
func (p *Proxy) Addr() string { return p.listener.Addr().String() }

// Close closes the listener and every connection.
func (p *Proxy) Close() {
	p.stop()
	_ = p.listener.Close()
	p.running.Wait()
}

func (p *Proxy) serve(ctx context.Context, client net.Conn) {
	server, err := net.Dial("tcp", p.upstream)
	if err != nil {
		_ = client.Close()
		return
	}
	hangUp := func() { _, _ = client.Close(), server.Close() }
	defer hangUp()
	defer context.AfterFunc(ctx, hangUp)()

	p.running.Go(func() {
		defer hangUp()
		_, _ = io.Copy(client, server)
	})
	inFlight := make(chan chunk, windowChunks)
	p.running.Go(func() {
		defer close(inFlight)
		for {
			buffer := p.buffers.Get().(*[chunkBytes]byte)
			n, err := client.Read(buffer[:])
			if err != nil {
				return
			}
			inFlight <- chunk{buffer, n, time.Now().Add(p.delay)}
		}
	})
	for c := range inFlight {
		time.Sleep(time.Until(c.due))
		if _, err := server.Write(c.buffer[:c.length]); err != nil {
			hangUp()
		}
		p.buffers.Put(c.buffer)
	}
}
