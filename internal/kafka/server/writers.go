package server

import "sync/atomic"

// maxIdleWriters bounds the goroutines that wait for responses to write.
const maxIdleWriters = 128

// writers runs the writes of response queues, and reuses their goroutines. A new goroutine must first grow its stack,
// which costs a quarter as much as writing a small response.
type writers struct {
	work    chan *responseQueue // unbuffered, so a queue never waits for a busy writer
	closing <-chan struct{}
	idle    atomic.Int32
}

// start has a queue written on another goroutine. It never blocks.
func (w *writers) start(q *responseQueue) {
	select {
	case w.work <- q:
	default:
		go w.run(q)
	}
}

func (w *writers) run(q *responseQueue) {
	for q != nil {
		q.write()
		q = w.next()
	}
}

// next waits for a queue to write, or returns nil if the goroutine should end.
func (w *writers) next() *responseQueue {
	idle := w.idle.Add(1)
	defer w.idle.Add(-1)
	if idle > maxIdleWriters {
		return nil
	}

	select {
	case q := <-w.work:
		return q
	case <-w.closing:
		return nil
	}
}
