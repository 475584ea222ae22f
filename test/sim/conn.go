package sim

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/resp"
)

// message is one request on its way to Redis.
type message struct {
	commands [][]string
	reply    redisio.Reply
}

// conn is a broker's connection: a queue of requests, each delivered at a random later step.
type conn struct {
	w        *world
	identity redisio.Identity
	queue    []message
	dead     bool
}

// Send implements redisio.Conn.
func (c *conn) Send(write func(io.Writer) error, reply redisio.Reply) {
	if c.dead {
		reply.Lost(errors.New("connection is dead"))
		return
	}
	var buf bytes.Buffer
	if err := write(&buf); err != nil {
		panic(fmt.Sprintf("a broker cannot write its request: %v", err))
	}
	c.queue = append(c.queue, message{parseCommands(buf.Bytes()), reply})
}

// Close abandons the connection. Queued requests are still delivered later.
func (c *conn) Close(cause error) {
	if c.dead {
		return
	}
	c.dead = true
	for i := range c.queue {
		reply := c.queue[i].reply
		c.queue[i].reply = nil
		if reply != nil {
			reply.Lost(cause)
		}
	}
}

// Alive implements redisio.Conn.
func (c *conn) Alive() bool { return !c.dead }

func (c *conn) Transferring() bool { return false }

// Identity implements redisio.Conn.
func (c *conn) Identity() redisio.Identity { return c.identity }

// cut closes the connection from Redis's side: queued requests never arrive.
func (c *conn) cut() {
	lost := c.queue
	c.queue, c.dead = nil, true
	for _, m := range lost {
		if m.reply != nil {
			m.reply.Lost(errors.New("connection was cut"))
		}
	}
}

func parseCommands(buf []byte) [][]string {
	r := resp.NewReader(bytes.NewReader(buf))
	var commands [][]string
	for consumed := 0; consumed < len(buf); {
		v, err := r.Value()
		if err != nil {
			panic(fmt.Sprintf("a broker sent an invalid command: %v", err))
		}
		args := make([]string, len(v.Elems))
		size := len(fmt.Sprintf("*%d\r\n", len(args)))
		for i, e := range v.Elems {
			args[i] = e.Str
			size += len(fmt.Sprintf("$%d\r\n", len(e.Str))) + len(e.Str) + 2
		}
		consumed += size
		commands = append(commands, args)
	}
	return commands
}

// redisConn is the one real connection, on which all commands run synchronously.
type redisConn struct {
	raw net.Conn
	in  *resp.Reader
}

func dialRedis(addr string) (*redisConn, error) {
	raw, err := net.DialTimeout("tcp", addr, 5*time.Second)
	if err != nil {
		return nil, fmt.Errorf("connect to redis: %w", err)
	}
	return &redisConn{raw, resp.NewReader(raw)}, nil
}

// pipeline runs commands and returns their replies.
func (r *redisConn) pipeline(commands [][]string) []resp.Value {
	var buf []byte
	for _, c := range commands {
		buf = resp.AppendCommand(buf, c...)
	}
	if _, err := r.raw.Write(buf); err != nil {
		panic(fmt.Sprintf("write to redis: %v", err))
	}
	values := make([]resp.Value, len(commands))
	for i := range values {
		v, err := r.in.Value()
		if err != nil {
			panic(fmt.Sprintf("read from redis: %v", err))
		}
		values[i] = v
	}
	return values
}

// do runs one command. An error reply is a bug in the simulation, so it panics.
func (r *redisConn) do(args ...string) resp.Value {
	v := r.pipeline([][]string{args})[0]
	if err := v.Err(); err != nil {
		panic(fmt.Sprintf("%v: %v", args, err))
	}
	return v
}

// encodeReply is the inverse of resp.Reader.Value.
func encodeReply(dst []byte, v resp.Value) []byte {
	switch {
	case v.Null && v.Kind == '*':
		return append(dst, "*-1\r\n"...)
	case v.Null:
		return append(dst, "$-1\r\n"...)
	case v.Kind == ':':
		return fmt.Appendf(dst, ":%d\r\n", v.Int)
	case v.Kind == '$':
		return resp.AppendBulk(dst, v.Str)
	case v.Kind == '*':
		dst = resp.AppendArray(dst, len(v.Elems))
		for _, e := range v.Elems {
			dst = encodeReply(dst, e)
		}
		return dst
	}
	dst = append(dst, v.Kind)
	dst = append(dst, v.Str...)
	return append(dst, "\r\n"...)
}
