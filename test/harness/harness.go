// Package harness runs the korvet binary against a real redis-server for tests that need the whole program: clients,
// faults, conformance.
//
// The environment decides what is tested:
//
//	KORVET_TEST_BOOTSTRAP   host:port of a broker that is already running; nothing is built or started
//	KORVET_TEST_BINARY      a korvet binary to run; without it the one of this checkout is built
//	KORVET_TEST_DUCKDB_DIR  the DuckDB for its brokers; without it one is installed for this machine
//
// and package redistest's variables say which Redis.
package harness

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/util/buffer"
)

// startTimeout bounds the wait for a process to become ready. It is generous because tests share few cores, and is not
// a performance target.
const startTimeout = 3 * time.Minute

// statusTimeout is how long a replicated cluster may take to reach a status, such as having a new primary.
const statusTimeout = time.Minute

// stopTimeout is how long a process may take from SIGTERM to exit before the test fails.
const stopTimeout = 30 * time.Second

// Options configure a broker. The zero value starts one broker on its own Redis, with appendfsync always.
type Options struct {
	// Args are extra arguments of `korvet server`. They come last, so they override the harness's own.
	Args []string
	// Env are further environment variables, "NAME=value".
	Env []string
	// Redis is the server to use. Nil starts one with AOF and appendfsync always.
	Redis *redistest.Server
	// RedisArgs are further settings of the server that is started when Redis is nil, as on redis-server's command
	// line.
	RedisArgs []string
	// DataDir, if set, makes the broker run its child Redis there. Broker.Redis is then nil.
	DataDir string
	// Own starts a broker even if KORVET_TEST_BOOTSTRAP is set, for tests that kill or restart it.
	Own bool
	// Binary is the korvet to run instead of the one under test.
	Binary string
	// HTTPS is the client configuration for a broker whose Args enable korvet.http.tls.
	HTTPS *tls.Config
	// Host is the address of the listeners; default 127.0.0.1. Any but a loopback address allows anonymous clients.
	Host string
	// Launcher is a command that replaces itself with its arguments, such as Network.Launcher.
	Launcher []string
}

// Broker is a running korvet process or, with KORVET_TEST_BOOTSTRAP, an external broker. Its methods are not safe for
// concurrent use.
type Broker struct {
	// Addr is the Kafka listener, host:port. It stays the same over restarts.
	Addr string
	// HTTPAddr serves /livez, /readyz and /metrics. Empty for an external broker.
	HTTPAddr string
	// RedisAddr is the Redis in use, host:port. Empty for an external broker.
	RedisAddr string
	// Redis is that server, to be killed, paused and restarted. Nil for an external broker.
	Redis *redistest.Server

	t     testing.TB
	proc  *process
	https *tls.Config
}

// Start returns a ready broker that is stopped when the test ends. It fails the test if the broker does not start.
func Start(t testing.TB, o Options) *Broker {
	t.Helper()
	if addr := os.Getenv("KORVET_TEST_BOOTSTRAP"); addr != "" && !o.Own {
		return &Broker{Addr: addr, t: t}
	}
	b := Prepare(t, o)
	b.proc.start(t, b.ready)
	return b
}

// Prepare returns a broker that has not been started: see Launch.
func Prepare(t testing.TB, o Options) *Broker {
	t.Helper()
	binary := o.Binary
	if binary == "" {
		binary = Binary(t)
	}
	kafkaPort, httpPort := redistest.FreePort(t), redistest.FreePort(t)
	host := cmp.Or(o.Host, "127.0.0.1")
	b := &Broker{
		Addr:     net.JoinHostPort(host, strconv.Itoa(kafkaPort)),
		HTTPAddr: net.JoinHostPort(host, strconv.Itoa(httpPort)),
		t:        t,
		https:    o.HTTPS,
	}
	command := slices.Concat(o.Launcher, []string{
		binary, "server",
		"--korvet.broker.host=" + host,
		"--korvet.broker.port=" + strconv.Itoa(kafkaPort),
		"--korvet.http.host=" + host,
		"--korvet.http.port=" + strconv.Itoa(httpPort),
	}, anonymousAccess(host), b.prepareRedis(o), o.Args)
	env := o.Env
	if _, measuring := t.(*testing.B); !measuring {
		env = append([]string{buffer.PoisonVariable + "=1"}, env...)
	}
	b.proc = newProcess(t, "korvet", command[0], command[1:], env)
	return b
}

// anonymousAccess returns the arguments that let a broker without logins listen on host.
func anonymousAccess(host string) []string {
	if config.IsLoopback(host) {
		return nil
	}
	return []string{"--" + config.AllowAnonymousSetting}
}

// prepareRedis starts the broker's Redis unless it has one, and returns the arguments that select it.
func (b *Broker) prepareRedis(o Options) []string {
	if o.DataDir != "" {
		port := redistest.FreePort(b.t)
		b.RedisAddr = loopback(port)
		return []string{
			"--korvet.redis.child=true", "--korvet.redis.data-dir=" + o.DataDir, "--korvet.redis.port=" + strconv.Itoa(port),
		}
	}
	if b.Redis = o.Redis; b.Redis == nil {
		b.Redis = redistest.Start(b.t,
			append([]string{"--appendonly", "yes", "--appendfsync", "always"}, o.RedisArgs...)...)
	}
	b.RedisAddr = b.Redis.Addr()
	return []string{"--korvet.redis.uri=" + b.Redis.URI()}
}

// External reports whether the broker was started outside the test, so that it cannot be killed or restarted.
func (b *Broker) External() bool { return b.proc == nil }

// Kill9 sends SIGKILL and waits for the broker to exit.
func (b *Broker) Kill9() { b.own("kill").kill(b.t) }

// Stop sends SIGTERM and waits for the broker to exit. It fails the test if the broker does not exit.
func (b *Broker) Stop() { b.own("stop").stop(b.t) }

// Restart starts the broker again on the same addresses, stopping it first if it runs, and returns when it is ready.
func (b *Broker) Restart() {
	p := b.own("restart")
	p.stop(b.t)
	p.start(b.t, b.ready)
}

// Pid is the process id of the running broker, or 0.
func (b *Broker) Pid() int { return b.own("find").pid() }

// Logs returns the broker's standard output and standard error, across all restarts.
func (b *Broker) Logs() string { return b.own("read the log of").logs() }

func (b *Broker) own(verb string) *process {
	b.t.Helper()
	if b.External() {
		b.t.Fatalf("cannot %s an external broker (KORVET_TEST_BOOTSTRAP)", verb)
	}
	return b.proc
}

// ready returns nil if /readyz reports that the broker serves requests.
func (b *Broker) ready() error {
	client := b.HTTPClient()
	client.Timeout = time.Second
	resp, err := client.Get(b.URL("/readyz"))
	if err != nil {
		return fmt.Errorf("check readiness: %w", err)
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("check readiness: status %s", resp.Status)
	}
	return nil
}

func loopback(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }
