package app

import (
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/pressure"
)

// refusalQuietPeriod is how long Redis must refuse no write before it counts as writable again, and the minimum time
// between two warnings for one reason. It is long because a Redis at its limit alternates between refusing and
// accepting writes.
const refusalQuietPeriod = time.Minute

// refusals counts and logs the writes that Redis refuses because it is full or cannot save its data. It observes all
// writers, since the storage worker may run in another process or not at all.
type refusals struct {
	log   *slog.Logger
	now   func() time.Time
	count func(reason string) // for metrics
	full  func()              // wakes the storage worker to free memory

	active   atomic.Bool
	mu       sync.Mutex
	since    time.Time // the first refusal of this episode
	last     time.Time
	fullAt   time.Time            // the last refusal for lack of memory
	loggedAt map[string]time.Time // the last warning, by reason
	n        int64                // refusals in this episode
}

// reasonOf returns why Redis refused a write, or "" for any other error.
func reasonOf(err error) string {
	switch {
	case errors.Is(err, partition.ErrFull), errors.Is(err, metadata.ErrFull):
		return "full"
	case errors.Is(err, partition.ErrNotSaved), errors.Is(err, metadata.ErrNotSaved):
		return "not_saved"
	case errors.Is(err, partition.ErrDiskFull):
		return "disk_full"
	}
	return ""
}

// advice holds the log message for each reason.
var advice = map[string]string{
	"full": "Redis is full (maxmemory) and refuses writes, to the largest topics first; " +
		"clients retry until memory is freed. If this lasts, run korvet doctor",
	"not_saved": "Redis cannot save its data to disk (MISCONF) and refuses writes, which clients retry: " +
		"check its log and its free disk space",
	"disk_full": "the disk of the data directory is almost full, so records are refused, which clients retry: " +
		pressure.DiskFix,
}

// note records the outcome of a write.
func (r *refusals) note(err error) {
	if err == nil {
		r.accepted()
		return
	}
	reason := reasonOf(err)
	if reason == "" {
		return
	}
	r.count(reason)
	if reason == "full" {
		r.full()
	}
	now := r.now()
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.n == 0 {
		r.since, r.loggedAt = now, map[string]time.Time{}
	}
	r.n++
	r.last = now
	if reason == "full" {
		r.fullAt = now
	}
	r.active.Store(true)
	if last, ok := r.loggedAt[reason]; !ok || now.Sub(last) >= refusalQuietPeriod {
		r.loggedAt[reason] = now
		r.log.Warn(advice[reason], "refused", r.n, "since", r.since.UTC().Format(time.RFC3339))
	}
}

// recentlyFull reports whether Redis refused a write for lack of memory within the time that clients take to retry.
func (r *refusals) recentlyFull() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.now().Sub(r.fullAt) < 5*time.Second
}

// accepted ends the episode if no write was refused for refusalQuietPeriod.
func (r *refusals) accepted() {
	if !r.active.Load() {
		return
	}
	now := r.now()
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.n == 0 || now.Sub(r.last) < refusalQuietPeriod {
		return
	}
	r.log.Info("Redis accepts writes again", "refused", r.n, "for", r.last.Sub(r.since).Round(time.Second))
	r.n = 0
	r.active.Store(false)
}
