package api

import (
	"context"
	"time"

	"github.com/korvet-io/korvet/internal/security/quota"
)

// Quotas stores and meters client quotas. All methods are safe for concurrent use.
type Quotas interface {
	// Meter returns nil if the client has no such quota. It does not block.
	Meter(c quota.Client, kind quota.Kind) *quota.Meter
	// List returns all quotas, or metadata.ErrUnavailable.
	List(ctx context.Context) (map[quota.Entity]map[quota.Kind]float64, error)
	// Alter applies all changes or none. Errors: quota.ErrTooMany, or metadata.ErrUnavailable if the outcome is
	// unknown.
	Alter(ctx context.Context, changes []quota.Change) error
}

// maxChargedTime bounds the time that one step of a request is charged against request_percentage. Anything longer is a
// wait for storage or memory, which the client did not cause.
const maxChargedTime = 100 * time.Millisecond

// throttler charges requests to their client's quotas.
type throttler struct {
	quotas  Quotas
	now     func() time.Time
	metrics Metrics
}

func (t *throttler) meter(c *call, kind quota.Kind) *quota.Meter {
	if c.isRefresher() {
		return nil
	}
	return t.quotas.Meter(quota.Client{User: c.req.Conn.Caller.Principal.Name(), ID: c.req.ClientID}, kind)
}

// charge records usage with a meter, which may be nil. A client above its quota is throttled as in KIP-219: the
// response reports the time without being delayed, and the connection is not read for that long.
func (t *throttler) charge(c *call, m *quota.Meter, amount int) {
	if m == nil {
		return
	}
	now := t.now()
	if wait := m.Record(float64(amount), now); wait > c.throttle {
		t.metrics.Throttled(string(m.Kind()), wait-c.throttle)
		c.throttle = wait
		c.req.Conn.MuteUntil(now.Add(wait))
	}
}

// timed runs work and counts its duration against request_percentage. The client's next request is throttled for it.
func (t *throttler) timed(c *call, work func()) {
	if c.timeMeter == nil {
		work()
		return
	}
	began := t.now()
	work()
	now := t.now()
	c.timeMeter.Record(min(now.Sub(began), maxChargedTime).Seconds(), now)
}

func (c *call) throttleMs() int32 { return int32(c.throttle.Milliseconds()) }
