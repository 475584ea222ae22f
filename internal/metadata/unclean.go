package metadata

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/google/uuid"
)

// UncleanStop is the registration of a broker that has ended without leaving the cluster, as far as Redis knows. Redis
// loses only its latest writes, so a broker whose departure it remembers has lost nothing.
type UncleanStop struct {
	Node
	RedisRun string // Options.RedisRun at its last heartbeat
}

// Predecessor returns the previous process with this broker's id, if its stop was unclean and has not been checked. Join
// replaces that registration.
func (c *Cluster) Predecessor() (_ UncleanStop, found bool) {
	return c.predecessor, c.predecessor.RedisRun != "" && !c.opt.NoBroker
}

// LastKnownBoot returns the boot id of the latest earlier process with this broker's id that Redis remembers as having
// registered, or uuid.Nil.
func (c *Cluster) LastKnownBoot(ctx context.Context) (uuid.UUID, error) {
	if c.predecessor.BootID != uuid.Nil { // It registered after any that has left.
		return c.predecessor.BootID, nil
	}

	reply, err := c.conn.do(ctx, c.conn.redis.B().Hget().Key(c.conn.keys.departures()).Field(c.field()).Build())
	if err != nil {
		return uuid.Nil, fmt.Errorf("read the last stop of broker %d: %w", c.self.ID, err)
	}
	departed, _ := reply.ToString()
	boot, _ := uuid.Parse(departed) // The field is missing until a process has left.
	return boot, nil
}

// UncleanStops returns the other brokers that are dead, until MarkChecked is called for them.
func (c *Cluster) UncleanStops() (stops []UncleanStop) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, beat := range c.members.beats {
		if beat.dead && beat.redisRun != "" && c.isOther(beat.node) {
			stops = append(stops, UncleanStop{Node: beat.node, RedisRun: beat.redisRun})
		}
	}
	return stops
}

// MarkChecked keeps a later restart of Redis from being held against a stop. It does nothing if the broker has sent
// another heartbeat.
func (c *Cluster) MarkChecked(ctx context.Context, stop UncleanStop) error {
	id, seen := strconv.Itoa(int(stop.ID)), strconv.FormatInt(stop.SeenMs, 10)
	if _, err := c.conn.run(ctx, c.conn.scripts.nodeChecked, c.conn.keys.nodes(), id, seen); err != nil {
		return fmt.Errorf("mark the stop of broker %d as checked: %w", stop.ID, err)
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if beat := c.members.beats[stop.ID]; beat.node.SeenMs == stop.SeenMs {
		beat.redisRun = ""
		c.members.beats[stop.ID] = beat
	}
	return nil
}

// StayRegistered makes this broker's stop unclean: Leave only ends its heartbeats, and fails with cause.
func (c *Cluster) StayRegistered(cause error) { c.staysFor.Store(&cause) }

// LastHeartbeat returns this broker's registration as Redis has last shown it, and its age.
func (c *Cluster) LastHeartbeat() (Node, time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	beat := c.members.beats[c.self.ID]
	return beat.node, c.opt.Now().Sub(beat.local)
}
