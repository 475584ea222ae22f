package system

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
)

// Machines is the size of a replicated cluster.
const Machines = 3

// A machine's ports, from its first one on.
const (
	kafkaPort = iota
	httpPort
	redisPort
	peerPort
	portsPerMachine
)

// PeersPorts is the number of consecutive ports that Peers takes.
const PeersPorts = Machines * portsPerMachine

// Peers is a replicated korvet cluster, in which each broker runs a child Redis. Each Open starts it empty.
type Peers struct {
	Program  string
	Dir      string
	Port     int      // the first
	Settings []string // more --korvet.x=y
	Layout   string   // of its topics; empty for the default
	Previous bool     // Program is the last release

	configs   []string // each machine's settings from korvet init, or none. A single one is a server without peers.
	brokers   []*process
	processes map[string]int
}

// Name implements System.
func (p *Peers) Name() string { return versioned(cmp.Or(p.Layout, "korvet"), p.Previous) }

// Open implements System.
func (p *Peers) Open(ctx context.Context) error {
	if err := os.MkdirAll(p.Dir, 0o755); err != nil {
		return fmt.Errorf("make folder of korvet: %w", err)
	}
	if err := os.WriteFile(p.secretFile(), []byte(rand.Text()), 0o600); err != nil {
		return fmt.Errorf("write the peers' secret: %w", err)
	}
	return p.start(ctx)
}

func (p *Peers) start(ctx context.Context) error {
	for id := range cmp.Or(len(p.configs), Machines) {
		broker, err := p.startMember(id)
		if err != nil {
			return err
		}
		p.brokers = append(p.brokers, broker)
	}
	return p.awaitMembers(ctx)
}

func (p *Peers) startMember(id int) (*process, error) {
	return startProcess(p.dataDir(id)+".log", p.Program, p.arguments(id)...)
}

// awaitMembers returns once all are ready, and notes their processes.
func (p *Peers) awaitMembers(ctx context.Context) error {
	p.processes = map[string]int{}
	for id, broker := range p.brokers {
		if err := broker.await(ctx, func() error { return readyAt(p.scheme() + local(p.port(id, httpPort))) }); err != nil {
			return err
		}
		redis, err := childPID(p.dataDir(id))
		if err != nil {
			return err
		}
		p.processes[Role("broker", id)] = broker.pid()
		p.processes[Role("redis", id)] = redis
	}
	return nil
}

func (p *Peers) arguments(id int) []string {
	var addresses []string
	for peer := range Machines {
		addresses = append(addresses, local(p.port(peer, peerPort)))
	}

	arguments := machineArguments(p.port(id, kafkaPort), p.dataDir(id))
	if len(p.configs) != 1 {
		arguments = append(arguments, "--korvet.peers="+strings.Join(addresses, ","))
	}
	if p.configs == nil {
		arguments = append(arguments, fmt.Sprint("--korvet.broker.id=", id), "--korvet.peer-secret-file="+p.secretFile())
	} else {
		arguments = append(arguments, "--config="+p.configs[id], "--korvet.postgres.port=0")
	}
	return append(arguments, p.Settings...)
}

func (p *Peers) scheme() string {
	if p.configs == nil {
		return "http://"
	}
	return "https://"
}

// machineArguments start a broker with a child Redis on loopback.
func machineArguments(firstPort int, dataDir string) []string {
	return []string{
		"server",
		"--config=" + os.DevNull, // not the korvet.yml of the working directory
		"--korvet.broker.host=127.0.0.1",
		fmt.Sprint("--korvet.broker.port=", firstPort+kafkaPort),
		"--korvet.http.host=127.0.0.1",
		fmt.Sprint("--korvet.http.port=", firstPort+httpPort),
		fmt.Sprint("--korvet.redis.port=", firstPort+redisPort),
		"--korvet.redis.data-dir=" + dataDir,
	}
}

func (p *Peers) port(id, kind int) int { return p.Port + id*portsPerMachine + kind }

func (p *Peers) dataDir(id int) string { return filepath.Join(p.Dir, strconv.Itoa(id)) }

func (p *Peers) secretFile() string { return filepath.Join(p.Dir, "secret") }

// childPID returns the process id of the Redis in a data directory.
func childPID(dataDir string) (int, error) {
	var state struct{ PID int }
	content, err := os.ReadFile(filepath.Join(dataDir, "redis.json"))
	if err == nil {
		err = json.Unmarshal(content, &state)
	}
	if err != nil {
		return 0, fmt.Errorf("find the child Redis: %w", err)
	}
	return state.PID, nil
}

// URL is the address of a page of the first member's HTTP port.
func (p *Peers) URL(path string) string { return p.scheme() + local(p.port(0, httpPort)) + path }

// Cold implements System.
func (p *Peers) Cold(ctx context.Context) error { return p.Restart(ctx, func() {}) }

// Restart implements System. All members restart together.
func (p *Peers) Restart(ctx context.Context, began func()) error {
	if err := p.stop(); err != nil {
		return err
	}

	began()
	return p.start(ctx)
}

// Close implements System. It discards the scenario's data.
func (p *Peers) Close() error { return errors.Join(p.stop(), os.RemoveAll(p.Dir)) }

func (p *Peers) stop() error {
	errs := make([]error, len(p.brokers))
	var stopping sync.WaitGroup
	for id, broker := range p.brokers {
		stopping.Go(func() { errs[id] = broker.stop() })
	}
	stopping.Wait()
	p.brokers = nil
	return errors.Join(errs...)
}

// Shutdown implements System.
func (p *Peers) Shutdown() error { return p.Close() }

// Address implements System.
func (p *Peers) Address() string { return local(p.port(0, kafkaPort)) }

// LoadAddress implements System.
func (p *Peers) LoadAddress() string { return p.Address() }

// Processes implements System.
func (p *Peers) Processes() map[string]int { return p.processes }

// TopicSettings implements System.
func (p *Peers) TopicSettings() map[string]*string { return layoutSettings(p.Layout) }
