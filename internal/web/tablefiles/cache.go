package tablefiles

import (
	"os"
	"sync"
	"time"

	"github.com/korvet-io/korvet/internal/iceberg/rewritepaths"
	"github.com/korvet-io/korvet/internal/util/lru"
)

const (
	// sweepInterval is half of the time for which the translation of a deleted file can stay in memory. It is not served
	// meanwhile, because every request opens the source.
	sweepInterval = 5 * time.Second
	// maxIdle is how long an unused translation is kept.
	maxIdle = 10 * time.Minute
	// entryBytes is the approximate memory of a cache entry without its path and content.
	entryBytes = 256
)

// translation is a file with the bucket's paths.
type translation struct {
	id   fileID
	data []byte
	etag string
	used time.Time // guarded by cache.mu
}

// outline is what is remembered of a file for longer than its translation. It holds nothing of any record.
type outline struct {
	id   fileID
	kind rewritepaths.Kind
	size int64 // of the translation; 0 until one was made
}

// cache holds translations and outlines. It is safe for concurrent use.
type cache struct {
	now func() time.Time

	mu           sync.Mutex
	translations *lru.Cache[fileID, *translation]
	outlines     *lru.Cache[string, outline] // by fileID.path
}

func newCache(translationBytes, outlineBytes int64, now func() time.Time) *cache {
	return &cache{
		now: now,
		translations: lru.New[fileID](lru.Options[*translation]{
			MaxBytes:   translationBytes,
			KeepNewest: true, // An engine reads a large file in many ranges.
			Size:       func(t *translation) int64 { return int64(entryBytes + len(t.id.path) + cap(t.data)) },
		}),
		outlines: lru.New[string](lru.Options[outline]{
			MaxBytes: outlineBytes,
			Size:     func(o outline) int64 { return int64(entryBytes + len(o.id.path)) },
		}),
	}
}

func (c *cache) outline(path string) (outline, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.outlines.Get(path)
}

func (c *cache) addOutline(o outline) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.outlines.Add(o.id.path, o)
}

func (c *cache) translation(id fileID) (*translation, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	t, ok := c.translations.Get(id)
	if ok {
		t.used = c.now()
	}
	return t, ok
}

func (c *cache) addTranslation(t *translation) {
	c.mu.Lock()
	defer c.mu.Unlock()
	t.used = c.now()
	c.translations.Add(t.id, t)
}

// sweep drops the translations that are unused, or whose source is gone. Manifests hold the bounds of columns, so an
// erasure must reach them here too, and any process may have made it.
func (c *cache) sweep() {
	c.mu.Lock()
	all := c.translations.Values()
	c.mu.Unlock()

	for _, t := range all {
		allowed := allowedIdle(t.id)

		c.mu.Lock()
		if c.now().Sub(t.used) >= allowed {
			c.translations.Remove(t.id)
		}
		c.mu.Unlock()
	}
}

// allowedIdle returns how long a translation is kept after its last use. A bucket charges for each look at a source, so
// there only a recent use shows that the source exists.
func allowedIdle(id fileID) time.Duration {
	if id.inBucket {
		return sweepInterval
	}
	if _, err := os.Stat(id.path); err != nil {
		return 0
	}
	return maxIdle
}
