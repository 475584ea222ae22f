// Package peers runs one machine of a replicated cluster. Each machine has a child Redis. The machines elect one of
// those as the primary, and carry its replication and its clients' connections through encrypted links. See
// docs/adr/peers.md.
package peers

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/korvet-io/korvet/internal/peers/election"
	"github.com/korvet-io/korvet/internal/peers/link"
	"github.com/korvet-io/korvet/internal/util/wait"
)

const (
	// reportInterval is the longest time between two reports of a member, and between two readings of its Redis.
	reportInterval = 250 * time.Millisecond
	// silenceLimit is how long a member or its Redis may be silent before it counts as failed.
	silenceLimit = 2 * time.Second
	// handoverLimit bounds how long a stopping primary waits for its successor.
	handoverLimit = 3 * time.Second
	// catchUpLimit bounds how long a stopping member waits for others to catch up.
	catchUpLimit = 30 * time.Second
)

// Cluster names a cluster's machines, and holds what a process needs to reach them.
type Cluster struct {
	Addresses []string // host:port of each machine; its position is its id
	Names     *link.Names
	Secret    *link.Secret
	Namespace string
}

// Options configure a Node.
type Options struct {
	Cluster
	ID       int
	Listener net.Listener // for the peers' connections; the Node closes it
	DataDir  string       // of the child Redis
	// DialRedis logs in to this machine's Redis, which must have started as a replica of nothing.
	DialRedis func(context.Context) (net.Conn, error)
	// ReplicaBuffer returns the size of a follower's output buffer, which holds the writes that arrive during a full copy.
	ReplicaBuffer func(maxMemory int64) int64
	// RewriteFiles removes deleted data from the files of this machine's Redis. It returns the paths of those that may
	// still hold some, and must be safe for concurrent use.
	RewriteFiles func(context.Context) (copies []string, _ error)
	// SyncFiles puts the writes of this machine's Redis on disk. It must be safe for concurrent use.
	SyncFiles func(context.Context) error
	// DiskFull reports whether only the reserve of the disk is free.
	DiskFull func() bool
	// Labels are passed to the other members, and appear in their Status.
	Labels map[string]string
	Log    *slog.Logger
}

// Node is one member of a cluster. It is safe for concurrent use.
type Node struct {
	opt         Options
	disk        *disk
	board       *board
	caller      *caller
	agent       *agent
	coordinator *coordinator
	active      atomic.Bool

	stop    context.CancelFunc
	running sync.WaitGroup
}

// Start begins to look for the other members, and returns at once. If it fails, the caller closes the listener.
func Start(o Options) (*Node, error) {
	d, err := openDisk(o.DataDir, o.ID, len(o.Addresses))
	if err != nil {
		return nil, err
	}
	stored := d.read()
	member := election.NewMember(o.ID, stored.Identity, rand.Text(), stored.Record)
	n := &Node{opt: o, disk: d}
	n.board = newBoard(o.ID, o.Addresses, report{Report: member.Report(), Labels: o.Labels})
	n.caller = &caller{Cluster: o.Cluster, id: o.ID, disk: d}
	n.agent = newAgent(&n.opt, member, d, n.board, n.caller)
	n.coordinator = newCoordinator(&n.opt, d, n.board, n.caller)

	ctx, stop := context.WithCancel(context.Background())
	n.stop = stop
	server := &server{opt: &n.opt, disk: d, board: n.board, coordinator: n.coordinator, replicas: map[int]net.Conn{}}
	n.running.Go(func() { server.run(ctx) })
	n.running.Go(func() { n.agent.run(ctx) })
	n.running.Go(func() { n.coordinator.run(ctx) })
	n.running.Go(func() { n.followHealth(ctx) })
	n.running.Go(func() { watchDisk(ctx, n.probeDisk, n.reportDisk) })
	n.running.Go(func() { n.followSecret(ctx) })
	for id := range o.Addresses {
		if id != o.ID {
			n.running.Go(func() { n.watch(ctx, id) })
		}
	}
	return n, nil
}

// Stop hands this machine's roles to the others, detaches its Redis and closes all connections. The caller stops Redis
// afterwards.
func (n *Node) Stop() {
	n.awaitOthers()

	ctx, cancel := context.WithTimeout(context.Background(), handoverLimit)
	defer cancel()
	n.coordinator.resign(ctx)
	n.agent.leave(ctx)
	_, _ = n.board.await(ctx, (*view).handedOver) // otherwise the others elect a primary a little later
	n.stop()
	n.board.close()
	n.running.Wait()
}

// awaitOthers keeps this member's Redis at work while the members that must take its place catch up.
func (n *Node) awaitOthers() {
	mayLeave := func(v *view) bool { return !v.health.MustStay(v.self) }
	if mayLeave(n.board.view()) {
		return
	}

	n.opt.Log.Info("stopping: waiting for the other members to catch up", "at_most", catchUpLimit)
	ctx, cancel := context.WithTimeout(context.Background(), catchUpLimit)
	defer cancel()
	if _, err := n.board.await(ctx, mayLeave); err != nil {
		n.opt.Log.Warn("stopping: writes pause until the other members have caught up")
	}
}

// Active reports whether this machine's broker should lead partitions and coordinate groups.
func (n *Node) Active() bool { return n.active.Load() }

// AnyRewrites reports whether the Redis of a member that responds is rewriting its append-only file.
func (n *Node) AnyRewrites() bool {
	return slices.ContainsFunc(n.board.view().reports, func(r *report) bool { return r != nil && r.Rewriting })
}

// followHealth keeps Active current and logs what changes, until the member leaves.
func (n *Node) followHealth(ctx context.Context) {
	var policy standbyPolicy
	j := journal{log: n.opt.Log, before: n.Status()}
	for {
		v, changed := n.board.follow()
		if v.own().Leaving {
			return
		}

		policy.note(v.health, v.self, time.Now())
		n.active.Store(policy.state == active)
		j.note(v.status(), time.Now())

		select {
		case <-changed: // at least every probeInterval
		case <-ctx.Done():
			return
		}
	}
}

// Status describes the cluster as this member sees it.
func (n *Node) Status() Status { return n.board.view().status() }

// DialPrimary connects to the primary's Redis, and waits for an election to end if necessary. The connection is closed
// as soon as this member knows that another is or will be the primary, or no longer hears from it.
func (n *Node) DialPrimary(ctx context.Context) (net.Conn, error) {
	v, err := n.board.await(ctx, (*view).hasServingPrimary)
	if err != nil {
		return nil, &NoPrimaryError{Reason: n.Status().Problem}
	}
	var c net.Conn
	if primary := v.state.Primary(); primary == n.opt.ID {
		c, err = n.opt.DialRedis(ctx)
	} else {
		c, _, err = n.caller.call(ctx, primary, request{Purpose: useRedis})
	}
	if err != nil {
		return nil, fmt.Errorf("connect to the primary: %w", err)
	}
	return n.board.hold(c, servedIn(v.state.ElectionEpoch)), nil
}

// NoPrimaryError means that the cluster has no primary that can be used from here.
type NoPrimaryError struct{ Reason string }

func (e *NoPrimaryError) Error() string { return "the cluster has no usable primary: " + e.Reason }

// watch keeps one member's reports on the board.
func (n *Node) watch(ctx context.Context, id int) {
	expiry := time.AfterFunc(silenceLimit, func() { n.board.forget(id) })
	defer expiry.Stop()
	for {
		err := n.receiveReports(ctx, id, func(r *report) {
			expiry.Reset(silenceLimit)
			n.board.receive(id, r)
		})
		n.board.noteFailure(id, err)
		if !wait.Sleep(ctx, reportInterval) {
			return
		}
	}
}

// receiveReports returns when the connection to a member fails.
func (n *Node) receiveReports(ctx context.Context, id int, receive func(*report)) error {
	c, _, err := n.caller.call(ctx, id, request{Purpose: watchReports})
	if err != nil {
		return err
	}
	defer n.board.hold(c, always).Close()
	for {
		r := new(report)
		_ = c.SetReadDeadline(time.Now().Add(silenceLimit)) // the read reports a closed connection
		if err := c.Receive(r); err != nil {
			return err
		}
		if len(r.State.Members) != len(n.opt.Addresses) {
			return errors.New("its report is for a cluster of another size")
		}
		if err := checkSameCluster(n.disk.read().Cluster, r.Cluster); err != nil {
			return err
		}
		receive(r)
	}
}

// followSecret applies changes of the secret file.
func (n *Node) followSecret(ctx context.Context) {
	for failing := false; wait.Sleep(ctx, time.Second); {
		changed, err := n.opt.Secret.Reload()
		if err != nil && !failing {
			n.opt.Log.Error("the peer secret cannot be read: keeping the previous one", "error", err)
		}
		failing = err != nil
		if changed {
			n.opt.Log.Info("the peer secret has changed")
		}
	}
}
