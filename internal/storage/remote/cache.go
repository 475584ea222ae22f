package remote

import (
	"math"
	"sync"

	"github.com/hashicorp/golang-lru/v2/simplelru"
)

// cache is an LRU cache that is bounded in bytes and shares one load among concurrent readers of a key. An entry that
// is still loading has no weight. The newest entry is kept even if it exceeds the limit, because a reader is about to
// use it. It is safe for concurrent use.
type cache[K comparable, V any] struct {
	mu       sync.Mutex
	maxBytes int64
	used     int64
	// Each cached entry is in one of these lists. All spent entries are evicted before any active one.
	active, spent *simplelru.LRU[K, *entry[K, V]]

	onResize func(used int64) // may be nil
	onFree   func(V)          // called once a value is both evicted and released; may be nil
}

// entry is a cached or loading value. value, err and weight are set before ready is closed.
type entry[K comparable, V any] struct {
	key    K
	ready  chan struct{}
	value  V
	err    error
	weight int64

	// Guarded by the cache's lock.
	refs    int
	evicted bool
}

func newCache[K comparable, V any](maxBytes int64) *cache[K, V] {
	c := &cache[K, V]{maxBytes: maxBytes}
	c.active, _ = simplelru.NewLRU[K, *entry[K, V]](math.MaxInt, nil) // fails only for size 0
	c.spent, _ = simplelru.NewLRU[K, *entry[K, V]](math.MaxInt, nil)
	return c
}

// acquire returns the entry of a key, which the caller must release. If fresh is true, the caller must also load the
// value and call complete.
func (c *cache[K, V]) acquire(k K) (e *entry[K, V], fresh bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e, cached := c.active.Get(k)
	if !cached {
		e, cached = c.spent.Peek(k)
		if cached {
			c.spent.Remove(k)
		} else {
			e = &entry[K, V]{key: k, ready: make(chan struct{})}
		}
		c.active.Add(k, e)
	}
	e.refs++
	return e, !cached
}

// markSpent makes a value one of the first to be evicted, unless it is used again. Under plain LRU, sequential readers
// would keep the blocks that they have passed and evict the ones that were read ahead for them.
func (c *cache[K, V]) markSpent(k K) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e, ok := c.active.Peek(k); ok {
		c.active.Remove(k)
		c.spent.Add(k, e)
		return
	}
	c.spent.Get(k) // if it is already spent, it becomes the most recently spent
}

// release drops a reference that acquire returned.
func (c *cache[K, V]) release(e *entry[K, V]) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e.refs--
	c.freeIfUnusedLocked(e)
}

func (c *cache[K, V]) freeIfUnusedLocked(e *entry[K, V]) {
	if e.evicted && e.refs == 0 && e.err == nil && c.onFree != nil {
		c.onFree(e.value)
	}
}

// has reports whether a key is cached or loading. It does not count as a use.
func (c *cache[K, V]) has(k K) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.active.Contains(k) || c.spent.Contains(k)
}

// complete stores the result of a load and wakes its readers. A failure is not cached.
func (c *cache[K, V]) complete(e *entry[K, V], v V, weight int64, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e.value, e.err = v, err
	e.weight = weight
	close(e.ready)
	if err != nil {
		c.evictLocked(e)
		return
	}
	c.used += weight
	c.shrinkLocked(e)
}

// setLimit changes the size of the cache, in bytes.
func (c *cache[K, V]) setLimit(maxBytes int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.maxBytes = maxBytes
	c.shrinkLocked(nil)
}

// shrinkLocked evicts entries until the cache is within its limit or has no more candidates. newest may be nil.
func (c *cache[K, V]) shrinkLocked(newest *entry[K, V]) {
	for _, list := range [...]*simplelru.LRU[K, *entry[K, V]]{c.spent, c.active} {
		for c.used > c.maxBytes {
			e := evictionCandidate(list, newest)
			if e == nil {
				break
			}
			c.evictLocked(e)
		}
	}
	if c.onResize != nil {
		c.onResize(c.used)
	}
}

// evictionCandidate returns the least recently used entry that is loaded and older than newest, or nil.
func evictionCandidate[K comparable, V any](list *simplelru.LRU[K, *entry[K, V]], newest *entry[K, V]) *entry[K, V] {
	_, oldest, ok := list.GetOldest()
	if !ok || oldest == newest {
		return nil
	}
	if oldest.weight > 0 {
		return oldest
	}
	for _, e := range list.Values() { // copies the list, but only when the oldest entry is still loading
		if e == newest {
			break
		}
		if e.weight > 0 {
			return e
		}
	}
	return nil
}

func (c *cache[K, V]) evictLocked(e *entry[K, V]) {
	if e.evicted {
		return
	}
	c.active.Remove(e.key)
	c.spent.Remove(e.key)
	c.used -= e.weight
	e.evicted = true
	c.freeIfUnusedLocked(e)
}
