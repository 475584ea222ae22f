package metadata

import (
	"context"

	"github.com/korvet-io/korvet/internal/util/wait"
)

// OnStandby reports that this broker is not registered, because of Options.OnStandby or an AddressConflict. It still
// answers clients, and sends them to the other brokers.
func (c *Cluster) OnStandby() bool { return c.standby.Load() }

func (c *Cluster) mustStandBy() bool { return c.opt.OnStandby() || c.AddressConflict() != nil }

// watchStandby puts the broker on standby without waiting for a heartbeat, whose round trips can take many seconds on a
// congested link. It returns when ctx ends.
func (c *Cluster) watchStandby(ctx context.Context) {
	for wait.Sleep(ctx, pauseTick) {
		if c.joined.Load() && c.mustStandBy() && !c.OnStandby() {
			_ = c.stayOnStandby(ctx) // The heartbeats repeat it, and report a failure.
		}
	}
}

// stayOnStandby takes the place of a heartbeat. It deregisters the broker each time, since a failover may undo that.
func (c *Cluster) stayOnStandby(ctx context.Context) error {
	c.setStandby(true)

	requestedAt := c.opt.Now()
	if err := c.deregister(ctx); err != nil {
		return err
	}

	c.confirmStanding(ctx, requestedAt)
	return c.readNodes(ctx, c.opt.Now())
}

func (c *Cluster) setStandby(on bool) {
	wasOn := c.standby.Swap(on)
	if on == wasOn {
		return
	}

	c.mu.Lock()
	c.publishNodes()
	c.mu.Unlock()
	c.notify()

	switch {
	case on && c.AddressConflict() != nil:
		c.conn.log.Info("this broker waits until no other one has its advertised address")
	case on:
		c.conn.log.Info("this broker leaves its partitions and groups to the others until its machine is healthy")
	default:
		c.conn.log.Info("this broker takes its partitions and groups")
	}
}
