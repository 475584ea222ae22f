package partition

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/storage/batchcache"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// sharedTailAge is how long a batch of the shared layout stays cached although the worker seals its segment, so that
// tailing consumers need no GET.
const sharedTailAge = 30 * time.Second

// readCache is what a partition keeps in memory to speed up reads. The partition adds its appends and drops what was
// removed from the log; readers use it without the partition's lock.
type readCache struct {
	batches   *batchcache.Log[encoding]
	positions positions
	holes     atomic.Bool // the log has missing offsets, from compaction or a manual trim

	// Guarded by Partition.mu.
	server     redisio.Identity // the server whose log is cached
	compaction compactionPass   // the latest one seen
	appended   int64            // stream entries that this process has appended
	notOpen    int64            // appended less the length of the open segment; it rises only if entries leave that segment
	open       int64            // the number of the open segment that notOpen refers to
	measured   bool             // notOpen takes the entries from before the last clear into account
}

// bindTo empties the cache if it was filled from another Redis server.
func (c *readCache) bindTo(server redisio.Identity) {
	if c.server != server {
		c.server = server
		c.clear()
		c.positions.reset()
	}
}

// clear drops all batches, and keeps reads in progress from adding theirs.
func (c *readCache) clear() {
	c.batches.Clear()
	c.notOpen, c.measured = c.appended, false
}

// add stamps a committed group's batches with offset, epoch and time, and caches them.
func (c *readCache) add(g *appendGroup, epoch int32) {
	c.appended += int64(g.entries)
	for i := range g.items {
		pb := g.items[i].first
		if !pb.singleEntry() { // otherwise it was stamped before it was sent
			pb.stamp(g.items[i].base, epoch, g.append.Ms)
		}
		var keepUntil time.Duration
		if pb.upload != nil {
			keepUntil = g.sentAt + sharedTailAge
		}
		c.batches.AppendAfterGap(g.items[i].gap, pb.opt.Buffer, pb.batch.Raw, keepUntil)
	}
}

// compactionPass identifies a pass by the offset and the time at which it ended.
type compactionPass struct {
	end int64
	ms  uint64
}

// compacted drops the records that a new pass may have removed.
func (c *readCache) compacted(pass compactionPass) {
	if pass != c.compaction {
		c.compaction = pass
		c.holes.Store(true)
		c.dropLocal(pass.end)
	}
}

// dropLocal drops the batches that begin below an offset, except for those from the remote tier.
func (c *readCache) dropLocal(below int64) {
	c.batches.RetireAppended(below)
	c.batches.DropLoaded(below, encoding.local)
}

// freeBelow frees the memory of batches below the local start, which neither reads from Redis nor a repair need.
func (c *readCache) freeBelow(localStart int64) {
	c.batches.DropAppended(localStart)
	c.batches.DropLoaded(localStart, encoding.local)
}

// appendedRange brackets readCache.appended at the moment when Redis ran a command.
type appendedRange struct{ least, most int64 }

// checkLength drops the batches from Redis if the open segment is shorter than the appends explain. A manual XTRIM
// shows only in that length, and does not say which entries are gone. open is the segment's number.
func (c *readCache) checkLength(open, length int64, at appendedRange) {
	rolled := open != c.open
	c.open = open
	switch short := at.least-length > c.notOpen; {
	case short && rolled: // by the storage worker, which hides any trim
		c.batches.ExpireAppended()
		c.batches.DropLoaded(maxOffset, encoding.local)
	case short:
		c.dropLocal(maxOffset)
	case !c.measured, at.most-length < c.notOpen: // the removal of uncounted entries would not have shown
		c.batches.DropLoaded(maxOffset, encoding.local)
	default:
		return
	}
	c.notOpen, c.measured = at.least-length, true
}

// sealed restarts the count of checkLength after the leader's own roll.
func (c *readCache) sealed(segment int64, trimmed bool) {
	c.notOpen = c.appended
	c.open = segment + 1
	if trimmed {
		c.dropLocal(maxOffset)
	}
}

// CacheUsage returns the memory of the batch cache.
func (m *Manager) CacheUsage() batchcache.Usage { return m.env.cache.Usage() }

// LendToCache sets the bytes that the batch cache may use in addition to Settings.TailCacheBytes.
func (m *Manager) LendToCache(bytes int64) { m.env.cache.Lend(bytes) }

// positions caches the entry ids at which recent reads ended, so that the next read needs no seek. It also caches entry
// sizes.
type positions struct {
	mu     sync.Mutex
	known  [16]position
	oldest int // the element of known to replace next
	sizes  redisstream.SizeCache
}

// position records that the entries from offset next on have ids above id.
type position struct {
	next int64
	id   redisstream.ID
}

// find returns the id that precedes the entry at an offset, or zero if it is not cached.
func (p *positions) find(offset int64) redisstream.ID {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, k := range p.known {
		if k.next == offset {
			return k.id
		}
	}
	return redisstream.ID{}
}

// save records a position. A read that passed no entry has a zero id, which must not replace a known one.
func (p *positions) save(next int64, id redisstream.ID) {
	if id == (redisstream.ID{}) {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for i := range p.known {
		if p.known[i].next == next {
			p.known[i].id = id
			return
		}
	}
	p.known[p.oldest] = position{next, id}
	p.oldest = (p.oldest + 1) % len(p.known)
}

// reset drops all positions. Call it when the log has been replaced.
func (p *positions) reset() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.known = [16]position{}
	p.sizes.Reset()
}
