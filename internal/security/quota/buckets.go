package quota

import (
	"hash/maphash"
	"math"
	"sync"
	"time"
)

const (
	// Window is how much unused quota a client can save up. It equals Kafka's default measuring window.
	Window = 10 * time.Second
	// initialCredit is small, so that a new client id does not bring a whole window with it.
	initialCredit = time.Second
	// minThrottle lets small debts add up, because Java clients log a warning for every throttled response.
	minThrottle = 250 * time.Millisecond
	// maxRequestThrottle is Kafka's bound for request_percentage: one slow request must not stall a client for long.
	maxRequestThrottle = time.Second
	// generationSize bounds the buckets to twice this number, about 8 MB.
	generationSize = 25_000
)

// bucketKey names the clients that share a limit. A part that the limit's entity lacks is empty.
type bucketKey struct {
	Client
	kind Kind
}

// bucket is a token bucket whose balance is negative while its clients are throttled.
type bucket struct {
	balance float64
	updated time.Time
	// usage has the amounts of the current second and of the Window before it, by Unix time modulo its length.
	usage [Window/time.Second + 1]float32
}

// advance refills the bucket by rate a second. Like Kafka, it forgets the debt of usage that has left the window.
func (b *bucket) advance(now time.Time, rate float64) {
	if !now.After(b.updated) {
		return
	}
	from := b.updated.Unix()
	for second := from + 1; second <= min(now.Unix(), from+int64(len(b.usage))); second++ {
		*b.usageAt(second) = 0
	}
	recent := 0.0
	for _, amount := range b.usage {
		recent += float64(amount)
	}
	b.balance, b.updated = max(b.balance+rate*now.Sub(b.updated).Seconds(), -recent), now
}

func (b *bucket) usageAt(second int64) *float32 { return &b.usage[uint64(second)%uint64(len(b.usage))] }

// buckets keeps the most recently used buckets in two generations. Keys are hashed, because clients choose their ids.
type buckets struct {
	seed maphash.Seed

	mu                sync.Mutex
	current, previous map[uint64]bucket
}

func newBuckets() *buckets { return &buckets{seed: maphash.MakeSeed(), current: map[uint64]bucket{}} }

// take removes amount from a bucket that refills by rate a second, and returns the time until its debt is repaid.
func (s *buckets) take(k bucketKey, rate, amount float64, now time.Time) time.Duration {
	id := maphash.Comparable(s.seed, k)
	s.mu.Lock()
	defer s.mu.Unlock()
	b, ok := s.current[id]
	if !ok {
		b, ok = s.previous[id]
		if !ok {
			b = bucket{balance: rate * initialCredit.Seconds(), updated: now}
		}
		if len(s.current) == generationSize {
			s.current, s.previous = map[uint64]bucket{}, s.current
		}
	}
	b.advance(now, rate)
	*b.usageAt(b.updated.Unix()) += float32(amount)
	capacity := rate * Window.Seconds()
	longest := float64(math.MaxInt32)
	b.balance = min(b.balance, capacity) - amount
	if k.kind == Request {
		b.balance = max(b.balance, -capacity)
		longest = float64(maxRequestThrottle.Milliseconds())
	}
	s.current[id] = b
	if wait := time.Duration(min(-b.balance*1000/rate, longest)) * time.Millisecond; wait >= minThrottle {
		return wait
	}
	return 0
}
