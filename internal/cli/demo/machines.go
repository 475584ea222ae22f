package demo

import (
	"crypto/rand"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/korvet-io/korvet/internal/peers"
	"github.com/korvet-io/korvet/internal/peers/link"
	"github.com/korvet-io/korvet/internal/redis/redisproc"
)

const (
	// stopLimit is how long a machine may take to stop before it is killed.
	stopLimit = 45 * time.Second
	// killLimit is how long a killed Redis may take to exit.
	killLimit = 10 * time.Second
)

// MachineOptions describe the machines of a replicated cluster on loopback.
type MachineOptions struct {
	Count int
	Dir   string // in which they get a new directory
	// KafkaPort and HTTPPort are those of the first machine, and the others follow. 0 picks free ones.
	KafkaPort, HTTPPort int
	// Command returns a broker with the settings, which stops when its input ends. Its log goes to a file, unless it has
	// a Stderr.
	Command func(settings []string) *exec.Cmd
}

// Machines are the processes of a replicated cluster. They are not safe for concurrent use.
type Machines struct {
	Dir string // with their data and logs

	kafka, http []string // addresses, by id
	cluster     peers.Cluster
	command     func(settings []string) *exec.Cmd
	processes   []*process // by id; nil while a machine is down
}

// process is one run of a machine's broker.
type process struct {
	cmd    *exec.Cmd
	input  io.Closer
	exited chan struct{}
	killed atomic.Bool // by the demo
}

// NewMachines chooses the ports, and makes the directory and the secret. It starts nothing.
func NewMachines(o MachineOptions) (*Machines, error) {
	m := &Machines{command: o.Command, processes: make([]*process, o.Count)}
	var err error
	m.kafka, m.http, m.cluster.Addresses, err = chooseAddresses(o)
	if err != nil {
		return nil, err
	}
	m.Dir, err = newDirectory(o.Dir)
	if err != nil {
		return nil, fmt.Errorf("create data directory: %w", err)
	}
	if err := os.WriteFile(m.secretFile(), []byte(rand.Text()+"\n"), 0o600); err != nil {
		return nil, fmt.Errorf("write the machines' secret: %w", err)
	}
	m.cluster.Namespace = "korvet"
	m.cluster.Names = link.NewNames()
	m.cluster.Secret, err = link.LoadSecret(m.secretFile())
	return m, err
}

func newDirectory(parent string) (string, error) {
	parent, err := filepath.Abs(parent)
	if err != nil {
		return "", err
	}
	if err := os.MkdirAll(parent, 0o700); err != nil {
		return "", err
	}
	return os.MkdirTemp(parent, machinesPrefix)
}

func (m *Machines) secretFile() string { return filepath.Join(m.Dir, "secret") }

func (m *Machines) dataDir(id int) string { return filepath.Join(m.Dir, strconv.Itoa(id)) }

func (m *Machines) settings(id int) []string {
	port := func(address string) string { return strings.TrimPrefix(address, loopback+":") }
	return []string{
		"korvet.broker.id=" + strconv.Itoa(id),
		"korvet.peers=" + strings.Join(m.cluster.Addresses, ","),
		"korvet.peer-secret-file=" + m.secretFile(),
		"korvet.broker.host=" + loopback, "korvet.broker.port=" + port(m.kafka[id]),
		"korvet.http.host=" + loopback, "korvet.http.port=" + port(m.http[id]),
		"korvet.redis.data-dir=" + m.dataDir(id),
		tierSetting(m.Dir),                                                 // for the table
		"korvet.memory-budget=256MB", "korvet.redis.child-maxmemory=256MB", // they share this machine
		"korvet.broker.shutdown-timeout=1s", // they stop only when the clients have finished
	}
}

// start starts a machine that is down. If it exits without being killed, exited is called from another goroutine.
func (m *Machines) start(id int, exited func(error)) error {
	log, err := os.OpenFile(m.dataDir(id)+".log", os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return fmt.Errorf("open log: %w", err)
	}
	defer log.Close()
	p := &process{cmd: m.command(m.settings(id)), exited: make(chan struct{})}
	if p.cmd.Stderr == nil {
		p.cmd.Stderr = log
	}
	// A signal to the demo's process group must not reach the broker: Ctrl-C would stop it before the last records are
	// read, and SIGKILL would leave its Redis behind.
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	p.input, err = p.cmd.StdinPipe()
	if err == nil {
		err = p.cmd.Start()
	}
	if err != nil {
		return fmt.Errorf("start machine %d: %w", id, err)
	}
	m.processes[id] = p
	go func() {
		_ = p.cmd.Wait() // ProcessState has the result
		if !p.killed.Load() {
			exited(fmt.Errorf("machine %d has stopped: %v", id, p.cmd.ProcessState))
		}
		close(p.exited)
	}()
	return nil
}

// kill ends a machine's Redis and broker with SIGKILL, and returns when both have exited. Redis goes first, because it
// would stay behind if the demo were killed in between.
func (m *Machines) kill(id int) {
	p := m.processes[id]
	p.killed.Store(true)
	redisproc.Kill(m.dataDir(id))
	_ = p.cmd.Process.Kill() // it may have exited
	<-p.exited
	deadline := time.Now().Add(killLimit)
	for redisproc.Kill(m.dataDir(id)) && time.Now().Before(deadline) {
		time.Sleep(10 * time.Millisecond)
	}
	m.processes[id] = nil
}

// stop stops all machines, and returns when their processes have exited.
func (m *Machines) stop() {
	var stopping sync.WaitGroup
	for id, p := range m.processes {
		if p == nil {
			continue
		}
		stopping.Go(func() {
			_ = p.input.Close() // Wait may have closed it
			select {
			case <-p.exited:
			case <-time.After(stopLimit):
			}
			m.kill(id) // a broker that has crashed has left its Redis
		})
	}
	stopping.Wait()
}
