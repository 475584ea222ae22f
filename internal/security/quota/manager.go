package quota

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/metadata"
)

const maxLimits = 30_000

// ErrTooMany is a change that would exceed the number of quotas that brokers hold in memory.
var ErrTooMany = fmt.Errorf("a cluster can have at most %d quotas", maxLimits)

// Client is the sender of a request.
type Client struct{ User, ID string }

// Change sets one quota, or removes it if Value is 0. Entity and value must be valid.
type Change struct {
	Entity Entity
	Kind   Kind
	Value  float64
}

// Manager keeps the cluster's quotas and this broker's usage. While Redis is unavailable, the last known quotas apply.
// It is safe for concurrent use.
type Manager struct {
	hash    *metadata.CachedHash[limits]
	buckets *buckets
}

// New returns a manager, which loads the quotas once Run is called.
func New(client rueidis.Client, opt metadata.HashOptions) *Manager {
	return &Manager{hash: metadata.NewCachedHash(client, opt, decodeLimits), buckets: newBuckets()}
}

// Run keeps the quotas current until ctx ends.
func (m *Manager) Run(ctx context.Context) { m.hash.Run(ctx) }

// Meter returns the meter of one of a client's quotas, or nil if the client has no such quota.
func (m *Manager) Meter(c Client, kind Kind) *Meter {
	l := m.hash.Last()
	if len(l) == 0 {
		return nil
	}
	entity, rate, ok := l.resolve(c, kind)
	if !ok {
		return nil
	}
	if !entity.User.Present() {
		c.User = ""
	}
	if !entity.Client.Present() {
		c.ID = ""
	}
	if kind == Request {
		rate = max(rate/100, 1e-9)
	}
	return &Meter{Rate: rate, key: bucketKey{c, kind}, buckets: m.buckets}
}

// Meter measures usage against one quota: bytes, or seconds for Request.
type Meter struct {
	Rate    float64 // per second
	key     bucketKey
	buckets *buckets
}

// Kind returns the quota that the meter measures.
func (m *Meter) Kind() Kind { return m.key.kind }

// Record adds usage and returns how long the client is to be throttled, in whole milliseconds.
func (m *Meter) Record(amount float64, now time.Time) time.Duration {
	return m.buckets.take(m.key, m.Rate, amount, now)
}

// List returns all quotas as Redis has them now.
func (m *Manager) List(ctx context.Context) (map[Entity]map[Kind]float64, error) {
	if err := m.hash.Refresh(ctx); err != nil {
		return nil, err
	}
	l, err := m.hash.Get()
	if err != nil {
		return nil, err
	}
	all := map[Entity]map[Kind]float64{}
	for k, value := range l {
		if all[k.Entity] == nil {
			all[k.Entity] = map[Kind]float64{}
		}
		all[k.Entity][k.kind] = value
	}
	return all, nil
}

// Alter applies changes, all or none.
func (m *Manager) Alter(ctx context.Context, changes []Change) error {
	return m.hash.Update(ctx, func(fields map[string]string) (map[string]string, error) {
		writes, added := map[string]string{}, 0
		for _, c := range changes {
			field := key{c.Entity, c.Kind}.field()
			if c.Value == 0 {
				writes[field] = ""
				continue
			}
			writes[field] = strconv.FormatFloat(c.Value, 'f', -1, 64)
			if fields[field] == "" {
				added++
			}
		}
		if added > 0 && len(fields)+added > maxLimits {
			return nil, ErrTooMany
		}
		return writes, nil
	})
}
