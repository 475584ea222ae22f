package engine

import (
	"hash/maphash"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/korvet-io/korvet/internal/security"
)

const (
	maxRecentQueries = 4096
	// factLasts lets a query return to a smaller size after its table has shrunk.
	factLasts = 10 * time.Minute
)

// recentQueries remembers something about queries for a while, so that a dashboard does not fail its first attempt at
// each refresh. It holds only hashes of their text.
type recentQueries[Fact any] struct {
	seed    maphash.Seed
	byQuery *lru.Cache[uint64, dated[Fact]]
}

type dated[Fact any] struct {
	fact  Fact
	since time.Time
}

func newRecentQueries[Fact any]() *recentQueries[Fact] {
	byQuery, _ := lru.New[uint64, dated[Fact]](maxRecentQueries) // It fails only for a size below 1.
	return &recentQueries[Fact]{seed: maphash.MakeSeed(), byQuery: byQuery}
}

func (r *recentQueries[Fact]) key(user security.Principal, text string) uint64 {
	type query struct {
		user security.Principal
		text string
	}
	return maphash.Comparable(r.seed, query{user, text})
}

// lookUp returns the zero value for an unknown query.
func (r *recentQueries[Fact]) lookUp(user security.Principal, text string) (fact Fact) {
	known, ok := r.byQuery.Get(r.key(user, text))
	if ok && time.Since(known.since) <= factLasts {
		fact = known.fact
	}
	return fact
}

func (r *recentQueries[Fact]) remember(user security.Principal, text string, fact Fact) {
	r.byQuery.Add(r.key(user, text), dated[Fact]{fact, time.Now()})
}
