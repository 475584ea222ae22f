package worker

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/korvet-io/korvet/internal/storage/pressure"
	"github.com/korvet-io/korvet/internal/wait"
)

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
	grown := u.Used-r.lowest > max((u.Ceiling()-r.lowest)/growthShare, minSealBytes(u))
	return r.pressed(now) && (!wasPressed || grown || !r.retryAt.IsZero() && !now.Before(r.retryAt))
}

func (r *reliefSchedule) pressed(now time.Time) bool { return now.Before(r.pressedUntil) }

// waiting reports whether the last pass left work in progress.
func (r *reliefSchedule) waiting(now time.Time) bool { return r.pressed(now) && !r.retryAt.IsZero() }

// recordPass records the usage at a pass, and whether another pass must follow after reliefRetry.
func (r *reliefSchedule) recordPass(now time.Time, u pressure.Usage, retry bool) {
	r.lowest, r.retryAt = u.Used, time.Time{}
	if retry {
		r.retryAt = now.Add(reliefRetry)
	}
}

// pressureTracker follows the memory of each shard and decides when a relief pass is due. submit and active are safe
// for concurrent use.
type pressureTracker struct {
	highWater int // percent of maxmemory; 0 means never
	now       func() time.Time

	schedules    map[string]*reliefSchedule // by shard
	pressedUntil atomic.Pointer[time.Time]  // the latest of all shards

	submitted chan struct{} // signals that usages has new readings
	mu        sync.Mutex
	usages    map[string]pressure.Usage // the latest unhandled reading of each shard
}

func newPressureTracker(highWater int, now func() time.Time) *pressureTracker {
	return &pressureTracker{
		highWater: highWater, now: now, schedules: map[string]*reliefSchedule{},
		submitted: make(chan struct{}, 1), usages: map[string]pressure.Usage{},
	}
}

// submit stores a reading for takeReadings. It does not block.
func (p *pressureTracker) submit(u pressure.Usage) {
	p.mu.Lock()
	p.usages[u.Shard] = u
	p.mu.Unlock()
	wait.Notify(p.submitted)
}

func (p *pressureTracker) takeReadings() []pressure.Usage {
	p.mu.Lock()
	defer p.mu.Unlock()
	defer clear(p.usages)
	return slices.Collect(maps.Values(p.usages))
}

func (p *pressureTracker) scheduleOf(shard string) *reliefSchedule {
	if p.schedules[shard] == nil {
		p.schedules[shard] = &reliefSchedule{}
	}
	return p.schedules[shard]
}

// observe takes a reading and reports whether a pass over its shard is due.
func (p *pressureTracker) observe(u pressure.Usage) bool {
	r := p.scheduleOf(u.Shard)
	due := r.observe(p.now(), u, p.highWater)
	if until, latest := r.pressedUntil, p.pressedUntil.Load(); latest == nil || until.After(*latest) {
		p.pressedUntil.Store(&until)
	}
	return due
}

// active reports whether any shard is under memory pressure. It is safe for concurrent use.
func (p *pressureTracker) active() bool {
	until := p.pressedUntil.Load()
	return until != nil && p.now().Before(*until)
}

// reliefPending reports whether the last pass over some shard left work in progress.
func (p *pressureTracker) reliefPending() bool {
	for _, r := range p.schedules {
		if r.waiting(p.now()) {
			return true
		}
	}
	return false
}
