package wait

import (
	"context"
	"time"
)

// Backoff gives the pauses between the attempts of one operation. They begin at First and double up to Max. If Max is
// not above First, they are all First. A copy of an unused Backoff starts a new series.
type Backoff struct {
	First, Max time.Duration

	last time.Duration // 0 before the first pause
}

// Next returns the next pause.
func (b *Backoff) Next() time.Duration {
	b.last = max(b.First, min(2*b.last, b.Max))
	return b.last
}

// Sleep waits for the next pause, or until ctx ends. It reports whether ctx is still alive.
func (b *Backoff) Sleep(ctx context.Context) bool { return Sleep(ctx, b.Next()) }

// Reset starts the series again, after a success.
func (b *Backoff) Reset() { b.last = 0 }
