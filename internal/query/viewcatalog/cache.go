package viewcatalog

import (
	"crypto/sha256"
	"sync"

	"github.com/korvet-io/korvet/internal/util/lru"
)

const (
	cacheBytes = 4 << 20
	// entryBytes is about what an entry or an item takes besides its texts.
	entryBytes = 64
)

// cache remembers what DuckDB has said about texts, which saves a dashboard one of its two turns at the engine. It is safe for
// concurrent use.
type cache[V any] struct {
	mu      sync.Mutex
	entries *lru.Cache[[sha256.Size]byte, V]
}

func newCache[T any](size func(T) int) *cache[[]T] {
	return &cache[[]T]{entries: lru.New[[sha256.Size]byte](lru.Options[[]T]{MaxBytes: cacheBytes, Size: func(items []T) int64 {
		bytes := entryBytes
		for _, item := range items {
			bytes += entryBytes + size(item)
		}
		return int64(bytes)
	}})}
}

// get returns the value for a text, which the caller must not modify. It does not remember errors.
func (c *cache[V]) get(text string, find func() (V, error)) (V, error) {
	key := sha256.Sum256([]byte(text))
	c.mu.Lock()
	value, isKnown := c.entries.Get(key)
	c.mu.Unlock()
	if isKnown {
		return value, nil
	}

	value, err := find()
	if err == nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.entries.Add(key, value)
	}
	return value, err
}
