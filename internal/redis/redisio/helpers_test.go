package redisio

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/redistest"
)

func testOptions(t testing.TB, s *redistest.Server) Options {
	t.Helper()
	parsed, err := redisconn.ParseURI(s.URI())
	if err != nil {
		t.Fatal(err)
	}
	o := Options{Options: parsed}
	o.WriteConnections, o.ReadConnections = 2, 2
	o.DialTimeout, o.Breaker, o.OpenDuration = 5*time.Second, true, 50*time.Millisecond
	return o
}

func openClient(t testing.TB, s *redistest.Server) *Client {
	t.Helper()
	c := Open(testOptions(t, s), slog.New(slog.DiscardHandler))
	t.Cleanup(c.Close)
	return c
}

// fixture is a real Redis with a client and one write connection.
type fixture struct {
	testing.TB
	*redistest.Server
	client *Client
	conn   Conn
}

func newFixture(t testing.TB) *fixture {
	t.Helper()
	s := redistest.Start(t)
	b := &fixture{TB: t, Server: s, client: openClient(t, s)}
	b.conn = b.acquire()
	return b
}

func (b *fixture) acquire() Conn {
	b.Helper()
	c, err := Await(b.Context(), func(done func(Conn, error)) { b.client.Acquire("s", done) })
	if err != nil {
		b.Fatalf("acquire: %v", err)
	}
	return c
}

// testContext returns a context that expires, so that a test cannot hang.
func testContext(t testing.TB) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	t.Cleanup(cancel)
	return ctx
}
