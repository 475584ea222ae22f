package redisconn

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/redis/resp"
	"github.com/korvet-io/korvet/internal/util/netio"
)

const keepAlive = 15 * time.Second

// Identity distinguishes a Redis server and its replication history from all others. State that a client caches about
// the data is valid for one identity only.
type Identity struct{ RunID, ReplID string }

// Hidden reports that the provider hides run_id or master_replid. RunID is then a random value, which the Endpoint
// replaces whenever it cannot rule out a restart or failover.
func (id Identity) Hidden() bool { return id.ReplID == "" }

const clusterRunID = "cluster"

// Combined reports that the identity stands for all primaries of a Cluster.
func (id Identity) Combined() bool { return id.RunID == clusterRunID }

// serverInfo holds the INFO fields that identify the server behind a connection.
type serverInfo struct {
	runID, replID string
	replica       bool
	mode          string
	hasReplicas   bool
}

func (s serverInfo) hidden() bool { return s.runID == "" || s.replID == "" }

// sameAs reports whether both describe one server, in the same role.
func (s serverInfo) sameAs(other serverInfo) bool {
	return s.runID == other.runID && s.replID == other.replID && s.replica == other.replica
}

// InfoField returns a field of an INFO reply, or "" if it is absent.
func InfoField(info, name string) string {
	_, rest, _ := strings.Cut("\n"+info, "\n"+name+":")
	value, _, _ := strings.Cut(rest, "\n")
	return strings.TrimSpace(value)
}

// Conn is an authenticated connection with its database selected. Its Endpoint closes it after a failover.
type Conn struct {
	net.Conn
	Identity Identity

	endpoint   *Endpoint
	socket     net.Conn // below TLS
	server     serverInfo
	generation int // of the endpoint when dialing began
}

// Close closes the socket. It sends no TLS alert, which could block on a frozen server.
func (c *Conn) Close() error {
	c.endpoint.forget(c)
	return c.socket.Close()
}

// open connects to the endpoint's address, and checks that the server is of the right kind and has the right data.
func (e *Endpoint) open(ctx context.Context) (*Conn, error) {
	if err := e.opts.Guard.halted(); err != nil {
		return nil, err
	}
	e.mu.Lock()
	generation := e.generation
	e.mu.Unlock()
	c, err := connect(ctx, &e.opts)
	if err == nil {
		e.silent.Store(false)
		c.endpoint, c.generation = e, generation
		if err = c.server.expect(modeStandalone, e.opts.Address); err == nil && c.server.replica &&
			e.opts.discovered() {
			err = errReplica
		}
		if err == nil {
			err = e.check(ctx, c)
		}
		if err == nil {
			err = e.prepare(ctx, c.server)
		}
		if err != nil {
			_ = c.Close()
		}
	}
	cancelled := err != nil && errors.Is(ctx.Err(), context.Canceled)
	if !cancelled {
		e.failing.Store(err != nil)
	}
	return c, err
}

// connectAs is connect with the given credentials.
func connectAs(ctx context.Context, o *Options, login Credentials) (*Conn, error) {
	raw, err := dialServer(ctx, o)
	if err != nil {
		return nil, fmt.Errorf("connect to redis: %w", err)
	}
	c := &Conn{Conn: netio.Wrap(raw), socket: raw}
	if o.TLS != nil {
		config := o.TLS.Clone()
		host, _, _ := net.SplitHostPort(o.Address)
		config.ServerName = cmp.Or(config.ServerName, host)
		c.Conn = netio.NewTLS(c.Conn, tls.Client, config)
	}
	stop := context.AfterFunc(ctx, func() { _ = raw.Close() })
	c.server, err = handshake(c, o, login)
	if !stop() {
		err = errNoReply
	}
	if err != nil {
		_ = raw.Close()
		return nil, fmt.Errorf("handshake with redis at %s: %w", o.Address, err)
	}
	return c, nil
}

func dialServer(ctx context.Context, o *Options) (net.Conn, error) {
	if o.Dial != nil {
		return o.Dial(ctx)
	}
	if o.DialChild != nil {
		return o.DialChild(ctx)
	}
	d := net.Dialer{KeepAlive: keepAlive}
	return d.DialContext(ctx, o.Network, o.Address)
}

var errNoReply = errors.New("no reply in time")

func handshake(c net.Conn, o *Options, login Credentials) (serverInfo, error) {
	var commands [][]string
	switch {
	case login.Username != "":
		commands = append(commands, []string{"AUTH", login.Username, login.Password})
	case login.Password != "":
		commands = append(commands, []string{"AUTH", login.Password})
	}
	if o.DB != 0 {
		commands = append(commands, []string{"SELECT", strconv.Itoa(o.DB)})
	}
	var request []byte
	for _, command := range commands {
		request = resp.AppendCommand(request, command...)
	}
	if _, err := c.Write(appendInfoRequest(request)); err != nil {
		return serverInfo{}, fmt.Errorf("send greeting: %w", err)
	}
	r := resp.NewReaderSize(c, infoBuffer)
	for _, command := range commands {
		v, err := r.Value()
		if err == nil && !strings.Contains(v.Str, "without any password configured") {
			v.Str, _, _ = strings.Cut(v.Str, ", with args beginning with") // an unknown AUTH would echo the password
			err = v.Err()
		}
		if err != nil {
			return serverInfo{}, fmt.Errorf("%s: %w", strings.ToLower(command[0]), err)
		}
	}
	return readInfo(r)
}

const infoBuffer = 4 << 10

// appendInfoRequest asks for two sections separately, as Redis 6.2 requires.
func appendInfoRequest(dst []byte) []byte {
	return resp.AppendCommand(resp.AppendCommand(dst, "INFO", "server"), "INFO", "replication")
}

// readInfo reads the replies to appendInfoRequest. A server without INFO counts as hidden, so that checks can report
// it.
func readInfo(r *resp.Reader) (serverInfo, error) {
	var info string
	for range 2 {
		v, err := r.Value()
		if err == nil && !Unsupported(v.Err()) {
			err = v.Err()
		}
		if err != nil {
			return serverInfo{}, fmt.Errorf("info: %w", err)
		}
		info += v.Str + "\n"
	}
	mode := cmp.Or(InfoField(info, "redis_mode"), InfoField(info, "server_mode"))
	return serverInfo{
		runID: InfoField(info, "run_id"), replID: InfoField(info, "master_replid"),
		replica: InfoField(info, "role") == "slave", mode: mode, hasReplicas: len(ListReplicas(info)) > 0,
	}, nil
}

// InfoNumber returns a field of INFO, or 0 if it is missing.
func InfoNumber(info, name string) int64 {
	n, _ := strconv.ParseInt(InfoField(info, name), 10, 64)
	return n
}
