package console

import (
	"context"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/korvet-io/korvet/internal/health/inspect"
	"github.com/korvet-io/korvet/internal/util/lru"
)

const (
	// maxSpaceAge is how long a table's size is used if it has no commit. Files also come and go without one.
	maxSpaceAge = time.Minute
	// spaceWait is how long a request waits for sizes. The listings continue, and a later request gets their results.
	spaceWait = 500 * time.Millisecond

	maxSpaces   = 50_000
	maxListings = 8 // at a time
)

// space is what is known of the size of one table in the store.
type space struct {
	bytes   *int64 // nil if it is unknown
	version int64  // of the table when the listing began
	at      time.Time
	took    time.Duration
	running chan struct{} // closed when the current listing ends; nil if there is none
}

// isDue spaces out the listings of a table with many files, as those of surveys are.
func (s *space) isDue(version int64, now time.Time) bool {
	age := now.Sub(s.at)
	isOutdated := version != s.version || age > maxSpaceAge
	return s.running == nil && isOutdated && age >= surveyPause*s.took
}

// spaces remembers the sizes of tables by their locations, because each takes a listing of the store. It is safe for
// concurrent use.
type spaces struct {
	mu       sync.Mutex
	known    *lru.Cache[string, *space]
	listings *semaphore.Weighted
}

func newSpaces() *spaces {
	return &spaces{
		known:    lru.New[string](lru.Options[*space]{MaxBytes: maxSpaces, Size: func(*space) int64 { return 1 }}),
		listings: semaphore.NewWeighted(maxListings),
	}
}

// addStoredBytes gives each table its latest known size, after a wait for those that are being measured.
func (q *request) addStoredBytes(tables map[string]*inspect.Table, wait time.Duration) {
	ctx, cancel := context.WithTimeout(q.ctx, wait)
	defer cancel()

	all := q.surveys.spaces
	results := map[*inspect.Table]func(context.Context) *int64{}
	for _, t := range tables {
		if t.Problem == "" { // Otherwise the store may be down, and the page must not wait for it again.
			results[t] = all.start(q.Cluster, t)
		}
	}
	for t, result := range results {
		t.StoredBytes = result(ctx)
	}
}

// start measures a table if that is due. It returns a function that waits for the result until its context ends.
func (all *spaces) start(c *Cluster, t *inspect.Table) func(context.Context) *int64 {
	all.mu.Lock()
	defer all.mu.Unlock()
	s, ok := all.known.Get(t.Location)
	if !ok {
		s = &space{}
		all.known.Add(t.Location, s)
	}
	if s.isDue(t.Version, time.Now()) {
		s.running = make(chan struct{})
		go all.measure(c, s, t.Location, t.Version)
	}

	running := s.running
	return func(ctx context.Context) *int64 {
		if running != nil {
			select {
			case <-running:
			case <-ctx.Done():
			}
		}

		all.mu.Lock()
		defer all.mu.Unlock()
		return s.bytes
	}
}

func (all *spaces) measure(c *Cluster, into *space, location string, version int64) {
	if all.listings.Acquire(c.Running, 1) != nil {
		return // The broker is stopping.
	}
	defer all.listings.Release(1)
	ctx, cancel := context.WithTimeout(c.Running, surveyTimeout)
	defer cancel()

	began := time.Now()
	bytes, err := inspect.StoredBytes(ctx, c.Storage.Tier.Store, location)

	all.mu.Lock()
	defer all.mu.Unlock()
	close(into.running)
	*into = space{version: version, at: time.Now()}
	if err == nil {
		into.bytes = &bytes
		into.took = time.Since(began)
	}
}

// spaceSurvey is apart from tableSurvey, so that only sorting by size lists the files of all tables.
func spaceSurvey() survey {
	return survey{"table sizes", func(q *request) (figures, error) {
		f := figures{}
		for topics := range slices.Chunk(q.Metadata.Topics.All(), defaultPageSize) {
			tables := q.tables(topics, detailTimeout)
			q.addStoredBytes(tables, detailTimeout)
			for name, t := range tables {
				if t.StoredBytes != nil {
					f.set("size", name, *t.StoredBytes)
				}
			}
		}
		return f, nil
	}}
}
