package redisconn

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/redis/resp"
)

func options(t *testing.T, uri string) Options {
	t.Helper()
	o, err := ParseURI(uri)
	if err != nil {
		t.Fatal(err)
	}
	o.DialTimeout = 30 * time.Second
	return o
}

func open(t *testing.T, uri string) *Endpoint {
	e := Open(options(t, uri), slog.New(slog.DiscardHandler))
	t.Cleanup(e.Close)
	return e
}

func dial(t *testing.T, e *Endpoint) *Conn {
	t.Helper()
	c, err := e.Dial(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func ping(c *Conn) error {
	if _, err := c.Write(resp.AppendCommand(nil, "PING")); err != nil {
		return err
	}
	_, err := resp.NewReader(c).Value()
	return err
}

func TestBothClientsFollowAFailover(t *testing.T) {
	t.Parallel()
	demote := func(s *redistest.Server) {
		host, port, _ := net.SplitHostPort(s.Addr())
		s.Do("REPLICAOF", host, port)
	}
	all := []string{"run_id", "master_replid"}
	for name, c := range map[string]struct {
		fail   func(*redistest.Server)
		hidden []string
	}{
		"demoted":         {demote, nil},
		"frozen":          {(*redistest.Server).Pause, nil},
		"still a primary": {func(*redistest.Server) {}, all[1:]},
		"demoted, no ids": {demote, all},
		"frozen, no ids":  {(*redistest.Server).Pause, all},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			old, next := redistest.Start(t), redistest.Start(t)
			next.Do("SET", "server", "next")
			address := redistest.StartProxy(t, old, c.hidden...)
			e := open(t, address.URI())
			idle := dial(t, e)
			client, err := NewClient(options(t, address.URI()), time.Hour)
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			c.fail(old)
			address.Point(next)

			redistest.Eventually(t, "a new identity", func() bool { return e.Identity() != idle.Identity })
			if err := ping(idle); !errors.Is(err, net.ErrClosed) {
				t.Errorf("the connection to the old primary: %v", err)
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			redistest.Eventually(t, "rueidis to reach the new primary", func() bool {
				server, _ := client.Do(ctx, client.B().Get().Key("server").Build()).ToString()
				return server == "next"
			})
		})
	}
}

func TestASlowServerKeepsItsConnections(t *testing.T) {
	t.Parallel()
	s := redistest.Start(t)
	e := open(t, redistest.StartProxy(t, s, "master_replid").URI())
	c := dial(t, e)
	s.Pause()
	if e.healthy(t.Context()) {
		t.Error("a frozen server counts as healthy")
	}
	s.Resume()
	if again := dial(t, e); again.Identity != c.Identity || ping(c) != nil {
		t.Errorf("identity %v after %v, ping: %v", again.Identity, c.Identity, ping(c))
	}
}

func TestHiddenIdentityLastsOnlyWhileTheServerStaysConnected(t *testing.T) {
	s := redistest.Start(t)
	for _, hidden := range [][]string{{"run_id"}, {"master_replid"}, {"run_id", "master_replid"}} {
		e := open(t, redistest.StartProxy(t, s, hidden...).URI())
		a, b := dial(t, e).Identity, dial(t, e).Identity
		s.Do("CLIENT", "KILL", "TYPE", "normal")
		if after := dial(t, e).Identity; !a.Hidden() || a != b || after == a {
			t.Errorf("without %v: %v and %v, then %v", hidden, a, b, after)
		}
	}
}

func TestAStaleAddressDoesNotLeadAwayFromThePrimary(t *testing.T) {
	t.Parallel()
	primary := redistest.Start(t)
	replica := primary.Replica()
	address := redistest.StartProxy(t, primary)
	e := open(t, address.URI())
	c := dial(t, e)
	address.Point(replica)
	if _, err := e.Dial(t.Context()); !errors.Is(err, errReplica) || ping(c) != nil {
		t.Errorf("dial: %v, ping: %v", err, ping(c))
	}
}

func TestInfoGivesIdentityAndRole(t *testing.T) {
	replies := resp.AppendBulk(resp.AppendBulk(nil, "# Server\r\nrun_id:x\r\n"),
		"role:slave\r\nmaster_replid:y\r\nmaster_replid2:z\r\n")
	if s, err := readInfo(resp.NewReader(strings.NewReader(string(replies)))); err != nil ||
		s != (serverInfo{runID: "x", replID: "y", replica: true}) {
		t.Errorf("%+v, %v", s, err)
	}
}

func TestClientWorksWithoutHelloAndClient(t *testing.T) {
	s := redistest.Start(t, "--rename-command", "HELLO", "", "--rename-command", "CLIENT", "")
	client, err := NewClient(options(t, s.URI()), time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if pong, err := client.Do(t.Context(), client.B().Ping().Build()).ToString(); pong != "PONG" {
		t.Errorf("%q, %v", pong, err)
	}
}

func TestWrongSettingsArePermanentErrors(t *testing.T) {
	s := redistest.Start(t, "--databases", "1")
	for _, uri := range []string{s.URI() + "/3", fmt.Sprintf("redis://nobody:secret@%s", s.Addr())} {
		if _, err := NewClient(options(t, uri), time.Minute); !Permanent(err) ||
			strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: %v", uri, err)
		}
	}
	for _, err := range []error{resp.Error("ERR max number of clients reached"), resp.Error("LOADING"), errNoReply} {
		if Permanent(err) {
			t.Errorf("%v counts as permanent", err)
		}
	}
}
