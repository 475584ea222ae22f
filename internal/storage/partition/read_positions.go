package partition

import (
	"sync"

	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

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
