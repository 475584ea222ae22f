package worker

import (
	"context"
	"log/slog"
	"time"

	"github.com/korvet-io/korvet/internal/storage/pressure"
)

// stuckState tracks whether Redis is stuck: full, with nothing left to free. A Redis at its limit crosses the limit with
// almost every write, so the state ends only when there is headroom or usage has stayed below the limit for a while.
type stuckState struct {
	stuck    bool
	lastFull time.Time // when Redis was last seen full
}

const (
	// calmAfter is how long usage must stay below the limit to end the stuck state.
	calmAfter = time.Minute
	// headroomShare: freeing a twentieth of the limit ends the stuck state at once.
	headroomShare = 20
)

// isFull reports whether Redis is so close to its maxmemory that brokers hold large topics back. Limit 0 means none.
func isFull(used, limit int64) bool { return pressure.Usage{Used: used, Limit: limit}.Full() }

// update records a reading, and reports whether the stuck state began or ended. exhausted means that the worker has
// freed all that retention allows.
func (s *stuckState) update(now time.Time, used, limit int64, exhausted bool) (changed bool) {
	if isFull(used, limit) {
		s.lastFull = now
		changed = exhausted && !s.stuck
		s.stuck = s.stuck || exhausted
		return changed
	}
	hasHeadroom := !isFull(used+limit/headroomShare, limit)
	calm := now.Sub(s.lastFull) >= calmAfter
	if s.stuck && (hasHeadroom || calm) {
		s.stuck = false
		return true
	}
	return false
}

// stuckMonitor logs once when Redis becomes stuck and once when it recovers, and keeps the metric current.
type stuckMonitor struct {
	redis    Shards
	observer Observer
	log      *slog.Logger
	now      func() time.Time
	state    stuckState
}

// poll reports between ticks whether Redis is full. It leaves errors for the next tick to report.
func (m *stuckMonitor) poll(ctx context.Context) bool {
	full, _ := m.check(ctx, false)
	return full
}

// check reads Redis's memory and reports whether it is full. exhausted is as for stuckState.update.
func (m *stuckMonitor) check(ctx context.Context, exhausted bool) (full bool, err error) {
	used, limit, err := m.redis.Memory(ctx)
	if err != nil {
		return false, err
	}
	switch changed := m.state.update(m.now(), used, limit, exhausted); {
	case changed && m.state.stuck:
		m.log.Error("Redis is full and retention cannot free any memory in this worker's topics: "+
			"large topics are held back. If that lasts, "+
			"raise maxmemory, set remote.storage.enable=true on large topics, "+
			"check that copying to the remote tier works, or lower retention",
			"used", used, "maxmemory", limit)
	case changed:
		m.log.Info("Redis has memory again", "used", used, "maxmemory", limit)
	}
	m.observer.RedisFull(m.state.stuck)
	return isFull(used, limit), nil
}
