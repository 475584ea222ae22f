package copying

import (
	"context"
	"io"
	"math"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

// burstInterval is how far uploads may run ahead of the rate limit.
const burstInterval = 100 * time.Millisecond

// burstBytes returns the burst size for a rate limit, which is also the most that one read may return.
func burstBytes(perSecond int64) int {
	return int(max(1, min(float64(perSecond)*burstInterval.Seconds(), math.MaxInt32)))
}

// byteLimiter is the upload rate limit that all copies and merges share.
type byteLimiter struct {
	mu     sync.Mutex // keeps a change of the limit from shrinking the burst below another reader's reservation
	bucket rate.Limiter
}

// reserve applies the current limit and returns how long to wait before sending n bytes, at most one burst.
func (l *byteLimiter) reserve(now time.Time, n int, perSecond int64) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.bucket.SetLimitAt(now, rate.Limit(perSecond))
	l.bucket.SetBurstAt(now, burstBytes(perSecond))
	return l.bucket.ReserveN(now, n).DelayFrom(now)
}

// Throttle returns a reader that shares the copier's rate limit, for other uploads such as merges.
func (c *Copier) Throttle(ctx context.Context, r io.Reader) io.Reader {
	return &throttledReader{ctx: ctx, copier: c, from: r}
}

// throttledReader reads no faster than Settings.MaxBytesPerSecond allows, and counts the bytes.
type throttledReader struct {
	ctx    context.Context
	copier *Copier
	from   io.Reader
	bytes  int64
}

func (r *throttledReader) Read(p []byte) (int, error) {
	c := r.copier
	limit := c.Settings().MaxBytesPerSecond
	if limit > 0 {
		p = p[:min(len(p), burstBytes(limit))]
	}
	n, err := r.from.Read(p)
	r.bytes += int64(n)
	if limit > 0 && n > 0 {
		if delay := c.limiter.reserve(c.now(), n, limit); delay > 0 {
			if !c.sleep(r.ctx, delay) {
				return 0, context.Cause(r.ctx)
			}
		}
	}
	return n, err
}
