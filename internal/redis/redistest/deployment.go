package redistest

import (
	"cmp"
	"net"
	"slices"
	"strings"
	"testing"
	"time"
)

// Deployment is a set of servers that fail over. To inject a fault, Kill or Pause one of its servers; after Restart or
// Resume it rejoins by itself. Its methods are for the test's own goroutine.
type Deployment interface {
	// Settings returns the --korvet.redis.* flags that lead to it.
	Settings() []string
	// Servers lists all servers that hold data, whatever their role and state.
	Servers() []*Server
	// Primary returns the running primary that holds a key, and waits for a failover if there is none.
	Primary(key string) *Server
	// Failover promotes a replica of a key's primary as an operator would, and returns when that is done.
	Failover(key string)
	// AwaitHealthy returns when every running server is a primary or an online replica, and another failover could
	// begin.
	AwaitHealthy()
}

// Spec describes a Deployment.
type Spec struct {
	Shards   int      // of a Cluster
	Replicas int      // of each primary
	Args     []string // further settings of the servers that hold data
	// Proxy, if set, returns a loopback address that forwards to a server. Clients, replicas and Sentinels are given
	// that one.
	Proxy func(address string) string
	// FailureTimeout is the silence after which a server counts as failed. The default is two seconds.
	FailureTimeout time.Duration
}

func (s Spec) failureTimeoutMs() int64 { return cmp.Or(s.FailureTimeout, 2*time.Second).Milliseconds() }

// members are the servers of a Deployment.
type members struct {
	t       testing.TB
	spec    Spec
	servers []*Server
}

// start adds a server. It has an AOF, because a primary that restarts empty would erase its replicas.
func (m *members) start(config func(s *Server) string) *Server {
	m.t.Helper()
	args := []string{
		"--appendonly", "yes", "--appendfsync", "no", "--repl-diskless-sync-delay", "0", "--repl-ping-replica-period",
		"1",
	}
	s := startWithConfig(m.t, append(args, m.spec.Args...), func(s *Server) string {
		if m.spec.Proxy != nil {
			s.announced = m.spec.Proxy(s.Addr())
		}
		return config(s)
	})
	m.servers = append(m.servers, s)
	return s
}

// Servers implements Deployment.
func (m *members) Servers() []*Server { return m.servers }

func running(servers []*Server) []*Server {
	return slices.DeleteFunc(slices.Clone(servers), func(s *Server) bool { return s.cmd == nil || s.paused })
}

// replicasOf lists the running replicas that a primary streams to.
func (m *members) replicasOf(primary *Server) []*Server {
	info := primary.Text("INFO", "replication")
	return slices.DeleteFunc(running(m.servers), func(s *Server) bool {
		return !strings.Contains(info, "port="+s.announcedPort()+",state=online") ||
			s.Info("master_link_status") != "up"
	})
}

// await is Eventually for conditions that cost several commands.
func (m *members) await(what string, condition func() bool) {
	m.t.Helper()
	const limit = 3 * waitTimeout // a Sentinel that got no CPU for two seconds does nothing for thirty
	for deadline := time.Now().Add(limit); !condition(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(deadline) {
			m.t.Fatalf("waited %v for %s", limit, what)
		}
	}
}

// Announced is the address that a Deployment gives out for the server.
func (s *Server) Announced() string {
	if s.announced != "" {
		return s.announced
	}
	return s.Addr()
}

func (s *Server) announcedPort() string {
	_, port, _ := net.SplitHostPort(s.Announced())
	return port
}
