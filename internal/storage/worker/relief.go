package worker

import (
	"context"
	"time"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/storage/pressure"
	"github.com/korvet-io/korvet/internal/storage/worker/tick"
)

// Above the high-water mark of Redis's maxmemory the worker does not wait for a tick or for local retention: it drops
// verified copies, seals the largest open segments and copies them. See docs/adr/memory-pressure.md.

const (
	// pressureLasts is how long sealing and copying go on after usage fell below the mark. A drop frees much at once,
	// and a copier that paused after each one would fall behind.
	pressureLasts = 5 * time.Second
	// reliefRetry is the time between passes that wait for a copy or for the lease.
	reliefRetry = time.Second
	// growthShare: a pass is due when producers have used a sixth of the memory that was free after the last one.
	growthShare = 6
)

// reliefSchedule decides when a pass is due, so that its cost follows the write rate and not the clock.
type reliefSchedule struct {
	pressedUntil time.Time
	lowest       int64     // usage since the last pass
	retryAt      time.Time // zero: the last pass left nothing to wait for
}

// observe takes a reading and reports whether a pass is due.
func (r *reliefSchedule) observe(now time.Time, u pressure.Usage, highWater int) bool {
	wasPressed := r.pressed(now)
	if highWater > 0 && u.Above(highWater) {
		r.pressedUntil = now.Add(pressureLasts)
	}
	r.lowest = min(r.lowest, u.Used)
	grown := u.Used-r.lowest > max((u.Ceiling()-r.lowest)/growthShare, u.Limit/minSealShare)
	return r.pressed(now) && (!wasPressed || grown || !r.retryAt.IsZero() && !now.Before(r.retryAt))
}

func (r *reliefSchedule) pressed(now time.Time) bool { return now.Before(r.pressedUntil) }

// waiting reports whether the last pass left work in progress.
func (r *reliefSchedule) waiting(now time.Time) bool { return r.pressed(now) && !r.retryAt.IsZero() }

func (r *reliefSchedule) passed(now time.Time, u pressure.Usage, retry bool) {
	r.lowest, r.retryAt = u.Used, time.Time{}
	if retry {
		r.retryAt = now.Add(reliefRetry)
	}
}

// ObserveMemory gives the worker a reading of Redis's memory. It does not block.
func (s *Storage) ObserveMemory(u pressure.Usage) {
	select {
	case s.readings <- u:
	default:
	}
}

// relieve makes one pass over all tiered topics, if Redis is under memory pressure.
func (s *Storage) relieve(ctx context.Context) error {
	if s.Copier == nil {
		return nil
	}
	u, err := s.usage(ctx)
	if s.relief.observe(s.now(), u, s.HighWater); err != nil || !s.relief.pressed(s.now()) {
		return err
	}
	s.relief.passed(s.now(), u, true) // stands if this pass fails
	targets, err := s.tieredTargets(ctx, func(*metadata.Topic) bool { return true })
	if err != nil {
		return err
	}
	plan, err := s.planRelief(ctx, targets)
	if err != nil {
		return err
	}
	s.relief.passed(s.now(), u, !plan.idle())
	return s.offload(ctx, targets, plan)
}

// planRelief measures the targets and plans a pass.
func (s *Storage) planRelief(ctx context.Context, targets []tick.Target) (reliefPlan, error) {
	if err := s.weigh(ctx, targets); err != nil {
		return reliefPlan{}, err
	}
	u, err := s.usage(ctx) // as recent as the sizes
	if err != nil || u.Limit == 0 {
		return reliefPlan{}, err
	}
	if plan := planRelief(targets, s.sizes, u, s.HighWater); !plan.idle() || !u.Throttled() {
		return plan, nil
	}
	for i := range targets { // an estimate from a stream's first entries misses large records behind small ones
		if err := s.exactly(ctx, &targets[i]); err != nil {
			return reliefPlan{}, err
		}
	}
	return planRelief(targets, s.sizes, u, s.HighWater), nil
}

func (s *Storage) usage(ctx context.Context) (u pressure.Usage, err error) {
	u.Used, u.Limit, err = s.Redis.Memory(ctx)
	return u, err
}
