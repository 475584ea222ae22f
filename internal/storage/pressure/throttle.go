package pressure

import (
	"context"
	"time"
)

const (
	// maxDelay bounds the delay of one request. Five requests in flight stay below a client's default timeout of 30 s.
	maxDelay = 5 * time.Second
	// step is how often a waiting write checks whether the rate has changed, and how much unused time is carried over.
	step = 10 * time.Millisecond
	// recordOverhead is what Redis needs for an entry beside the record's bytes.
	recordOverhead = 32
)

// Cost estimates the Redis memory that a batch of records takes, from their uncompressed size.
func Cost(records, bytes int) int64 { return int64(bytes + bytes/8 + records*recordOverhead) }

// Throttle delays writes, first come first served, as Redis's memory runs out. It never refuses one: that is left to
// Redis, so that the partition sees every failed batch and keeps producers' sequences in order. It is safe for concurrent use.
type Throttle struct {
	monitor *Monitor
	delayed func(time.Duration)

	turn chan struct{} // held by the write at the head of the queue
	paid time.Time     // until when earlier writes have used up the rate; guarded by turn
}

// NewThrottle returns a throttle that reports each delay to delayed, which must not block.
func NewThrottle(m *Monitor, delayed func(time.Duration)) *Throttle {
	return &Throttle{monitor: m, delayed: delayed, turn: make(chan struct{}, 1)}
}

// Admit returns when a write of cost bytes may go to Redis, when its request, received at the given time, has waited
// maxDelay, or when ctx ends. Done must follow.
func (t *Throttle) Admit(ctx context.Context, received time.Time, cost int64) {
	defer t.monitor.add(cost, 0)
	if !t.monitor.estimate().Throttled() {
		return
	}
	began := time.Now()
	ctx, cancel := context.WithDeadline(ctx, received.Add(maxDelay))
	defer cancel()
	select {
	case t.turn <- struct{}{}:
		t.pace(ctx, float64(cost))
		<-t.turn
	case <-ctx.Done():
	}
	t.delayed(time.Since(began))
}

// Done reports that an admitted write has ended.
func (t *Throttle) Done(cost int64) { t.monitor.add(-cost, cost) }

// pace waits until the rate, which changes meanwhile, has covered bytes.
func (t *Throttle) pace(ctx context.Context, bytes float64) {
	if earliest := time.Now().Add(-step); t.paid.Before(earliest) {
		t.paid = earliest
	}
	for bytes > 0 && ctx.Err() == nil {
		rate := t.monitor.estimate().rate()
		t.paid = t.paid.Add(min(step, time.Duration(bytes/rate*float64(time.Second))))
		bytes -= rate * step.Seconds()
		if wait := time.Until(t.paid); wait > 0 {
			sleep(ctx, wait)
		}
	}
}
