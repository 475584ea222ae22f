package pressure

import (
	"errors"
	"fmt"
	"time"

	"github.com/dustin/go-humanize"
)

const (
	// movablePart is the part of maxmemory below which movable records are not worth waiting for. The smallest open
	// segments never move.
	movablePart = 32
	// stuckAfter is how long a transaction must have had no room, with nothing to wait for, before it fails. Redis frees
	// dropped segments in the background.
	stuckAfter = 3 * time.Second
)

// ErrTransactionTooLarge refuses a write because only the end of its own transaction could make room for it.
var ErrTransactionTooLarge = errors.New("the transaction does not fit in Redis")

// Transaction identifies a transaction. The zero value is none.
type Transaction struct{ Producer, Serial int64 }

// blocker is a large transaction that can expect no more memory than is free now.
type blocker struct {
	held  int64     // bytes that stay in Redis until it ends
	since time.Time // when its writes began to find no room; zero while they do
}

// findBlockers returns the blockers that a snapshot shows. Those that were known before keep their time.
func findBlockers(found map[string]Topic, u Usage, known map[Transaction]blocker) map[Transaction]blocker {
	var movable int64
	held, movableAfter := map[Transaction]int64{}, map[Transaction]int64{}
	for _, t := range found {
		movable += t.Movable
		if t.Holder == (Transaction{}) {
			continue
		}
		held[t.Holder] += t.Held
		if t.Copied {
			movable += t.Held
			movableAfter[t.Holder] += t.Held
		}
	}
	blockers := map[Transaction]blocker{}
	for txn, bytes := range held {
		large := bytes >= u.Limit/largePart
		mayWait := movable-movableAfter[txn] > u.Limit/movablePart // for copies, or for other transactions
		if large && !mayWait {
			blockers[txn] = blocker{held: bytes, since: known[txn].since}
		}
	}
	return blockers
}

// noteRoom records whether a transaction's write has found room.
func (ts *topics) noteRoom(txn Transaction, found bool) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	b, blocks := ts.blockers[txn]
	if !blocks {
		return
	}
	if found {
		b.since = time.Time{}
	} else if b.since.IsZero() {
		b.since = time.Now()
	}
	ts.blockers[txn] = b
}

// checkTransaction returns ErrTransactionTooLarge, with the limit, if a transaction is stuck.
func (ts *topics) checkTransaction(txn Transaction, u Usage) error {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	b := ts.blockers[txn]
	if b.since.IsZero() || time.Since(b.since) < stuckAfter {
		return nil
	}
	held := min(b.held, u.Used) // measurements can be some percent too high
	size := func(bytes int64) string { return humanize.IBytes(uint64(bytes)) }
	return fmt.Errorf("%w: it keeps %s there until it ends, other data takes %s, and the limit is %s of a maxmemory "+
		"of %s. Abort it, and use smaller transactions or raise maxmemory",
		ErrTransactionTooLarge, size(held), size(u.Used-held), size(u.LargeLimit()), size(u.Limit))
}
