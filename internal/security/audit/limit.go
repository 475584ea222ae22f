package audit

import (
	"hash/maphash"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

// newLimits gives each kind its own limit, so that a flood of one kind hides no other. Any client can cause failed
// logins, so theirs is the lowest. One request can fail for many objects, so changes have the largest burst.
func newLimits() map[Kind]*limit {
	return map[Kind]*limit{
		Login:   {bucket: rate.NewLimiter(10, 100)},
		Change:  {bucket: rate.NewLimiter(10, 1000)},
		Refusal: {bucket: rate.NewLimiter(100, 100), recent: map[uint64]bool{}, seed: maphash.MakeSeed()},
	}
}

// limit bounds the rate of one kind of entry.
type limit struct {
	mu     sync.Mutex
	bucket *rate.Limiter

	// If recent is not nil, an entry is admitted only once a second, so that a client that retries does not use up the
	// rate. It has the hashes of the entries admitted since then.
	recent map[uint64]bool
	since  time.Time
	seed   maphash.Seed

	sinceAdmitted int // omitted since the last admitted entry
	unreported    int // omitted since the last entry of the kind Gap
}

func (l *limit) admit(e *Entry, now time.Time) (omitted int, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.allows(e, now) {
		l.sinceAdmitted++
		l.unreported++
		return 0, false
	}

	omitted = l.sinceAdmitted
	l.sinceAdmitted = 0
	return omitted, true
}

func (l *limit) allows(e *Entry, now time.Time) bool {
	if l.recent == nil {
		return l.bucket.AllowN(now, 1)
	}

	if now.Sub(l.since) >= time.Second {
		l.since = now
		clear(l.recent)
	}
	key := maphash.Comparable(l.seed, [...]string{e.User, e.Address, e.Action, e.ObjectType, e.Object, e.Reason})
	if l.recent[key] || !l.bucket.AllowN(now, 1) {
		return false
	}
	l.recent[key] = true
	return true
}

func (l *limit) takeUnreported() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	n := l.unreported
	l.unreported = 0
	return n
}
