package engine

import (
	"hash/maphash"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/korvet-io/korvet/internal/security"
)

const (
	maxRecentQueries = 4096
	// sizeLasts lets a query return to a smaller size after its table has shrunk.
	sizeLasts = 10 * time.Minute
)

// recentSizes remembers for a while which size queries have needed, so that a dashboard does not fail its first
// attempt at each refresh. It holds only hashes of their text.
type recentSizes struct {
	seed    maphash.Seed
	byQuery *lru.Cache[uint64, datedSize]
}

type datedSize struct {
	size  size
	since time.Time
}

func newRecentSizes() *recentSizes {
	byQuery, _ := lru.New[uint64, datedSize](maxRecentQueries) // It fails only for a size below 1.
	return &recentSizes{seed: maphash.MakeSeed(), byQuery: byQuery}
}

func (r *recentSizes) key(user security.Principal, text string) uint64 {
	type query struct {
		user security.Principal
		text string
	}
	return maphash.Comparable(r.seed, query{user, text})
}

// lookUp returns small for an unknown query.
func (r *recentSizes) lookUp(user security.Principal, text string) size {
	known, ok := r.byQuery.Get(r.key(user, text))
	if ok && time.Since(known.since) <= sizeLasts {
		return known.size
	}
	return small
}

func (r *recentSizes) remember(user security.Principal, text string, needed size) {
	r.byQuery.Add(r.key(user, text), datedSize{needed, time.Now()})
}
