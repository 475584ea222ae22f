package peers

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"github.com/korvet-io/korvet/internal/peers/election"
)

// raftTimeout is short enough that Raft has a new leader by the time a failed machine counts as silent.
const raftTimeout = 600 * time.Millisecond

// agreement is a member's Raft. It replicates the election.State and nothing else.
type agreement struct {
	raft      *raft.Raft
	store     *raftboltdb.BoltStore
	transport *raft.NetworkTransport
	streams   *streams
}

// raftServer names a member in Raft's configuration.
func raftServer(id int, identity string) raft.Server {
	return raft.Server{ID: raft.ServerID(identity), Address: raft.ServerAddress(strconv.Itoa(id) + "/" + identity)}
}

func parseRaftAddress(address raft.ServerAddress) (id int, identity string, err error) {
	position, identity, _ := strings.Cut(string(address), "/")
	id, err = strconv.Atoi(position)
	return id, identity, err
}

// openAgreement starts a member's Raft. With found, it begins a new one whose only voter is this member. commit is
// called once the files are ready, and before the member can vote.
func openAgreement(
	ctx context.Context, o *Options, d *disk, b *board, c *caller, found bool, commit func() error,
) (_ *agreement, err error) {
	self := raftServer(o.ID, d.read().Identity)
	logger := hclog.New(&hclog.LoggerOptions{Level: hclog.Info, Output: debugWriter{o.Log}, DisableTime: true})
	config := raft.DefaultConfig()
	config.LocalID = self.ID
	config.Logger = logger
	config.HeartbeatTimeout = raftTimeout
	config.ElectionTimeout = raftTimeout
	config.LeaderLeaseTimeout = raftTimeout
	config.CommitTimeout = raftTimeout // the members' reports spread a new state sooner

	snapshots, err := raft.NewFileSnapshotStoreWithLogger(d.dir, 2, logger)
	if err != nil {
		return nil, fmt.Errorf("open Raft's snapshots: %w", err)
	}
	a := &agreement{streams: newStreams(self.Address, b, c)}
	a.store, err = raftboltdb.NewBoltStore(filepath.Join(d.dir, raftFile))
	if err != nil {
		return nil, fmt.Errorf("open Raft's log: %w", err)
	}
	a.transport = raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream: a.streams, MaxPool: 2, Timeout: silenceLimit, Logger: logger,
		MaxRPCsInFlight: 1, // The library's pipeline can deadlock after a follower's disk has stalled.
	})
	defer func() {
		if err != nil {
			a.close()
		}
	}()
	if found {
		alone := raft.Configuration{Servers: []raft.Server{self}}
		err = raft.BootstrapCluster(config, a.store, a.store, snapshots, a.transport, alone)
		if err != nil && !errors.Is(err, raft.ErrCantBootstrap) { // an earlier attempt got this far
			return nil, fmt.Errorf("begin Raft's log: %w", err)
		}
	}
	if err := commit(); err != nil {
		return nil, err
	}

	store := &raftStore{LogStore: a.store, StableStore: a.store, ctx: ctx}
	store.stalled = func(change int) { b.publish(func(r *report) { r.RaftStalls += change }) }
	machine := &stateMachine{state: election.Initial(len(o.Addresses)), board: b}
	a.raft, err = raft.NewRaft(config, machine, store, store, snapshots, a.transport)
	if err != nil {
		return nil, fmt.Errorf("start Raft: %w", err)
	}
	return a, nil
}

func (a *agreement) close() {
	_ = a.transport.Close() // first, to end the calls that wait for a member
	if a.raft != nil {
		_ = a.raft.Shutdown().Error()
	}
	_ = a.store.Close()
}

func (a *agreement) isLeader() bool { return a.raft.State() == raft.Leader }

var errOvertaken = errors.New("the cluster's state has changed meanwhile")

// propose returns once a state is committed. It fails unless the state before it is still the newest.
func (a *agreement) propose(next election.State) error {
	entry, err := json.Marshal(next)
	if err != nil {
		return fmt.Errorf("encode the cluster's state: %w", err)
	}
	applied := a.raft.Apply(entry, silenceLimit)
	if err := applied.Error(); err != nil {
		return fmt.Errorf("commit the cluster's state: %w", err)
	}
	err, _ = applied.Response().(error)
	return err
}

// replaceVoter makes an identity the only voter for a machine.
func (a *agreement) replaceVoter(id int, identity string) error {
	current := a.raft.GetConfiguration()
	if err := current.Error(); err != nil {
		return fmt.Errorf("list Raft's voters: %w", err)
	}
	wanted := raftServer(id, identity)
	for _, server := range current.Configuration().Servers {
		position, _, _ := parseRaftAddress(server.Address) // raftServer made it
		if position != id || server.ID == wanted.ID {
			continue
		}
		if err := a.raft.RemoveServer(server.ID, 0, silenceLimit).Error(); err != nil {
			return fmt.Errorf("remove a voter: %w", err)
		}
	}
	if err := a.raft.AddVoter(wanted.ID, wanted.Address, 0, silenceLimit).Error(); err != nil {
		return fmt.Errorf("add a voter: %w", err)
	}
	return nil
}

// transferTo makes another member Raft's leader, unless ctx ends first.
func (a *agreement) transferTo(ctx context.Context, id int, identity string) {
	server := raftServer(id, identity)
	transfer := a.raft.LeadershipTransferToServer(server.ID, server.Address)
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = transfer.Error() // the others then elect a leader themselves
	}()
	select {
	case <-done:
	case <-ctx.Done():
	}
}

// stateMachine implements raft.FSM. Each entry is a whole state, which counts only if it follows the current one.
type stateMachine struct {
	state election.State
	board *board
}

func (m *stateMachine) Apply(entry *raft.Log) any {
	var next election.State
	if err := json.Unmarshal(entry.Data, &next); err != nil {
		return fmt.Errorf("decode the cluster's state: %w", err)
	}
	if next.Version != m.state.Version+1 {
		return errOvertaken
	}
	m.state = next
	m.board.learn(next)
	return nil
}

func (m *stateMachine) Snapshot() (raft.FSMSnapshot, error) { return snapshot(m.state), nil }

func (m *stateMachine) Restore(source io.ReadCloser) error {
	var restored election.State
	if err := json.NewDecoder(source).Decode(&restored); err != nil {
		return fmt.Errorf("decode the cluster's state: %w", err)
	}
	m.state = restored
	m.board.learn(restored)
	return nil
}

// snapshot implements raft.FSMSnapshot.
type snapshot election.State

func (s snapshot) Persist(sink raft.SnapshotSink) error {
	if err := json.NewEncoder(sink).Encode(election.State(s)); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

func (snapshot) Release() {}

// debugWriter logs Raft's lines at debug level. They repeat what Status says about a member that is down.
type debugWriter struct{ log *slog.Logger }

func (w debugWriter) Write(line []byte) (int, error) {
	w.log.Debug("raft", "line", strings.TrimSpace(string(line)))
	return len(line), nil
}
