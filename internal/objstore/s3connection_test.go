package objstore_test

import (
	"bytes"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"slices"
	"testing"

	"github.com/korvet-io/korvet/internal/objstore"
)

// lateWriter is a connection whose last write of a DeleteObjects request returns only when the client reads the
// response's body, as if the writing goroutine had lost its CPU. The server must send the headers on their own.
type lateWriter struct {
	net.Conn
	reads       int
	readingBody chan struct{}
}

func (c *lateWriter) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	if err == nil && bytes.HasSuffix(p, []byte("</Delete>")) {
		<-c.readingBody
	}
	return n, err
}

func (c *lateWriter) Read(p []byte) (int, error) {
	c.reads++
	if c.reads == 2 {
		close(c.readingBody)
	}
	return c.Conn.Read(p)
}

// The SDK closes a request's body when the response's headers arrive. net/http may only then check that the body has
// no bytes left. If that check fails, it closes the connection, and a request that succeeded is sent again.
func TestResponseThatOvertakesTheEndOfItsRequestIsRead(t *testing.T) {
	written := make(chan error, 1)
	trace := &httptrace.ClientTrace{WroteRequest: func(info httptrace.WroteRequestInfo) { written <- info.Err }}
	server := script(t, func(_ int, w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		w.(http.Flusher).Flush()

		err := <-written
		if err != nil {
			t.Errorf("write the request: %v", err)
		}
		_, _ = io.WriteString(w, "<DeleteResult></DeleteResult>")
	})

	s := server.open(t, 1, objstore.DefaultTimeout)
	objstore.WrapConnections(s, func(conn net.Conn) net.Conn {
		return &lateWriter{Conn: conn, readingBody: make(chan struct{})}
	})

	// The body must be larger than the transport's buffer, or it is sent only after the check.
	locations := slices.Repeat([]string{"s3://b/k"}, 1000)
	must(t, s.Delete(httptrace.WithClientTrace(t.Context(), trace), locations))
}
