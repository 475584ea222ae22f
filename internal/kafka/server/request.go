// Package server is the Kafka listener. It manages connections, framing and backpressure, and writes responses in
// request order. It also handles TLS and the SASL requests. Of other requests it parses only the header.
package server

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/util/buffer"
)

// Request is a frame with its header decoded. Body belongs to the handler, except in a Produce request: there it is
// valid only until Serve returns, and the handler keeps parts of it with Buffer.Share.
type Request struct {
	Key           int16
	Version       int16
	CorrelationID int32
	ClientID      string // empty when null
	Body          []byte // what follows the request header
	Conn          *ConnInfo
	// Buffer holds Body. It may be used only during Serve, and is nil if the request did not arrive on a connection.
	Buffer *buffer.Buffer
	// Responsive is set if the client has read an Encoded response before and has no other request queued. See Pool.
	Responsive bool
	// Waited is how long ago the client may have sent the request. It includes the time in the socket.
	Waited time.Duration

	slot *responseSlot // nil if the request did not arrive on a connection
}

// AwaitNext waits until the client begins another request, and returns false if the deadline passes first. It may be
// called only during Serve.
func (r *Request) AwaitNext(deadline time.Time) bool {
	return r.slot != nil && r.slot.owner.conn.awaitInput(deadline)
}

// Free drops the body and returns its memory to the server's budgets before the response is ready. Call it for requests
// that wait for other clients, whose own requests could otherwise be held up by backpressure.
func (r *Request) Free() {
	r.Body, r.Buffer = nil, nil
	if r.slot != nil {
		r.slot.freeRequest()
	}
}

// ConnInfo describes a connection to handlers, which may retain it.
type ConnInfo struct {
	ID     uint64
	Local  net.Addr
	Remote net.Addr
	// Opened is when the connection was accepted. It is zero without a connection.
	Opened time.Time
	// Caller is final before the handler sees any request other than ApiVersions.
	Caller security.Caller
	// Listener names the listener that accepted the connection. It is empty for the default listener.
	Listener string
	// Draining is done when the server wants long polls to respond early with the data they have, and when the
	// connection closes. It is never nil.
	Draining context.Context

	// Produced belongs to the handler, which uses it only during Serve.
	Produced RecentTopics
	// Window belongs to the handler too, which tracks the requests that a producer has in flight.
	Window any
	// Order belongs to the handler too, which tracks the batches that a producer must retry.
	Order any
	// Gaps belongs to the handler too, which does the same for idempotent producers.
	Gaps any
	// Job belongs to the handler too, which keeps in it the work that goes on between two requests.
	Job any
	// Java belongs to the handler too, which sets it if the client says that it is Kafka's own.
	Java atomic.Bool
	// Librdkafka belongs to the handler too, which tracks the role of a client that is built on that library.
	Librdkafka atomic.Value
	// Misdirected belongs to the handler too, which tracks requests for partitions that other brokers lead.
	Misdirected sync.Map

	socket     net.Conn // nil without a connection
	drain      func()   // likewise
	mutedUntil atomic.Pointer[time.Time]
}

// Drain has the connection closed after the responses to the requests that were read from it.
func (c *ConnInfo) Drain() {
	if c.drain != nil {
		c.drain()
	}
}

// RecentTopics remembers whether a connection is used for several topics.
type RecentTopics struct {
	Last    string
	Changed time.Time // when Last replaced another topic
}

// Response is a response body, preceded by the response header's tagged fields if the version has them.
type Response interface {
	// AppendTo appends everything that follows the correlation id to dst.
	AppendTo(dst []byte) []byte
}

// Encoded is a Response that is already encoded. The server writes its buffers without copying them, and does not call
// AppendTo.
type Encoded interface {
	Response
	// Buffers returns the encoded response. The server may reslice the outer slice.
	Buffers() net.Buffers
	// Release is called exactly once, when the server no longer needs the buffers, even if they were not written.
	Release()
}

// Failed is implemented by a Response that reports whether it carries an error, for the result label of the request
// metrics.
type Failed interface {
	Failed() bool
}

// Tracked is implemented by a Response that needs to know when its turn has come.
type Tracked interface {
	// Writing is called just before the response is written, and so before the client can react to it.
	Writing()
}

// Handler serves requests.
type Handler interface {
	// Serve starts serving req and returns promptly; any waiting must happen on another goroutine. It is called in
	// request order, by one goroutine per connection. ctx is cancelled when the connection closes.
	//
	// The handler calls reply exactly once, from any goroutine: with a response, with nil to send none (acks=0), or
	// with an error to close the connection after the earlier responses. reply does not block.
	Serve(ctx context.Context, req *Request, reply func(Response, error))
}
