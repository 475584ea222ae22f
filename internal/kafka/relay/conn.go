package relay

import (
	"context"
	"encoding/binary"
	"io"
	"net"
)

type exchangeFunc func(ctx context.Context, request []byte) (response []byte, err error)

// conn is the client's end of an in-memory connection whose frames are passed to a function, one at a time.
type conn struct {
	net.Conn
	ctx    context.Context
	cancel context.CancelCauseFunc
}

func newConn(exchange exchangeFunc) net.Conn {
	client, broker := net.Pipe()
	c := &conn{Conn: client}
	c.ctx, c.cancel = context.WithCancelCause(context.Background())
	go func() {
		defer broker.Close()
		c.cancel(forward(c.ctx, broker, exchange))
	}()
	return c
}

// forward trusts the frame sizes, which come from a client in this process.
func forward(ctx context.Context, pipe io.ReadWriter, exchange exchangeFunc) error {
	for {
		var size uint32
		if err := binary.Read(pipe, binary.BigEndian, &size); err != nil {
			return err
		}
		frame := make([]byte, size)
		if _, err := io.ReadFull(pipe, frame); err != nil {
			return err
		}
		frame, err := exchange(ctx, frame)
		if frame != nil {
			_, err = (&net.Buffers{binary.BigEndian.AppendUint32(nil, uint32(len(frame))), frame}).WriteTo(pipe)
		}
		if err != nil {
			return err
		}
	}
}

// Read reports why an exchange failed, where a socket would report only EOF.
func (c *conn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if err == io.EOF {
		err = &net.OpError{Op: "relay", Err: context.Cause(c.ctx)}
	}
	return n, err
}

func (c *conn) Close() error {
	c.cancel(net.ErrClosed)
	return c.Conn.Close()
}
