package partition

import (
	"sync"

	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// maxTakeovers is how many takeovers use one connection at a time. If thousands began together, each step of each would wait
// behind all the others, they would time out together, and the retry would do the same.
const maxTakeovers = 32

// takeoverLimit queues takeovers by connection, so that a frozen shard holds up only its own. It is safe for concurrent use.
type takeoverLimit struct {
	mu     sync.Mutex
	queues map[redisstream.Conn]takeoverQueue
}

type takeoverQueue struct {
	running int
	waiting []func()
}

// acquire calls start now or, in order of arrival, from a later release. It does not block.
func (l *takeoverLimit) acquire(c redisstream.Conn, start func()) {
	l.mu.Lock()
	q := l.queues[c]
	q.waiting = append(q.waiting, start)
	l.advanceAndUnlock(c, q)
}

// release must be called once for each start.
func (l *takeoverLimit) release(c redisstream.Conn) {
	l.mu.Lock()
	q := l.queues[c]
	q.running--
	l.advanceAndUnlock(c, q)
}

func (l *takeoverLimit) advanceAndUnlock(c redisstream.Conn, q takeoverQueue) {
	start := func() {}
	if q.running < maxTakeovers && len(q.waiting) > 0 {
		start, q.waiting[0] = q.waiting[0], nil
		q.running, q.waiting = q.running+1, q.waiting[1:]
	}
	if l.queues == nil {
		l.queues = map[redisstream.Conn]takeoverQueue{}
	}
	if l.queues[c] = q; q.running == 0 {
		delete(l.queues, c)
	}
	l.mu.Unlock()
	start()
}
