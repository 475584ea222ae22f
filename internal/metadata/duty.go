package metadata

import "context"

// OffDuty reports that this broker is not registered, because of Options.OffDuty. It still answers clients, and sends
// them to the other brokers.
func (c *Cluster) OffDuty() bool { return c.offDuty.Load() }

// stayOffDuty takes the place of a heartbeat. It deregisters the broker each time, since a failover may undo that.
func (c *Cluster) stayOffDuty(ctx context.Context) error {
	requestedAt := c.opt.Now()
	if err := c.deregister(ctx); err != nil {
		c.members.interrupted.Store(true)
		return err
	}

	c.setOffDuty(true)
	c.confirmStanding(ctx, requestedAt)
	return c.readNodes(ctx, c.opt.Now())
}

func (c *Cluster) setOffDuty(off bool) {
	wasOff := c.offDuty.Swap(off)
	switch {
	case off && !wasOff:
		c.conn.log.Info("this broker leaves its partitions and groups to the others until its machine is healthy")
	case wasOff && !off:
		c.conn.log.Info("this broker takes its partitions and groups")
	}
}
