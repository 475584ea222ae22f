package redisio

import (
	"context"
	"io"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/resp"
)

// Conn is one pipelined connection to Redis. Replies arrive in request order, and a request is never resent. It is safe
// for concurrent use.
type Conn interface {
	// Send queues one request. write is called at most once, possibly later and on another goroutine, so its data must
	// not change until reply is completed. It may emit the request in many small pieces, and if it fails the connection
	// is closed. reply is completed exactly once, possibly before Send returns.
	Send(write func(io.Writer) error, reply Reply)
	// Close closes the connection. The outcome of requests that have no reply yet is unknown.
	Close(cause error)
	// Alive reports whether the connection is open.
	Alive() bool
	// Transferring reports whether a large request or reply has made progress lately. Replies may then be late.
	Transferring() bool
	// Identity is that of the Redis this connection reached.
	Identity() Identity
}

// Reply receives the reply to one request. It is completed exactly once, by a successful Read or by Lost.
type Reply interface {
	// Read parses the reply and passes it to the caller. If it returns an error, it must not have notified the caller:
	// the reply stream is out of sync, so the connection is closed and Lost is called.
	Read(r *resp.Reader) error
	// Lost reports that no reply will come. The outcome is unknown, unless err is ErrNotSent. The connection has
	// stopped writing the request, so its buffers may be reused.
	Lost(err error)
}

// Identity changes when Redis restarts or fails over.
type Identity = redisconn.Identity

// valueReply passes one generic reply to a callback.
type valueReply struct{ done func(resp.Value, error) }

func (v valueReply) Read(r *resp.Reader) error {
	value, err := r.Value()
	if err == nil {
		v.done(value, nil)
	}
	return err
}

func (v valueReply) Lost(err error) { v.done(resp.Value{}, err) }

// WriteBytes returns a write function for Conn.Send that writes buf in one piece.
func WriteBytes(buf []byte) func(io.Writer) error {
	return func(w io.Writer) error {
		_, err := w.Write(buf)
		return err
	}
}

// Send sends one command. done is called once, and an error reply arrives as a value.
func Send(c Conn, buf []byte, done func(resp.Value, error)) {
	c.Send(WriteBytes(buf), valueReply{done})
}

// Call is like Send, but passes an error reply as an error.
func Call(c Conn, buf []byte, done func(resp.Value, error)) {
	Send(c, buf, func(v resp.Value, err error) {
		if err == nil {
			err = v.Err()
		}
		done(v, err)
	})
}

// valuesReply passes the replies to n commands to a callback.
type valuesReply struct {
	n    int
	done func([]resp.Value, error)
}

func (v valuesReply) Read(r *resp.Reader) error {
	values := make([]resp.Value, v.n)
	for i := range values {
		value, err := r.Value()
		if err != nil {
			return err
		}
		values[i] = value
	}
	v.done(values, nil)
	return nil
}

func (v valuesReply) Lost(err error) { v.done(nil, err) }

// SendPipeline sends n commands in one request. Error replies arrive among the values.
func SendPipeline(c Conn, buf []byte, n int, done func([]resp.Value, error)) {
	c.Send(WriteBytes(buf), valuesReply{n, done})
}

// CallPipeline is like SendPipeline, but fails with the first error reply.
func CallPipeline(c Conn, buf []byte, n int, done func([]resp.Value, error)) {
	SendPipeline(c, buf, n, func(values []resp.Value, err error) {
		for i := range values {
			if err == nil {
				err = values[i].Err()
			}
		}
		if err != nil {
			values = nil
		}
		done(values, err)
	})
}

// Await starts an asynchronous operation and waits for its callback. If ctx ends first, the operation keeps running.
func Await[T any](ctx context.Context, start func(done func(T, error))) (T, error) {
	type outcome struct {
		v   T
		err error
	}
	ch := make(chan outcome, 1)
	start(func(v T, err error) { ch <- outcome{v, err} })
	select {
	case o := <-ch:
		return o.v, o.err
	case <-ctx.Done():
		var zero T
		return zero, context.Cause(ctx)
	}
}
