package group

import (
	"errors"
	"time"
)

// CheckTxnCommit is CheckCommit for offsets in a transaction (KIP-447). These are accepted during a rebalance, and from
// producers that name no member.
func (g *Group) CheckTxnCommit(now time.Time, m MemberRef) error {
	if m.Generation < 0 && m.MemberID == "" && m.InstanceID == "" && g.Size() > 0 && g.Type() != Share {
		return nil
	}
	if err := g.CheckCommit(now, m, true); !errors.Is(err, ErrRebalanceInProgress) {
		return err
	}
	return nil
}
