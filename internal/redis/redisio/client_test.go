package redisio

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/redis/resp"
)

func TestAcquireWaitsWhileTheBreakerIsClosed(t *testing.T) {
	s := redistest.Start(t)
	s.Kill()
	o := testOptions(t, s)
	o.Breaker = false
	client := Open(o, slog.New(slog.DiscardHandler))
	t.Cleanup(client.Close)
	acquired := make(chan error, 1)
	client.Acquire("s", func(_ Conn, err error) { acquired <- err })
	redistest.Eventually(t, "an attempt to fail", func() bool {
		n := client.nodeOf("")
		n.mu.Lock()
		defer n.mu.Unlock()
		return !n.failingSince.IsZero()
	})
	select {
	case err := <-acquired:
		t.Fatalf("Acquire completed without a connection: %v", err)
	default:
	}
	s.Restart()
	if err := <-acquired; err != nil {
		t.Errorf("acquire: %v", err)
	}
	if !client.Available() {
		t.Error("not available")
	}
}

func TestBreakerOpensAndClosesByItself(t *testing.T) {
	s := redistest.Start(t)
	client := openClient(t, s)
	b := &fixture{TB: t, Server: s, client: client}
	first := b.acquire().Identity()
	s.Kill()
	refused := func() bool {
		_, err := Await(testContext(t), func(done func(Conn, error)) { client.Acquire("s", done) })
		return errors.Is(err, ErrUnavailable)
	}
	redistest.Eventually(t, "the breaker to open", func() bool {
		n := client.nodeOf("")
		n.mu.Lock()
		defer n.mu.Unlock()
		return n.breakerOpen()
	})
	if !refused() || client.Available() {
		t.Error("the open breaker let a request through")
	}
	if _, err := client.Do(t.Context(), resp.AppendCommand(nil, "PING")); !errors.Is(err, ErrUnavailable) {
		t.Errorf("a read behind an open breaker: %v", err)
	}
	s.Restart()
	redistest.Eventually(t, "the breaker to close without a request", client.Available)
	if refused() {
		t.Error("the closed breaker refused a request")
	}
	if client.Identity() == first || client.Identity() == (Identity{}) {
		t.Errorf("identity %v after %v", client.Identity(), first)
	}
}

func TestRestartIsNoticedWithoutWrites(t *testing.T) {
	s := redistest.Start(t)
	client := openClient(t, s)
	redistest.Eventually(t, "redis to be reached", client.Available)
	first := client.Identity()
	s.Restart()
	redistest.Eventually(t, "the identity to change", func() bool { return client.Identity() != first })
}

func TestEveryRequestOnALostConnectionIsAnsweredOnce(t *testing.T) {
	for name, lose := range map[string]func(b *fixture){
		"killed":  func(b *fixture) { b.Kill() },
		"cut":     func(b *fixture) { b.Do("CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes") },
		"closed":  func(b *fixture) { b.conn.Close(ErrConnClosed) },
		"stopped": func(b *fixture) { b.client.Close() },
	} {
		t.Run(name, func(t *testing.T) {
			b := newFixture(t)
			var mu sync.Mutex
			calls := map[int]int{}
			var answered sync.WaitGroup
			const n = 300
			answered.Add(n)
			for i := range n {
				if i == n/2 {
					lose(b)
				}
				Call(b.conn, resp.AppendCommand(nil, "ECHO", fmt.Sprint(i)), func(v resp.Value, err error) {
					if err == nil && v.Str != fmt.Sprint(i) {
						t.Errorf("request %d was answered %q", i, v.Str)
					}
					mu.Lock()
					calls[i]++
					if calls[i] == 1 {
						answered.Done()
					}
					mu.Unlock()
				})
			}
			answered.Wait()
			b.client.Close()
			for i, n := range calls {
				if n != 1 {
					t.Errorf("request %d was answered %d times", i, n)
				}
			}
		})
	}
}

func TestPasswordDatabaseAndUnixSocketAreUsed(t *testing.T) {
	path := t.TempDir() + "/s"
	s := redistest.Start(t, "--unixsocket", path)
	s.Do("ACL", "SETUSER", "korvet", "on", ">secret", "~*", "+@all")
	for _, uri := range []string{
		strings.Replace(s.URI(), "redis://", "redis://korvet:secret@", 1) + "/3",
		"redis+unix://korvet:secret@" + path + "?db=3",
	} {
		parsed, err := redisconn.ParseURI(uri)
		if err != nil {
			t.Fatal(err)
		}
		o := Options{Options: parsed}
		o.WriteConnections, o.ReadConnections, o.DialTimeout = 1, 1, 5*time.Second
		client := Open(o, slog.New(slog.DiscardHandler))
		v, err := client.Do(t.Context(), resp.AppendCommand(nil, "CLIENT", "INFO"))
		if err != nil || !strings.Contains(v.Str, " db=3 ") || !strings.Contains(v.Str, " user=korvet ") {
			t.Errorf("%s: %q, %v", uri, v.Str, err)
		}
		client.Close()
	}
	parsed, _ := redisconn.ParseURI(strings.Replace(s.URI(), "redis://", "redis://korvet:wrong@", 1))
	o := Options{Options: parsed}
	o.WriteConnections, o.ReadConnections, o.DialTimeout, o.Breaker = 1, 1, 5*time.Second, true
	client := Open(o, slog.New(slog.DiscardHandler))
	defer client.Close()
	if _, err := client.Do(t.Context(), resp.AppendCommand(nil, "PING")); err == nil ||
		!strings.Contains(err.Error(), "WRONGPASS") || strings.Contains(err.Error(), "wrong@") {
		t.Errorf("a wrong password: %v", err)
	}
}

func TestURIErrorsDoNotRepeatThePassword(t *testing.T) {
	for _, uri := range []string{
		"redis://user:secret@ho st:6379", "redis://user:secret@host:port", "http://user:secret@host",
		"redis://user:secret@host/x",
	} {
		if _, err := redisconn.ParseURI(uri); err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: %v", uri, err)
		}
	}
}

// The server completes the handshake and then sends invalid RESP.
func TestInvalidReplyClosesTheConnection(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	serve := func(c net.Conn) {
		info := resp.AppendBulk(nil, "run_id:x\r\nmaster_replid:y\r\n")
		_, _ = c.Write(append(info, info...)) // a failure shows in the client's reads
		r := resp.NewReader(c)
		for range 2 {
			_, _ = r.Value()
		}
		if _, err := r.Value(); err == nil {
			_, _ = c.Write([]byte("nonsense\r\n"))
		}
	}
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go serve(c)
		}
	}()
	o := Options{WriteConnections: 1, ReadConnections: 1}
	o.Network, o.Address, o.DialTimeout = "tcp", l.Addr().String(), 5*time.Second
	client := Open(o, slog.New(slog.DiscardHandler))
	defer client.Close()
	c, err := Await(testContext(t), func(done func(Conn, error)) { client.Acquire("s", done) })
	if err != nil || c.Identity() != (Identity{RunID: "x", ReplID: "y"}) {
		t.Fatalf("acquire: %v, %v", c, err)
	}
	_, err = Await(testContext(t), func(done func(resp.Value, error)) {
		Call(c, resp.AppendCommand(nil, "PING"), done)
	})
	if !errors.Is(err, resp.ErrProtocol) {
		t.Errorf("got %v, want a protocol error", err)
	}
	redistest.Eventually(t, "the connection to close", func() bool { return !c.Alive() })
	if _, err := client.Do(testContext(t), resp.AppendCommand(nil, "PING")); err == nil {
		t.Error("a read accepted an invalid reply")
	}
}

func TestReadAllCutsOnlyTheEntriesOfStreamInfo(t *testing.T) {
	s := redistest.Start(t)
	value := strings.Repeat("v", 100_000)
	s.Do("XADD", "s", "1-1", "field", value)
	s.Do("SET", "k", value)
	request := resp.AppendCommand(nil, "GET", "k")
	request = resp.AppendCommand(request, "XINFO", "STREAM", "s")
	request = resp.AppendCommand(request, "GET", "k")
	var replies [3]resp.Value
	if err := openClient(t, s).ReadAll(t.Context(), request, replies[:]); err != nil {
		t.Fatal(err)
	}
	first := ""
	replies[1].Pairs(func(field string, entry resp.Value) {
		if field == "first-entry" {
			first = entry.Elems[1].Elems[1].Str
		}
	})
	if replies[0].Str != value || replies[2].Str != value || first != value[:StreamInfoBytes] {
		t.Errorf("values of %d, %d and %d bytes", len(replies[0].Str), len(first), len(replies[2].Str))
	}
}

func TestRoundTripIsTheShortestRead(t *testing.T) {
	client := openClient(t, redistest.Start(t))
	if _, err := client.Do(t.Context(), resp.AppendCommand(nil, "PING")); err != nil || client.RoundTripOf("k") <= 0 {
		t.Fatalf("round trip %v after a read: %v", client.RoundTripOf("k"), err)
	}
	for _, roundTrip := range []time.Duration{time.Hour, 1, time.Minute} {
		client.nodeOf("k").distance.observe(roundTrip)
	}
	if got := client.RoundTripOf("k"); got != 1 {
		t.Errorf("round trip %v, want 1ns", got)
	}
}
