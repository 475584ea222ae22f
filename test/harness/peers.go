package harness

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/peers"
	"github.com/korvet-io/korvet/internal/peers/link"
	"github.com/korvet-io/korvet/internal/redis/redisproc"
	"github.com/korvet-io/korvet/internal/redis/redistest"
)

// Peers is a replicated cluster on loopback ports or on a Network, with default settings. It ends with the test.
type Peers struct {
	Machines   []*Machine // by id
	Addresses  []string
	SecretFile string
	// Settings are the flags that name the cluster, for commands and further brokers.
	Settings []string
	// Binary is the korvet that new machines run instead of the one under test.
	Binary string

	t       testing.TB
	network *Network // nil on loopback
}

// Machine is a broker with its child Redis and its disk.
type Machine struct {
	*Broker
	ID      int
	DataDir string
}

// StartPeers starts a cluster and returns when every machine is ready. args go to each `korvet server`.
func StartPeers(t testing.TB, size int, args ...string) *Peers {
	t.Helper()
	p := NewPeers(t, size)
	p.Start(args...)
	return p
}

// Start fills Machines with new ones, and returns when all are ready. args go to each `korvet server`.
func (p *Peers) Start(args ...string) {
	p.t.Helper()
	for id := range p.Machines {
		p.Machines[id] = p.NewMachine(id, p.t.TempDir(), args...)
		p.Machines[id].Launch()
	}
	p.AwaitHealthy()
}

// NewPeers chooses the addresses and the secret of a cluster. The caller fills Machines.
func NewPeers(t testing.TB, size int) *Peers {
	t.Helper()
	return NewPeersOn(t, nil, size)
}

// NewPeersOn is NewPeers for the machines of a network.
func NewPeersOn(t testing.TB, network *Network, size int) *Peers {
	t.Helper()
	p := &Peers{t: t, network: network, Machines: make([]*Machine, size), SecretFile: filepath.Join(t.TempDir(), "secret")}
	if err := os.WriteFile(p.SecretFile, []byte(rand.Text()+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for id := range size {
		host := "127.0.0.1"
		if network != nil {
			host = network.Host(id)
		}
		p.Addresses = append(p.Addresses, net.JoinHostPort(host, strconv.Itoa(redistest.FreePort(t))))
	}
	p.Settings = []string{"--korvet.peers=" + strings.Join(p.Addresses, ","), "--korvet.peer-secret-file=" + p.SecretFile}
	return p
}

// NewMachine returns a machine that has not been started. args override the cluster's settings.
func (p *Peers) NewMachine(id int, dataDir string, args ...string) *Machine {
	p.t.Helper()
	m := &Machine{ID: id, DataDir: dataDir}
	p.t.Cleanup(m.KillRedis) // it outlives a broker that was killed
	own := []string{"--korvet.broker.id=" + strconv.Itoa(id)}
	o := Options{Binary: p.Binary, DataDir: dataDir, Args: slices.Concat(own, p.Settings, args)}
	if server := os.Getenv("KORVET_TEST_REDIS_SERVER"); server != "" {
		o.Env = []string{"PATH=" + filepath.Dir(server)}
	}
	if p.network != nil {
		o.Host = p.network.Host(id)
		o.Launcher = p.network.Launcher(id)
		o.Env = append(o.Env, "NO_PROXY=*")
	}
	if p.network != nil && p.network.names != nil {
		o.Args = append(o.Args, "--korvet.peers="+p.namedAddresses(), "--korvet.broker.advertised-host="+o.Host)
	}
	m.Broker = Prepare(p.t, o)
	return m
}

// namedAddresses lists the peers by the names that only they can resolve.
func (p *Peers) namedAddresses() string {
	var list []string
	for id, address := range p.Addresses {
		list = append(list, strings.Replace(address, p.network.Host(id), machineName(id), 1))
	}
	return strings.Join(list, ",")
}

// Seeds returns the Kafka addresses of all machines.
func (p *Peers) Seeds() (seeds []string) {
	for _, m := range p.Machines {
		seeds = append(seeds, m.Addr)
	}
	return seeds
}

// Cluster returns what a command needs to reach the machines.
func (p *Peers) Cluster() peers.Cluster {
	p.t.Helper()
	secret, err := link.LoadSecret(p.SecretFile)
	if err != nil {
		p.t.Fatal(err)
	}
	return peers.Cluster{Addresses: p.Addresses, Names: link.NewNames(), Secret: secret, Namespace: "korvet"}
}

// Await returns the first status of the cluster for which a condition holds.
func (p *Peers) Await(what string, holds func(peers.Status) bool) peers.Status {
	p.t.Helper()
	cluster := p.Cluster()
	for deadline := time.Now().Add(statusTimeout); ; time.Sleep(10 * pollInterval) {
		status, err := cluster.Status(context.Background())
		if err == nil && holds(status) {
			return status
		}
		if time.Now().After(deadline) {
			p.t.Fatalf("waited %v for %s: %+v, %v", statusTimeout, what, status, err)
		}
	}
}

// AwaitHealthy returns once every machine is ready and in sync.
func (p *Peers) AwaitHealthy() peers.Status {
	p.t.Helper()
	for _, m := range p.Machines {
		m.AwaitReady()
	}
	return p.Await("all members to be in sync", func(s peers.Status) bool { return s.Tolerates == len(p.Machines)/2 })
}

// Primary returns the machine whose Redis is the primary, and waits for one if necessary.
func (p *Peers) Primary() *Machine {
	p.t.Helper()
	return p.Machines[p.Await("a primary", func(s peers.Status) bool { return s.Problem == "" }).Primary]
}

// signalRedis signals the machine's Redis, if it runs.
func (m *Machine) signalRedis(s syscall.Signal) {
	if _, running := redisproc.RunningAddr(m.DataDir); !running {
		return
	}
	var state struct{ PID int }
	content, _ := os.ReadFile(filepath.Join(m.DataDir, "redis.json")) // RunningAddr has read it
	if json.Unmarshal(content, &state) == nil && state.PID > 0 {
		_ = syscall.Kill(-state.PID, s) // its process group has its forks too; it may just have exited
	}
}

// KillRedis kills the machine's Redis. A running broker starts it again.
func (m *Machine) KillRedis() { redisproc.Kill(m.DataDir) }

// Crash kills the broker and its Redis, and returns when both have exited.
func (m *Machine) Crash() {
	m.t.Helper()
	m.Kill9()
	for deadline := time.Now().Add(stopTimeout); redisproc.Kill(m.DataDir); time.Sleep(pollInterval) {
		if time.Now().After(deadline) {
			m.t.Fatalf("the Redis of machine %d has not exited", m.ID)
		}
	}
}

// Freeze stops the broker and its Redis with SIGSTOP.
func (m *Machine) Freeze() {
	m.Pause()
	m.signalRedis(syscall.SIGSTOP)
}

// Thaw ends a Freeze.
func (m *Machine) Thaw() {
	m.signalRedis(syscall.SIGCONT)
	m.Resume()
}

// LoseDisk empties the data directory of a machine that is down.
func (m *Machine) LoseDisk() {
	m.t.Helper()
	if err := os.RemoveAll(m.DataDir); err != nil {
		m.t.Fatal(err)
	}
}

// LoseLastWrites cuts up to a number of bytes off the append-only file of a machine that is down, as a power failure
// does.
func (m *Machine) LoseLastWrites(bytes int64) {
	m.t.Helper()
	files, _ := filepath.Glob(filepath.Join(m.DataDir, "appendonlydir", "*.incr.aof")) // the pattern is valid
	for _, path := range files {
		info, err := os.Stat(path)
		if err == nil {
			err = os.Truncate(path, max(info.Size()-bytes, 0))
		}
		if err != nil {
			m.t.Fatal(err)
		}
	}
}

func (m *Machine) String() string { return fmt.Sprint("machine ", m.ID) }
