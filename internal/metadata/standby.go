package metadata

import (
	"context"

	"github.com/korvet-io/korvet/internal/util/wait"
)

// OffDuty reports that this broker is not registered, because of Options.OffDuty or an AddressConflict. It still
// answers clients, and sends them to the other brokers.
func (c *Cluster) OffDuty() bool { return c.offDuty.Load() }

func (c *Cluster) mustBeOffDuty() bool { return c.opt.OffDuty() || c.AddressConflict() != nil }

// watchDuty takes the broker off duty without waiting for a heartbeat, whose round trips can take many seconds on a
// congested link. It returns when ctx ends.
func (c *Cluster) watchDuty(ctx context.Context) {
	for wait.Sleep(ctx, pauseTick) {
		if c.joined.Load() && c.mustBeOffDuty() && !c.OffDuty() {
			_ = c.stayOffDuty(ctx) // The heartbeats repeat it, and report a failure.
		}
	}
}

// stayOffDuty takes the place of a heartbeat. It deregisters the broker each time, since a failover may undo that.
func (c *Cluster) stayOffDuty(ctx context.Context) error {
	c.setOffDuty(true)

	requestedAt := c.opt.Now()
	if err := c.deregister(ctx); err != nil {
		return err
	}

	c.confirmStanding(ctx, requestedAt)
	return c.readNodes(ctx, c.opt.Now())
}

func (c *Cluster) setOffDuty(off bool) {
	wasOff := c.offDuty.Swap(off)
	if off == wasOff {
		return
	}

	c.mu.Lock()
	c.publishNodes()
	c.mu.Unlock()
	c.notify()

	switch {
	case off && c.AddressConflict() != nil:
		c.conn.log.Info("this broker waits until no other one has its advertised address")
	case off:
		c.conn.log.Info("this broker leaves its partitions and groups to the others until its machine is healthy")
	default:
		c.conn.log.Info("this broker takes its partitions and groups")
	}
}
