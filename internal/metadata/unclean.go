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

// Predecessor returns the registration that the previous process with this broker's id has left behind, which is zero
// after a clean stop. found is true if it has not been checked. Join replaces that registration.
func (c *Cluster) Predecessor() (_ UncleanStop, found bool) {
	return c.predecessor, c.predecessor.RedisRun != "" && !c.opt.NoBroker
}

// LastDeparture returns the boot id of the last process with this broker's id that has deregistered, or uuid.Nil.
func (c *Cluster) LastDeparture(ctx context.Context) (uuid.UUID, error) {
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
