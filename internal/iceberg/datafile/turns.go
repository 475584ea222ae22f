package datafile

import "time"

// timeSlice is how long encoding or decoding goes on before it yields.
const timeSlice = 500 * time.Microsecond

// Turns keeps the goroutines that encode or decode from delaying requests: it limits how many work on a page at once,
// and makes them yield. It is safe for concurrent use. A nil *Turns does neither.
type Turns struct {
	free  chan time.Duration // for each free turn, the work that was done in it since it last yielded
	yield func()
}

// NewTurns lets n goroutines work at once. They call yield after each time slice.
func NewTurns(n int, yield func()) *Turns {
	t := &Turns{free: make(chan time.Duration, n), yield: yield}
	for range n {
		t.free <- 0
	}
	return t
}

// Do waits for a turn and calls work, which must not block.
func (t *Turns) Do(work func()) {
	if t == nil {
		work()
		return
	}

	worked := <-t.free
	defer func() { t.free <- worked }()
	if worked >= timeSlice {
		t.yield()
		worked = 0
	}

	began := time.Now()
	work()
	worked += time.Since(began)
}

// yieldIfDue is for work that may block, and so cannot hold a turn. It yields if the time slice that began at a time is
// over, and returns when the current one began.
func (t *Turns) yieldIfDue(began time.Time) time.Time {
	if t == nil || time.Since(began) < timeSlice {
		return began
	}

	t.yield()
	return time.Now()
}
