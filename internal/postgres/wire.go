package postgres

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"os"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
)

const (
	// maxLoginBytes bounds each message before the login. It is PostgreSQL's limit for the first one.
	maxLoginBytes = 10_000
	// maxMessageBytes bounds each later message, and so the values of a query's parameters.
	maxMessageBytes = 8 << 20
	// flushBytes of responses are sent without waiting for the client's Sync.
	flushBytes = 64 << 10
	// idleBytes is the size of each of an idle connection's two buffers.
	idleBytes = 4 << 10
	// writeTimeout is how long a client may take to receive flushBytes.
	writeTimeout = time.Minute
	// farewellTimeout is how long a connection that must end has to tell its client why.
	farewellTimeout = time.Second
)

// errClientGone ends a connection without a message.
var errClientGone = errors.New("the client has closed the connection, or does not read")

// wire frames a connection's messages. pgproto3 encodes and decodes them. Its own Backend would allocate a message's
// memory before the server could count it.
type wire struct {
	ctx context.Context
	// end closes the connection, and gives the client the cause if that is a *sqlstate.Error. Any goroutine may call it.
	end context.CancelCauseFunc

	socket net.Conn
	input  *bufio.Reader
	output []byte
}

// newWire returns a wire, which must be closed.
func newWire(ctx context.Context, socket net.Conn) *wire {
	w := &wire{socket: socket, input: bufio.NewReaderSize(socket, idleBytes)}
	w.ctx, w.end = context.WithCancelCause(ctx)
	context.AfterFunc(w.ctx, func() {
		_ = socket.SetReadDeadline(time.Now())
		time.AfterFunc(farewellTimeout, func() { _ = socket.Close() })
	})
	return w
}

// close ends the connection with a cause, unless it has an earlier one.
func (w *wire) close(cause error) {
	w.end(cause)
	if reason, ok := errors.AsType[*sqlstate.Error](context.Cause(w.ctx)); ok {
		w.send(reason.Response("FATAL"))
		w.flush()
	}
	_ = w.socket.Close()
}

// readLength reads the length of a message, and returns that of its body.
func (w *wire) readLength() (int, error) {
	var field [4]byte
	if _, err := io.ReadFull(w.input, field[:]); err != nil {
		return 0, errClientGone
	}

	length := int(int32(binary.BigEndian.Uint32(field[:]))) - len(field)
	if length < 0 {
		return 0, sqlstate.New(sqlstate.ProtocolViolation, "invalid message length")
	}
	return length, nil
}

// readHeader returns a message's type and the length of its body.
func (w *wire) readHeader() (kind byte, length int, err error) {
	if w.ctx.Err() != nil { // watchClient may have removed the deadline that would end this read.
		return 0, 0, errClientGone
	}
	kind, err = w.input.ReadByte()
	if err != nil {
		return 0, 0, errClientGone
	}
	length, err = w.readLength()
	return kind, length, err
}

func (w *wire) readBody(length int) ([]byte, error) {
	body := make([]byte, length)
	if _, err := io.ReadFull(w.input, body); err != nil {
		return nil, errClientGone
	}
	return body, nil
}

func decode(message pgproto3.Message, body []byte) error {
	if err := message.Decode(body); err != nil {
		return sqlstate.New(sqlstate.ProtocolViolation, "invalid message format")
	}
	return nil
}

// executesNext reports whether the next message executes a portal. It may wait, because a client cannot expect a response
// before it has sent Sync or Flush.
func (w *wire) executesNext(portal string) bool {
	const headerBytes = 5
	header, err := w.input.Peek(headerBytes)
	if err != nil || header[0] != 'E' || int(binary.BigEndian.Uint32(header[1:])) < len(portal)+headerBytes {
		return false
	}
	start, err := w.input.Peek(headerBytes + len(portal) + 1)
	return err == nil && string(start[headerBytes:]) == portal+"\x00"
}

// watchClient ends the connection if the client closes it while a query runs. Nothing else may read until stop returns.
func (w *wire) watchClient() (stop func()) {
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		_, err := w.input.Peek(w.input.Size())
		if err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
			w.end(errClientGone)
		}
	}()

	return func() {
		_ = w.socket.SetReadDeadline(time.Now())
		<-stopped
		_ = w.socket.SetReadDeadline(time.Time{})
	}
}

// send queues a message. If it cannot be sent, the connection ends.
func (w *wire) send(message pgproto3.BackendMessage) {
	output, err := message.Encode(w.output)
	if err != nil {
		w.end(sqlstate.New(sqlstate.InternalError, "encode a response: %v", err))
		return
	}

	w.output = output
	if len(w.output) >= flushBytes {
		w.flush()
	}
}

func (w *wire) flush() {
	if len(w.output) == 0 {
		return
	}

	_ = w.socket.SetWriteDeadline(time.Now().Add(writeTimeout))
	if _, err := w.socket.Write(w.output); err != nil {
		w.end(errClientGone)
		_ = w.socket.Close() // No message may follow a part of one.
	}
	w.output = w.output[:0]
}

// flushAndIdle sends the responses before the connection waits for its client, and frees a large buffer.
func (w *wire) flushAndIdle() {
	w.flush()
	if cap(w.output) > idleBytes {
		w.output = nil
	}
}
