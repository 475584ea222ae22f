package server

import (
	"container/list"
	"context"
	"sync"
)

// Pool bounds the memory of frames in transit between the broker and its clients. It is safe for concurrent use.
//
// The client decides how long such memory is held, so three rules keep stalled clients from starving the others:
//   - An eighth of the pool is reserved for responsive connections, which have completed a transfer before.
//   - Waiters are served from both ends of the queue in turn. A newcomer does not wait for a whole backlog of stalled
//     clients, and the oldest waiter still advances.
//   - While there are waiters, the watchdog closes connections that hold memory and make no progress.
type Pool struct {
	growthLimit int // of general.used; the rest is kept for new leases

	mu                sync.Mutex
	general, reserved account
	waiters           list.List // of *waiter, oldest first
	newestNext        bool
}

type account struct{ used, max int }

func (a *account) fits(n int) bool { return a.used+n <= a.max }

type waiter struct {
	size    int
	granted chan struct{}
}

// NewPool returns a pool of the given size in bytes.
func NewPool(size int) *Pool {
	return &Pool{growthLimit: size / 8 * 5, general: account{max: size - size/8}, reserved: account{max: size / 8}}
}

// Lease is memory taken from a Pool. The zero value holds nothing. A lease is used by one goroutine at a time.
type Lease struct {
	pool    *Pool
	account *account
	size    int
}

// TryAcquire takes n bytes if that needs no wait. A request larger than the pool gets all of its general part.
func (p *Pool) TryAcquire(n int, responsive bool) (Lease, bool) {
	n = min(n, p.general.max)
	p.mu.Lock()
	defer p.mu.Unlock()
	from := &p.general
	if p.waiters.Len() > 0 || !from.fits(n) {
		from = &p.reserved
		if !responsive || !from.fits(n) {
			return Lease{}, false
		}
	}
	from.used += n
	return Lease{p, from, n}, true
}

// Acquire queues for n bytes. It fails only when ctx ends.
func (p *Pool) Acquire(ctx context.Context, n int) (Lease, error) {
	w := &waiter{size: min(n, p.general.max), granted: make(chan struct{})}
	p.mu.Lock()
	queued := p.waiters.PushBack(w)
	p.grantLocked()
	p.mu.Unlock()
	select {
	case <-w.granted:
	case <-ctx.Done():
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	select {
	case <-w.granted:
		return Lease{p, &p.general, w.size}, nil
	default:
		p.waiters.Remove(queued)
		p.grantLocked()
		return Lease{}, ctx.Err()
	}
}

func (p *Pool) grantLocked() {
	for p.waiters.Len() > 0 {
		next := p.waiters.Front()
		if p.newestNext {
			next = p.waiters.Back()
		}
		w := next.Value.(*waiter)
		if !p.general.fits(w.size) {
			return
		}
		p.general.used += w.size
		p.waiters.Remove(next)
		p.newestNext = !p.newestNext
		close(w.granted)
	}
}

// Used returns the bytes that are leased.
func (p *Pool) Used() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.general.used + p.reserved.used
}

// Spare returns the bytes by which leases may grow now.
func (p *Pool) Spare() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.spareLocked()
}

func (p *Pool) spareLocked() int {
	if p.waiters.Len() > 0 {
		return 0
	}
	return max(p.growthLimit-p.general.used, 0)
}

// Contended reports whether anyone waits for memory. A nil pool is never contended.
func (p *Pool) Contended() bool {
	if p == nil {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.waiters.Len() > 0
}

// Size returns the bytes held.
func (l *Lease) Size() int { return l.size }

// Grow extends the lease towards size bytes, as far as the pool has memory to spare. It never waits.
func (l *Lease) Grow(size int) {
	if l.pool == nil || size <= l.size || l.account != &l.pool.general {
		return
	}
	l.pool.mu.Lock()
	defer l.pool.mu.Unlock()
	more := min(size-l.size, l.pool.spareLocked())
	l.account.used += more
	l.size += more
}

// Resize records the bytes that the holder really uses. They are allocated already, so this may overdraw the pool.
func (l *Lease) Resize(size int) {
	if l.pool == nil || size == l.size {
		return
	}
	l.pool.mu.Lock()
	defer l.pool.mu.Unlock()
	l.account.used += size - l.size
	l.size = size
	l.pool.grantLocked()
}

// Release returns the memory to the pool. Further calls do nothing.
func (l *Lease) Release() {
	l.Resize(0)
	*l = Lease{}
}
