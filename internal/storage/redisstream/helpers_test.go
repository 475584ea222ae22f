package redisstream

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/redistest"
)

// Ids of two incarnations of a topic. The later one compares greater.
const (
	incarnationOne = "0198c0de000070008000000000000001"
	incarnationTwo = "0198c0de000070008000000000000002"
)

// endpoint is a server or a proxy.
type endpoint interface{ URI() string }

func testOptions(t testing.TB, s endpoint) redisio.Options {
	t.Helper()
	parsed, err := redisconn.ParseURI(s.URI())
	if err != nil {
		t.Fatal(err)
	}
	o := redisio.Options{Options: parsed}
	o.WriteConnections, o.ReadConnections = 2, 2
	o.DialTimeout, o.Breaker, o.OpenDuration = 5*time.Second, true, 50*time.Millisecond
	return o
}

func openStore(t testing.TB, s endpoint) *Store {
	t.Helper()
	o := testOptions(t, s)
	o.Durability = oneReplica
	sh := NewStore(redisio.Open(o, slog.New(slog.DiscardHandler)))
	t.Cleanup(sh.Close)
	return sh
}

// fixture is one partition on a real Redis, with a write connection.
type fixture struct {
	testing.TB
	*redistest.Server
	localStore *Store
	keys       Keys
	conn       redisio.Conn
}

func newFixture(t testing.TB, args ...string) *fixture {
	t.Helper()
	s := redistest.Start(t, args...)
	b := &fixture{TB: t, Server: s, localStore: openStore(t, s), keys: NewKeys("korvet", "t", 0)}
	b.conn = b.acquire()
	return b
}

func (b *fixture) acquire() redisio.Conn {
	b.Helper()
	c, err := redisio.Await(b.Context(), func(done func(redisio.Conn, error)) {
		b.localStore.Acquire(b.keys.Stream, done)
	})
	if err != nil {
		b.Fatalf("acquire: %v", err)
	}
	return c
}

// request returns a fence request of broker 1's first process, modified by change.
func request(change func(*FenceRequest)) FenceRequest {
	q := FenceRequest{Owner: "1/a", Token: rand.Text(), TopicID: incarnationOne, LeaseMs: 3000, MinLastSeq: BeforeFirst}
	if change != nil {
		change(&q)
	}
	return q
}

func (b *fixture) fence(change func(*FenceRequest)) (FenceResult, string, error) {
	b.Helper()
	q := request(change)
	f, err := redisio.Await(b.Context(), func(done func(FenceResult, error)) { Fence(b.conn, b.keys, q, done) })
	return f, q.Token, err
}

func (b *fixture) mustFence(change func(*FenceRequest)) (FenceResult, string) {
	b.Helper()
	f, token, err := b.fence(change)
	if err != nil {
		b.Fatalf("fence: %v", err)
	}
	return f, token
}

// records is a cursor over a list.
type records struct {
	list []record.Record
	next int
}

func (c *records) Next(r *record.Record) bool {
	if c.next == len(c.list) {
		return false
	}
	*r = c.list[c.next]
	c.next++
	return true
}

func values(n int) []record.Record {
	list := make([]record.Record, n)
	for i := range list {
		list[i] = record.Record{Value: fmt.Append(nil, "v", i), Timestamp: int64(1000 + i)}
	}
	return list
}

// appendAt returns an append of these records under a token.
func appendAt(token string, ms uint64, base int64, list []record.Record) *Append {
	return &Append{
		Token: token, Ms: ms, Base: base, Expiry: ms + 3000,
		Sources: []Source{{Records: &records{list: list}, Count: len(list), WithTime: true}},
	}
}

func (b *fixture) send(a *Append) error {
	b.Helper()
	done := make(chan error, 1)
	NewAppender(b.keys).Send(b.conn, a, func(err error) { done <- err })
	select {
	case err := <-done:
		return err
	case <-b.Context().Done():
		b.Fatal("no reply to the append")
		return nil
	}
}

func (b *fixture) mustSend(a *Append) {
	b.Helper()
	if err := b.send(a); err != nil {
		b.Fatalf("append: %v", err)
	}
}

// filled returns a fenced partition with n records from offset 0 on, its token, and the append time.
func filled(t testing.TB, n int, args ...string) (*fixture, string, uint64) {
	b := newFixture(t, args...)
	f, token := b.mustFence(nil)
	ms := max(f.Now, f.Floor+1)
	b.mustSend(appendAt(token, ms, 0, values(n)))
	return b, token, ms
}

// entryCollector is an EntrySink that keeps a copy of each entry.
type entryCollector struct {
	entries []Entry
	limit   int
}

func (k *entryCollector) PutEntry(e *Entry) bool {
	c := *e
	c.Record.Value = cloneField(e.Record.Value)
	c.Record.Key = cloneField(e.Record.Key)
	c.Record.Headers = cloneField(e.Record.Headers)
	k.entries = append(k.entries, c)
	return k.limit == 0 || len(k.entries) < k.limit
}

func cloneField(b []byte) []byte {
	if b == nil {
		return nil
	}
	return append([]byte{}, b...)
}

func (b *fixture) entries(stream string) []Entry {
	b.Helper()
	var k entryCollector
	if _, err := b.localStore.Range(b.Context(), stream, ID{}, true, 1_000_000, &k); err != nil {
		b.Fatalf("range: %v", err)
	}
	return k.entries
}

func ids(entries []Entry) string {
	var text []string
	for i := range entries {
		text = append(text, entries[i].ID.String())
	}
	return strings.Join(text, " ")
}

func (b *fixture) text(args ...string) string {
	b.Helper()
	m := b.Do(args...)
	if m.IsNil() {
		return "(nil)"
	}
	if n, err := m.AsInt64(); err == nil {
		return fmt.Sprint(n)
	}
	s, err := m.ToString()
	if err != nil {
		b.Fatalf("%v answered %v", args, m.String())
	}
	return s
}

// hash reads a hash.
func (b *fixture) hash(key string) map[string]string {
	b.Helper()
	m := b.Do("HGETALL", key)
	h, err := m.AsStrMap()
	if err != nil {
		b.Fatalf("read %s: %v", key, err)
	}
	return h
}

// lastID is the stream's last generated id.
func (b *fixture) lastID(stream string) string {
	b.Helper()
	m := b.Do("XINFO", "STREAM", stream)
	info, err := m.AsMap()
	if err != nil {
		b.Fatalf("read stream info of %s: %v", stream, err)
	}
	id := info["last-generated-id"]
	text, err := id.ToString()
	if err != nil {
		b.Fatalf("read stream info of %s: %v", stream, err)
	}
	return text
}

func (b *fixture) readStatus() PartitionStatus {
	b.Helper()
	v, err := b.localStore.ReadStatus(b.Context(), b.keys)
	if err != nil {
		b.Fatalf("read status: %v", err)
	}
	return v
}

// testContext returns a context that expires, so that a test cannot hang.
func testContext(t testing.TB) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	t.Cleanup(cancel)
	return ctx
}
