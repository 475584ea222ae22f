package partition

import (
	"sync"

	"github.com/korvet-io/korvet/internal/redis/redisio"
)

// maxTakeovers is how many takeovers use one connection at a time. If thousands began together, each step of each would
// wait behind all the others, they would time out together, and the retry would do the same.
const maxTakeovers = 32

// takeoverLimit queues takeovers by connection, so that a frozen shard holds up only its own. It is safe for concurrent
// use.
type takeoverLimit struct {
	mu     sync.Mutex
	queues map[redisio.Conn]takeoverQueue
}

type takeoverQueue struct {
	running int
	waiting []func() bool
}

// acquire calls start now or, in order of arrival, from a later release. It does not block. If start returns false, its
// turn passes on.
func (l *takeoverLimit) acquire(c redisio.Conn, start func() bool) {
	l.mu.Lock()
	if l.queues == nil {
		l.queues = map[redisio.Conn]takeoverQueue{}
	}
	q := l.queues[c]
	now := q.running < maxTakeovers
	if now {
		q.running++
	} else {
		q.waiting = append(q.waiting, start)
	}
	l.queues[c] = q
	l.mu.Unlock()
	if now && !start() {
		l.release(c)
	}
}

// release must be called once for each start that returns true.
func (l *takeoverLimit) release(c redisio.Conn) {
	for {
		if start := l.next(c); start == nil || start() {
			return
		}
	}
}

// next ends a turn and returns the takeover that inherits it, or nil.
func (l *takeoverLimit) next(c redisio.Conn) (start func() bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	q := l.queues[c]
	if len(q.waiting) == 0 {
		q.running--
	} else {
		start = q.waiting[0]
		q.waiting[0] = nil
		q.waiting = q.waiting[1:]
	}
	if q.running == 0 {
		delete(l.queues, c)
	} else {
		l.queues[c] = q
	}
	return start
}
