package validate

import (
	"context"
	"fmt"

	"golang.org/x/sync/semaphore"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
)

// Turns lets one engine commit at a time compare rows, so that memory and CPU use do not grow with the number of
// engines. It also remembers which rows were found to match, and which commits dropped unseen rows. All tables of a
// process share one, and it is safe for concurrent use.
type Turns struct {
	bytes    int64
	turn     *semaphore.Weighted
	compared *swapCache

	conflicts *conflicts
}

const (
	// minWindow and maxWindow bound the size of one read of a compared file.
	minWindow = 256 << 10
	maxWindow = 4 << 20
)

// NewTurns returns a Turns whose comparisons use about the given bytes of memory.
func NewTurns(bytes int64) *Turns {
	return &Turns{bytes: bytes, turn: semaphore.NewWeighted(1), compared: newSwapCache(), conflicts: newConflicts()}
}

// take waits for the turn. The caller ends it by calling done.
func (t *Turns) take(ctx context.Context) (done func(), err error) {
	if err := t.turn.Acquire(ctx, 1); err != nil {
		return nil, fmt.Errorf("%w: timed out waiting for another commit's row comparison: %w", chain.ErrConflict, err)
	}
	return func() { t.turn.Release(1) }, nil
}

// window returns the read size for each of a number of open files, or 0 if there are too many.
func (t *Turns) window(files int) int {
	w := min(t.bytes/int64(max(files, 1)), maxWindow)
	if w < minWindow {
		return 0
	}
	return int(w)
}
