package server

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/security"
)

// nameExchange logs a client in under the name that it sends, except for the names that select an outcome.
type nameExchange struct{ *secured }

func (e nameExchange) Step(_ context.Context, message []byte) ([]byte, *security.Identity, error) {
	id := &security.Identity{Principal: security.User(string(message)), Revoked: e.deleted.Load}
	switch string(message) {
	case "wrong":
		return nil, nil, &security.LoginError{Reason: "wrong password"}
	case "outage":
		return nil, nil, security.ErrUnavailable
	case "more":
		return []byte("challenge"), nil, nil
	case "token":
		id.Expires = e.clock.now().Add(30 * time.Second)
	}
	return []byte("done"), id, nil
}

// secured is a server with SASL whose handler responds with the principal's name.
type secured struct {
	*fixture
	deleted          atomic.Bool
	served, failures atomic.Int32
}

func startSASL(t *testing.T, change func(*Settings)) *secured {
	s := &secured{}
	s.fixture = start(t, handlerFunc(func(_ context.Context, req *Request, reply func(Response, error)) {
		if req.Key != kmsg.ApiVersions.Int16() {
			s.served.Add(1)
		}
		reply(text(req.Conn.Caller.Principal.Name()), nil)
	}), func(set *Settings) {
		if set.FailedLoginDelay, set.LoginTimeout = 0, time.Hour; change != nil {
			change(set)
		}
	})
	socket, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s.addr = socket.Addr().String()
	begin := func() security.Exchange { return nameExchange{s} }
	go s.srv.Serve(&Listener{Listener: socket, Mechanisms: []security.Mechanism{{Name: "A", Start: begin},
		{Name: "B", Start: begin}}, OnLogin: func(a security.Attempt) {
		if a.Err != nil {
			s.failures.Add(1)
		}
	}})
	return s
}

func encode(req kmsg.Request) []byte { return kmsg.NewRequestFormatter().AppendRequest(nil, req, 1) }

func (c *client) request(req kmsg.Request) kmsg.Response {
	c.t.Helper()
	c.write(encode(req))
	_, body := c.receive()
	resp := req.ResponseKind()
	if resp.IsFlexible() {
		body = body[1:]
	}
	if err := resp.ReadFrom([]byte(body)); err != nil {
		c.t.Fatal(err)
	}
	return resp
}

func handshakeRequest(version int16, mechanism string) kmsg.Request {
	return &kmsg.SASLHandshakeRequest{Version: version, Mechanism: mechanism}
}

func authenticateRequest(message string) kmsg.Request {
	return &kmsg.SASLAuthenticateRequest{Version: 2, SASLAuthBytes: []byte(message)}
}

func (c *client) logIn(name string) *kmsg.SASLAuthenticateResponse {
	c.t.Helper()
	c.request(handshakeRequest(1, "A"))
	return c.request(authenticateRequest(name)).(*kmsg.SASLAuthenticateResponse)
}

func (c *client) expectUser(name string) {
	c.t.Helper()
	c.send(7, "")
	c.expect(7, name)
}

func TestNoRequestIsServedBeforeALogin(t *testing.T) {
	s := startSASL(t, nil)
	for key := range int16(kmsg.MaxKey + 1) {
		if req := kmsg.RequestForKey(key); req != nil && key != kmsg.ApiVersions.Int16() &&
			key != kmsg.SASLHandshake.Int16() {
			c := s.dial()
			c.write(encode(req))
			c.expectClosed()
		}
	}
	halfway := s.dial()
	halfway.logIn("more")
	halfway.send(1, "")
	halfway.expectClosed()
	if n := s.served.Load(); n != 0 {
		t.Errorf("the handler got %d requests", n)
	}
}

func TestFailedLoginClosesTheConnection(t *testing.T) {
	s := startSASL(t, nil)
	c := s.dial()
	if code := c.logIn("wrong").ErrorCode; code != kerr.SaslAuthenticationFailed.Code {
		t.Errorf("wrong password: error code %d", code)
	}
	c.expectClosed()

	c = s.dial()
	resp := c.request(handshakeRequest(1, "GSSAPI")).(*kmsg.SASLHandshakeResponse)
	if resp.ErrorCode != kerr.UnsupportedSaslMechanism.Code ||
		!slices.Equal(resp.SupportedMechanisms, []string{"A", "B"}) {
		t.Errorf("unknown mechanism: %+v", resp)
	}
	c.expectClosed()

	c = s.dial()
	c.request(handshakeRequest(1, "A"))
	c.write(encode(authenticateRequest("outage")))
	c.expectClosed() // without an error code, which clients would treat as fatal
	if n := s.failures.Load(); n != 3 {
		t.Errorf("%d failures were reported, want 3", n)
	}
}

func TestFailedLoginIsDelayedWithoutHoldingUpOthers(t *testing.T) {
	s := startSASL(t, func(set *Settings) { set.FailedLoginDelay = time.Hour })
	delayed, other := s.dial(), s.dial()
	delayed.request(handshakeRequest(1, "A"))
	delayed.write(encode(authenticateRequest("wrong")))
	s.await("the failure", func() bool { return s.failures.Load() == 1 })
	other.logIn("alice")
	other.expectUser("alice")
	_ = delayed.nc.SetReadDeadline(time.Now().Add(10 * time.Millisecond))
	if _, err := delayed.nc.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("read during the delay: %v", err)
	}
}

func TestLoginIsLimitedInBytes(t *testing.T) {
	s := startSASL(t, nil)
	c := s.dial()
	c.write(binary.BigEndian.AppendUint32(nil, 512<<10+1))
	c.expectClosed()

	c = s.dial()
	large := encode(&kmsg.ApiVersionsRequest{Version: 3, ClientSoftwareName: strings.Repeat("x", 300<<10)})
	c.write(large)
	c.expect(1, security.AnonymousName)
	c.write(large[:prefixLen])
	c.expectClosed()

	c = s.dial()
	c.logIn("alice")
	c.send(2, strings.Repeat("x", 2<<20))
	c.expect(2, "alice")
}

func TestApiVersionsRequestsAreLimitedUntilTheLogin(t *testing.T) {
	s, req := startSASL(t, nil), encode(&kmsg.ApiVersionsRequest{})
	anonymous, user := s.dial(), s.dial()
	for _, c := range []*client{anonymous, user} {
		for range 8 {
			c.write(req)
			c.expect(1, security.AnonymousName)
		}
	}
	anonymous.write(req)
	anonymous.expectClosed()
	user.logIn("alice")
	user.write(req)
	user.expect(1, "alice")
}

func TestLoginIsLimitedInTime(t *testing.T) {
	s := startSASL(t, func(set *Settings) { set.LoginTimeout = time.Millisecond })
	s.dial().expectClosed()
	if n := s.failures.Load(); n != 1 {
		t.Errorf("%d failures were reported, want 1", n)
	}
}

func TestHandshakeVersion0ExchangesRawTokens(t *testing.T) {
	c := startSASL(t, nil).dial()
	c.request(handshakeRequest(0, "A"))
	c.write([]byte("\x00\x00\x00\x04more\x00\x00\x00\x03bob"))
	const want = "\x00\x00\x00\x09challenge\x00\x00\x00\x04done"
	got := make([]byte, len(want))
	if _, err := io.ReadFull(c.nc, got); err != nil || string(got) != want {
		t.Fatalf("got %q, %v", got, err)
	}
	c.expectUser("bob")
}

func TestSessionLifetime(t *testing.T) {
	for _, tc := range []struct {
		user   string
		limit  time.Duration
		wantMs int64
	}{{"alice", 0, 0}, {"alice", time.Minute, 60_000}, {"token", 0, 30_000}, {"token", time.Minute, 30_000},
		{"token", time.Second, 1000}} {
		s := startSASL(t, func(set *Settings) { set.MaxSession = tc.limit })
		if got := s.dial().logIn(tc.user).SessionLifetimeMillis; got != tc.wantMs {
			t.Errorf("%+v: got %d", tc, got)
		}
	}
}

func TestReauthentication(t *testing.T) {
	s := startSASL(t, func(set *Settings) { set.MaxSession = time.Minute })
	renewed, expired, otherUser, otherMechanism := s.dial(), s.dial(), s.dial(), s.dial()
	for _, c := range []*client{renewed, expired, otherUser, otherMechanism} {
		c.logIn("alice")
	}
	s.await("the writes to end", func() bool {
		s.srv.mu.Lock()
		conns := s.srv.connsLocked()
		s.srv.mu.Unlock()
		return !slices.ContainsFunc(conns, func(c *conn) bool { return !c.isIdle() })
	})
	s.clock.advance(61 * time.Second)
	renewed.logIn("alice")
	renewed.expectUser("alice")
	expired.send(1, "")
	expired.expectClosed()
	if code := otherUser.logIn("admin").ErrorCode; code != kerr.SaslAuthenticationFailed.Code {
		t.Errorf("changing the user: error code %d", code)
	}
	otherUser.expectClosed()
	otherMechanism.request(handshakeRequest(1, "B"))
	otherMechanism.expectClosed()
}

func TestDeletedUserLosesItsConnections(t *testing.T) {
	s := startSASL(t, nil)
	busy, idle := s.dial(), s.dial()
	busy.logIn("alice")
	idle.logIn("alice")
	s.deleted.Store(true)
	busy.send(1, "")
	busy.expectClosed()
	s.srv.sweep(s.clock.now())
	idle.expectClosed()
}

// Whatever a client sends, no request other than ApiVersions is served unless a mechanism has returned an identity.
func FuzzLogin(f *testing.F) {
	f.Add(slices.Concat(encode(handshakeRequest(1, "A")), encode(authenticateRequest("more")),
		encode(authenticateRequest("x")), frame(1, "")))
	f.Add(slices.Concat(encode(handshakeRequest(0, "A")), []byte("\x00\x00\x00\x04more\x00\x00\x00\x00"), frame(1, "")))
	f.Fuzz(func(t *testing.T, input []byte) {
		set, logs := NewSettings(config.Defaults()), &logBuffer{}
		set.FailedLoginDelay = 0
		srv := New(Options{Settings: set, Now: time.Now, Log: slog.New(slog.NewTextHandler(logs, nil)),
			Handler: handlerFunc(func(_ context.Context, req *Request, reply func(Response, error)) {
				if req.Key != kmsg.ApiVersions.Int16() {
					t.Errorf("served key %d", req.Key)
				}
				reply(text(""), nil)
			})})
		l := &Listener{Mechanisms: []security.Mechanism{{Name: "A", Start: func() security.Exchange {
			return rejecting{}
		}}}, OnLogin: func(security.Attempt) {}}
		ours, theirs := net.Pipe()
		go io.Copy(io.Discard, theirs)
		c := newConn(srv, l, ours, netip.Addr{})
		c.in.Reset(bytes.NewReader(input))
		c.serve()
		if srv.pending.used != 0 || srv.logins.Used() != 0 || strings.Contains(logs.String(), "stack=") {
			t.Errorf("%d bytes are pending and %d leased; log: %s", srv.pending.used, srv.logins.Used(), logs)
		}
	})
}

type rejecting struct{}

func (rejecting) Step(_ context.Context, message []byte) ([]byte, *security.Identity, error) {
	if string(message) == "more" {
		return nil, nil, nil
	}
	return nil, nil, &security.LoginError{}
}
