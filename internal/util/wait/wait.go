// Package wait lets a goroutine sleep for a time or between retries, and lets another wake it from a wait on a channel.
package wait

import (
	"context"
	"time"
)

// Sleep returns after d, or as soon as ctx ends. It reports whether ctx is still alive.
func Sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}

// Notify sends a signal on a channel of capacity 1, unless one is pending. It never blocks.
func Notify(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// WithOptionalTimeout is context.WithTimeout for a --timeout of which 0 means no limit.
func WithOptionalTimeout(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	if timeout <= 0 {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, timeout)
}
