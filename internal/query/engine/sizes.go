package engine

import (
	"hash/maphash"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/korvet-io/korvet/internal/security"
)

const (
	maxKnownSizes = 4096
	// knownSizeLasts lets a query return to a smaller size after its table has shrunk.
	knownSizeLasts = 10 * time.Minute
)

// knownSizes remembers the queries that were too large for the size small, so that a dashboard does not fail its first
// attempt at each refresh. It holds only hashes of their text.
type knownSizes struct {
	seed    maphash.Seed
	byQuery *lru.Cache[uint64, knownSize]
}

type knownSize struct {
	size  size
	since time.Time
}

func newKnownSizes() *knownSizes {
	byQuery, _ := lru.New[uint64, knownSize](maxKnownSizes) // It fails only for a size below 1.
	return &knownSizes{seed: maphash.MakeSeed(), byQuery: byQuery}
}

func (k *knownSizes) key(j *job) uint64 {
	type query struct {
		user security.Principal
		text string
	}
	return maphash.Comparable(k.seed, query{j.caller.Principal, j.Text})
}

func (k *knownSizes) lookUp(j *job) size {
	known, ok := k.byQuery.Get(k.key(j))
	if !ok || time.Since(known.since) > knownSizeLasts {
		return small
	}
	return known.size
}

func (k *knownSizes) remember(j *job, size size) {
	k.byQuery.Add(k.key(j), knownSize{size, time.Now()})
}
