package pressure

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"time"
)

const (
	// measureTimeout bounds one measurement of a primary's topics.
	measureTimeout = 30 * time.Second
	// A full primary's snapshot is logged every logEvery, or after logChangeAfter if it names other causes.
	logEvery       = time.Minute
	logChangeAfter = 5 * time.Second
)

// Measure takes a new snapshot of a primary, and publishes it as the latest.
func (s *Shards) Measure(ctx context.Context, shard string) (*Snapshot, error) {
	ctx, cancel := context.WithTimeout(ctx, measureTimeout)
	defer cancel()
	snapshot, err := s.admission.Measure(ctx, shard)
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if sh := s.named(shard); sh != nil {
		sh.latest = snapshot
	}
	return snapshot, nil
}

// Snapshot returns the latest snapshot of a primary. It is nil until that has been short of memory.
func (s *Shards) Snapshot(shard string) *Snapshot {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if sh := s.named(shard); sh != nil {
		return sh.latest
	}
	return nil
}

// Full returns the latest readings of the primaries on which writes are refused, or are about to be.
func (s *Shards) Full() []Usage {
	full := slices.DeleteFunc(s.Usages(), func(u Usage) bool { return !u.Full() })
	if len(full) == 0 && s.admission.Refusing() {
		return []Usage{s.fullest()}
	}
	return full
}

// FullSnapshots returns the latest snapshots of those primaries.
func (s *Shards) FullSnapshots() (snapshots []*Snapshot) {
	for _, u := range s.Full() {
		if snapshot := s.Snapshot(u.Shard); snapshot != nil {
			snapshots = append(snapshots, snapshot)
		}
	}
	return snapshots
}

// measureAndLog is Measure for the throttle. It logs what fills the primary.
func (s *Shards) measureAndLog(ctx context.Context, shard string, log *snapshotLog) (*Snapshot, error) {
	snapshot, err := s.Measure(ctx, shard)
	if err != nil {
		log.Debug("cannot find what uses Redis's memory", "redis", shard, "error", err)
		return nil, err
	}
	log.add(time.Now(), snapshot, s.admission.Refusing())
	return snapshot, nil
}

// snapshotLog logs the snapshots of one primary.
type snapshotLog struct {
	*slog.Logger
	loggedAt time.Time
	logged   map[string]Pin // by topic
}

// add logs a snapshot if that is due, and writes are refused or about to be.
func (l *snapshotLog) add(now time.Time, s *Snapshot, refusing bool) {
	pins := map[string]Pin{}
	for _, t := range s.Largest() {
		pins[t.Name] = t.Pin
	}
	since := now.Sub(l.loggedAt)
	changed := since >= logChangeAfter && !maps.Equal(pins, l.logged)
	due := since >= logEvery || changed
	if due && (refusing || s.Full()) {
		l.Warn("Redis is short of memory, so large topics are held back: "+s.Summary(),
			"redis", s.Shard, "used", s.Used, "maxmemory", s.Limit)
		l.loggedAt, l.logged = now, pins
	}
}
