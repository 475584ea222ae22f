package copying

import (
	"context"
	"time"
)

// BurstInterval exports burstInterval.
const BurstInterval = burstInterval

// SetClock replaces the copier's clock, and how it waits.
func (c *Copier) SetClock(now func() time.Time, sleep func(ctx context.Context, d time.Duration) bool) {
	c.now, c.sleep = now, sleep
	if c.crew != nil {
		c.crew.now = now
	}
}
