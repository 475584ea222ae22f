package metadata

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/util/wait"
)

// Cluster registers this broker in korvet:broker:nodes, and tracks the live brokers, on which placement depends.
type Cluster struct {
	conn   *conn
	topics *topicCache
	opt    Options
	id     string

	// These are constant after identify.
	self        Node
	predecessor UncleanStop

	nodes      atomic.Pointer[[]Node] // the live brokers, sorted by id
	generation atomic.Uint64          // see MembershipGeneration
	joined     atomic.Bool            // this broker sends heartbeats; see Store.Join
	introduced atomic.Bool            // its first heartbeat has succeeded or failed
	cutOff     atomic.Bool            // see CutOff
	standby    atomic.Bool            // see OnStandby
	changes    chan struct{}          // capacity 1

	conflict atomic.Pointer[addressConflict] // see AddressConflict
	staysFor atomic.Pointer[error]           // see StayRegistered

	// registration makes Leave wait for the heartbeats in flight, which would register this broker again.
	registration sync.RWMutex
	left         bool // guarded by registration

	mu         sync.Mutex // serializes changes of nodes and guards the next three fields
	members    membership
	listed     []Node // nodes, but with this broker while it is cut off
	handedOver bool   // this broker no longer places anything on itself

	age    cacheAge
	pauses pauses
}

func newCluster(conn *conn, topics *topicCache, id string, opt Options) *Cluster {
	c := &Cluster{conn: conn, topics: topics, opt: opt, id: id, changes: make(chan struct{}, 1)}
	c.nodes.Store(new([]Node))
	c.members = newMembership(opt)
	return c
}

// ID returns the cluster id.
func (c *Cluster) ID() string { return c.id }

// Self returns this broker.
func (c *Cluster) Self() Node { return c.self }

// Nodes returns the brokers that were live at the last heartbeat or refresh, sorted by id. The caller must not modify
// the result.
func (c *Cluster) Nodes() []Node { return *c.nodes.Load() }

func (c *Cluster) isSelf(n Node) bool { return n.ID == c.self.ID }

func (c *Cluster) isOther(n Node) bool { return !c.isSelf(n) }

// field returns this broker's field in korvet:broker:nodes and korvet:broker:boots.
func (c *Cluster) field() string { return strconv.Itoa(int(c.opt.BrokerID)) }

// identify assigns this broker a boot id, based on Redis's time and higher than that of any earlier broker with its id.
func (c *Cluster) identify(ctx context.Context) error {
	reply, err := c.conn.run(ctx, c.conn.scripts.nodeRead, c.conn.keys.nodes(), c.field())
	if err != nil {
		return fmt.Errorf("register broker %d: %w", c.opt.BrokerID, err)
	}
	var previous registration
	if old := text(reply, 1); old != "" {
		if err := json.Unmarshal([]byte(old), &previous); err != nil {
			return fmt.Errorf("register broker %d: decode its entry in %s: %w",
				c.opt.BrokerID, c.conn.keys.nodes(), err)
		}
	}
	boot, err := c.newBootID(ctx, integer(reply, 0), previous.BootID)
	if err != nil {
		return fmt.Errorf("register broker %d: %w", c.opt.BrokerID, err)
	}
	c.self = Node{ID: c.opt.BrokerID, BootID: boot, Host: c.opt.Host, Port: c.opt.Port, Listeners: c.opt.Listeners}
	c.self.OwnHosts = c.opt.OwnHosts
	c.predecessor = UncleanStop{Node: previous.Node, RedisRun: previous.RedisRun}
	return nil
}

// newBootID returns a boot id that is higher than running and than every earlier boot id of this broker id. Partitions
// reject a lower one, so Redis keeps the highest after the broker leaves: its clock may be set back before the next
// start.
func (c *Cluster) newBootID(ctx context.Context, nowMs int64, running uuid.UUID) (uuid.UUID, error) {
	for highest := running; ; {
		boot, err := newID(nowMs, c.conn.random, highest)
		if err != nil || c.opt.NoBroker {
			return boot, err
		}
		reply, err := c.conn.run(ctx, c.conn.scripts.nodeBoot, c.conn.keys.boots(), c.field(), boot.String())
		if err != nil {
			return boot, err
		}
		highest, err = uuid.Parse(text(reply, 0))
		if err != nil || highest == boot {
			return boot, err
		}
	}
}

// sendHeartbeat renews this broker's registration and updates the live brokers from the reply. It does nothing after
// Leave.
func (c *Cluster) sendHeartbeat(ctx context.Context, format int) error {
	if c.mustStandBy() {
		return c.stayOnStandby(ctx)
	}

	self := c.self
	self.Format, self.MaxFormat = format, NewestFormat
	entry, err := json.Marshal(registration{
		Node: self, Dead: c.deadBrokers(), RedisRun: c.opt.RedisRun(), Safeguards: c.opt.Safeguards(),
	})
	if err != nil {
		return fmt.Errorf("encode broker: %w", err)
	}
	c.registration.RLock()
	if c.left {
		c.registration.RUnlock()
		return nil
	}
	requestedAt := c.opt.Now()
	reply, err := c.conn.run(ctx, c.conn.scripts.nodeHeartbeat, c.conn.keys.nodes(),
		c.field(), c.self.BootID.String(), string(entry))
	c.registration.RUnlock() // Leave must not wait for the replicas' confirmation below
	if err != nil {
		if Refused(err) { // no broker can send one
			c.renewStanding(requestedAt)
		}
		return fmt.Errorf("send heartbeat: %w", err)
	}
	if text(reply, 0) == "SUPERSEDED" {
		c.conn.superseded.Store(true)
		return fmt.Errorf("send heartbeat of broker %d, boot %s: %w: %s",
			c.self.ID, c.self.BootID, ErrSuperseded, text(reply, 1))
	}
	if len(reply) < 3 {
		return fmt.Errorf("send heartbeat: %w: reply of %d elements", ErrUnavailable, len(reply))
	}
	c.confirmStanding(ctx, requestedAt)
	c.setNodes(requestedAt, integer(reply, 1), reply[2:])
	c.setStandby(c.mustStandBy())
	return nil
}

// Leave deregisters this broker permanently, so that nobody has to wait for its heartbeat to expire.
func (c *Cluster) Leave(ctx context.Context) error {
	if c.opt.NoBroker {
		return nil
	}
	c.registration.Lock()
	defer c.registration.Unlock()
	c.left = true
	if cause := c.staysFor.Load(); cause != nil {
		return fmt.Errorf("the registration stays as the trace of a possible loss: %w", *cause)
	}
	return c.deregister(ctx)
}

func (c *Cluster) deregister(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, c.conn.timeout)
	defer cancel()

	keys := []string{c.conn.keys.nodes(), c.conn.keys.departures()}
	args := []string{c.field(), c.self.BootID.String()}
	err := c.conn.scripts.nodeLeave.Exec(ctx, c.conn.redis, keys, args).Error()
	if err != nil {
		return fmt.Errorf("leave the cluster: %w: %w", ErrUnavailable, err)
	}
	return nil
}

// Resign leaves the cluster while this broker still serves requests, so that clients are redirected before their
// connections close. It does nothing if this is the only broker, or if Redis is not responding.
func (c *Cluster) Resign(ctx context.Context) error {
	if c.alone() || !c.conn.healthy.Load() {
		return nil
	}
	if err := c.Leave(ctx); err != nil {
		return err
	}
	c.AwaitPropagation(ctx) // otherwise the others would send redirected clients back here
	c.handOver()
	wait.Sleep(ctx, 2*maxAge) // give the clients time to notice
	return nil
}

// handOver places this broker's partitions and groups on the others, if any are left.
func (c *Cluster) handOver() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.handedOver = true
	others := slices.DeleteFunc(slices.Clone(c.listed), c.isSelf)
	if len(others) > 0 {
		c.listed = others
		c.publishNodes()
		c.notify()
	}
}

// DepartedBrokers returns the ids of all brokers that have ever run and are not among Nodes now.
func (c *Cluster) DepartedBrokers(ctx context.Context) ([]int32, error) {
	if err := c.conn.ready(); err != nil { // Nodes may be outdated
		return nil, err
	}
	r, err := c.conn.do(ctx, c.conn.redis.B().Hkeys().Key(c.conn.keys.boots()).Build())
	if err != nil {
		return nil, fmt.Errorf("list broker ids: %w", err)
	}
	fields, err := r.AsStrSlice()
	var departed []int32
	for _, field := range fields {
		id, err := strconv.ParseInt(field, 10, 32)
		if err == nil && !slices.ContainsFunc(c.Nodes(), func(n Node) bool { return n.ID == int32(id) }) {
			departed = append(departed, int32(id))
		}
	}
	return departed, err
}
