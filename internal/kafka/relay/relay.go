// Package relay gives code inside a broker a Kafka client that acts as an already authenticated caller. Its requests
// reach this broker's handlers directly and other brokers' through Redis, so it needs no listener and no credentials.
package relay

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"github.com/redis/rueidis"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/kafka/server"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/redis/mailbox"
	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/util/wait"
)

const (
	callTimeout = 15 * time.Second
	// liveCheck is how often a waiting call checks that its broker is still in the cluster.
	liveCheck = 250 * time.Millisecond
)

var errLeft = errors.New("it has left the cluster")

// Relay is one broker's endpoint. It is safe for concurrent use.
type Relay struct {
	self  int32
	local *server.Server
	peers *mailbox.Mailbox[request, response]
	nodes func() []metadata.Node
}

type request struct {
	User    []byte     `json:"user"` // JSON would alter a string that is not UTF-8
	Groups  []string   `json:"groups,omitempty"`
	Address netip.Addr `json:"address"`
	Route   string     `json:"route,omitempty"`
	Frame   []byte     `json:"frame"`
	// IsRefresher can be trusted like User, because only brokers may write to the mailboxes.
	IsRefresher bool `json:"refresher,omitempty"`
	// Paced means that the sender applies the response's throttle time itself. Otherwise the response is delayed by it.
	Paced bool `json:"paced,omitempty"`
}

func newRequest(c security.Caller, frame []byte) request {
	return request{
		User: []byte(c.Principal.Name()), Groups: slices.Collect(c.Principal.Groups()), Address: c.Address, Route: c.Route,
		IsRefresher: c.IsRefresher, Frame: frame,
	}
}

func (q *request) caller() security.Caller {
	principal := security.User(string(q.User)).InGroups(q.Groups)
	return security.Caller{Principal: principal, Address: q.Address, Route: q.Route, IsRefresher: q.IsRefresher}
}

type response struct {
	Frame []byte `json:"frame"`
	Error string `json:"error,omitempty"`
}

// New returns the relay of broker self. nodes lists the live brokers, and must not block.
func New(
	local *server.Server, redis rueidis.Client, namespace string, self int32, nodes func() []metadata.Node,
	log *slog.Logger,
) *Relay {
	return &Relay{self, local, mailbox.New[request, response](redis, MailboxPrefix(namespace), self, log), nodes}
}

// Serve exchanges requests with other brokers until ctx ends. Without it, clients reach only this broker.
func (r *Relay) Serve(ctx context.Context) { r.peers.Serve(ctx, r.handle) }

func (r *Relay) handle(ctx context.Context, q request) response {
	frame, mutedUntil, err := r.local.Exchange(ctx, metadata.RelayListener, q.caller(), q.Frame)
	if err != nil {
		return response{Error: err.Error()}
	}

	if !q.Paced && !mutedUntil.IsZero() {
		wait.Sleep(ctx, time.Until(mutedUntil))
	}
	return response{Frame: frame}
}

func (r *Relay) exchange(ctx context.Context, broker int32, q request) (_ []byte, err error) {
	var resp response
	if broker == r.self {
		resp = r.handle(ctx, q)
	} else {
		resp, err = r.call(ctx, broker, q)
	}
	if err != nil {
		return nil, err
	}
	if resp.Error != "" {
		return nil, errors.New(resp.Error)
	}
	return resp.Frame, nil
}

// call gives up once the broker is no longer live. A dead broker has no socket that could fail, and the client can
// send many of its requests to another one.
func (r *Relay) call(ctx context.Context, broker int32, q request) (response, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		for tick := time.Tick(liveCheck); ; {
			select {
			case <-ctx.Done():
				return
			case <-tick:
				if !slices.ContainsFunc(r.nodes(), func(n metadata.Node) bool { return n.ID == broker }) {
					cancel(errLeft)
				}
			}
		}
	}()
	resp, err := r.peers.Call(ctx, broker, callTimeout, q)
	if err != nil && context.Cause(ctx) == errLeft {
		err = errLeft
	}
	return resp, err
}

// Client returns a client with the rights and quotas of caller. It must be closed. The broker addresses that it reports
// are placeholders. A Redis failover can repeat a request, so producers must stay idempotent.
func (r *Relay) Client(caller security.Caller, options ...kgo.Opt) (*kgo.Client, error) {
	dial := func(_ context.Context, _, address string) (net.Conn, error) {
		host, _, _ := net.SplitHostPort(address)
		broker, err := strconv.ParseInt(host, 10, 32)
		if err != nil {
			return nil, fmt.Errorf("relay to %q: %w", address, err)
		}
		return newConn(func(ctx context.Context, frame []byte) ([]byte, error) {
			frame, err := r.exchange(ctx, int32(broker), newRequest(caller, frame))
			if err != nil {
				return nil, fmt.Errorf("broker %d is unavailable: %w", broker, err)
			}
			return frame, nil
		}), nil
	}
	return kgo.NewClient(append(options, kgo.SeedBrokers(strconv.Itoa(int(r.self))), kgo.Dialer(dial),
		kgo.DisableClientMetrics())...)
}

// MailboxPrefix begins the keys of the relays' mailboxes.
func MailboxPrefix(namespace string) string { return namespace + ":broker:relay:" }
