package console

import (
	"slices"
	"sync"
	"time"

	"github.com/korvet-io/korvet/internal/metrics"
	"github.com/korvet-io/korvet/internal/security"
)

// Measuring lag takes requests to Redis and other brokers, so only the groups that someone has looked at have a history.
const (
	maxLagWatches = 32
	// lagWatchTime after it was last looked at, a group is no longer measured.
	lagWatchTime = 15 * time.Minute
)

// lagKey has the caller, since lag counts only the topics that the caller may describe.
type lagKey struct {
	caller security.Caller
	group  string
}

// lagWatch is the recent lag of a group. It is safe for concurrent use.
type lagWatch struct {
	lagKey
	viewed time.Time // guarded by lagWatches.mu

	mu     sync.Mutex
	points []*int64  // one for each metrics.TrafficInterval, oldest first; nil if unknown
	until  time.Time // when the interval of the last point ends
}

// record sets the point of the current interval, and returns all points.
func (w *lagWatch) record(lag *int64, now time.Time) []*int64 {
	w.mu.Lock()
	defer w.mu.Unlock()

	for !now.Before(w.until) {
		w.points = append(w.points[max(0, len(w.points)+1-metrics.TrafficSamples):], nil)
		w.until = w.until.Add(metrics.TrafficInterval)
	}
	w.points[len(w.points)-1] = lag
	return slices.Clone(w.points)
}

// lagWatches is safe for concurrent use.
type lagWatches struct {
	mu   sync.Mutex
	list []*lagWatch // the most recently viewed is last
}

// view returns the watch of a key. A new one may end the watch that was viewed least recently.
func (all *lagWatches) view(key lagKey, now time.Time) (w *lagWatch, isNew bool) {
	all.mu.Lock()
	defer all.mu.Unlock()

	w = &lagWatch{lagKey: key, until: now}
	i := slices.IndexFunc(all.list, func(other *lagWatch) bool { return other.lagKey == key })
	if i >= 0 {
		w = all.list[i]
		all.list = slices.Delete(all.list, i, i+1)
	} else if len(all.list) == maxLagWatches {
		all.list = slices.Delete(all.list, 0, 1)
	}

	w.viewed = now
	all.list = append(all.list, w)
	return w, i < 0
}

func (all *lagWatches) continues(w *lagWatch, now time.Time) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	return slices.Contains(all.list, w) && now.Sub(w.viewed) < lagWatchTime
}

func (all *lagWatches) remove(w *lagWatch) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.list = slices.DeleteFunc(all.list, func(other *lagWatch) bool { return other == w })
}
