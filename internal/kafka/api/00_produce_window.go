package api

import (
	"sync"
	"time"

	"github.com/korvet-io/korvet/internal/storage/partition"
)

const (
	// producerWindow is how many requests a producer has in flight by default, and at most if it is idempotent.
	producerWindow = 5
	// fullBatchBytes is the least that a full batch of the default 16 KiB holds before compression.
	fullBatchBytes = 8 << 10
	// A request is large if one batch or all its batches of shared topics reach these sizes. A window of such requests
	// is fast enough on L0.
	largeBatchBytes   = 128 << 10
	largeRequestBytes = 1 << 20
	// idleAfter is the pause after the last response which shows that the producer has no backlog.
	idleAfter = 100 * time.Millisecond
	// blockedFor is how long a connection counts as blocked after its last backlog. If the backlog then returns, it
	// waits for one upload.
	blockedFor = 30 * time.Second
)

// requestWindow finds out whether a connection's producer is limited by the latency of L0: it has a backlog of full but
// small batches for one partition, and sends the next only after a response. It sees the requests with batches of
// shared topics. It is safe for concurrent use.
type requestWindow struct {
	mu           sync.Mutex
	inFlight     int
	peak         int  // of inFlight, since the current runs began
	deep         bool // the producer has had more than producerWindow requests in flight
	answeredAt   time.Time
	blockedUntil time.Time

	// Each partition's number of consecutive requests with a full batch, up to the previous and the current request.
	previous, current map[partition.Ref]int
	longest           int // in current
}

// begin records the arrival of a request and reports whether the connection is blocked. end must follow.
func (w *requestWindow) begin(now time.Time, large bool) (blocked bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	idle := w.inFlight == 0 && now.Sub(w.answeredAt) > idleAfter
	w.inFlight++
	w.deep = w.deep || w.inFlight > producerWindow
	if idle || large || w.longest == 0 {
		clear(w.current)
		w.longest, w.peak = 0, 0
	}
	// Producers are configured for either the default window or a single request. Other counts leave room for more.
	oneAtATime := w.peak == 1 && w.inFlight == 1
	windowFull := w.peak == producerWindow || oneAtATime
	switch {
	case large || w.deep:
		w.blockedUntil = time.Time{}
	case w.longest >= producerWindow && (windowFull || now.Before(w.blockedUntil)):
		w.blockedUntil = now.Add(blockedFor)
	}
	clear(w.previous)
	w.previous, w.current = w.current, w.previous
	w.longest = 0
	w.peak = max(w.peak, w.inFlight)
	return now.Before(w.blockedUntil)
}

// addFull records a full batch of the request that began last.
func (w *requestWindow) addFull(ref partition.Ref) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.current == nil {
		w.current = map[partition.Ref]int{}
	}
	run := w.previous[ref] + 1
	w.current[ref] = run
	w.longest = max(w.longest, run)
}

// end records that a request is about to be answered.
func (w *requestWindow) end(now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.inFlight--
	w.answeredAt = now
}
