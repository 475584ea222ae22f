package remote

import (
	"sync"
	"time"

	"github.com/korvet-io/korvet/internal/storage/partition"
)

// cursorLifetime is how long a consumer counts as active after a read, at least.
const cursorLifetime = 5 * time.Second

// cursor is where a read ended, and so where a sequential consumer's next read begins.
type cursor struct {
	ref    partition.Ref
	offset int64
}

// cursors tracks the active consumers of the remote tier, with the bytes that each has asked for in sequence. It is
// safe for concurrent use.
type cursors struct {
	mu           sync.Mutex
	recent, past map[cursor]int64 // two generations
	rotated      time.Duration
}

// find returns the progress of the consumer at a cursor, 0 for a new one, and the number of active consumers.
func (c *cursors) find(at cursor, now time.Duration) (progress int64, consumers int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.recent == nil || now-c.rotated > cursorLifetime {
		c.past = c.recent
		c.recent = map[cursor]int64{}
		c.rotated = now
	}
	return max(c.recent[at], c.past[at]), max(1, len(c.recent)+len(c.past))
}

// move records that the consumer found at a cursor has read up to an offset.
func (c *cursors) move(from cursor, to, progress int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.recent, from)
	delete(c.past, from)
	c.recent[cursor{from.ref, to}] = progress
}

// aheadWindow is how many decoded bytes to read ahead for a consumer. It grows while the consumer reads on, and stays
// within its share of half the cache: beyond that, consumers evict each other's records before they are read.
func (s *ReaderSettings) aheadWindow(request, progress int64, consumers int) int64 {
	return min(s.AheadBytes, request+2*progress, s.CacheBytes/int64(2*consumers))
}
