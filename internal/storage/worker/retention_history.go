package worker

import (
	"context"

	"github.com/korvet-io/korvet/internal/storage/worker/tick"
)

// If a table keeps history, records expire through it: table maintenance stores the new log start in the table, and only
// then raises it in Redis. So no record that the table should keep expires before it is copied, and no failover
// returns an expired one to consumers. See docs/adr/deleted-records.md.

// heldTicks is for how many ticks expired records may wait for a copy before that is logged.
const heldTicks = 3

// historyWarnings keeps the warnings about one partition from being repeated.
type historyWarnings struct {
	heldAt    int64  // the tiered end at which expired records wait for their copy
	heldSince uint64 // when that wait began, on Redis's clock; 0 if no record waits
	held      bool   // the wait was logged
	missed    bool   // records have expired without a copy, and none was copied since
	missedAt  int64  // the tiered end at that time
}

// expireThroughTable is the last step at a partition whose table keeps history. expired is the log start that the
// topic's retention requires.
func (r *retention) expireThroughTable(ctx context.Context, t *tick.Target, z *size, expired int64) (bool, error) {
	t.Expired = expired
	if start := unwantedEnd(t, expired); start > t.Status.LogStart {
		r.warnOfMissed(t, &z.warnings, start)
		return r.raiseStart(ctx, t, start)
	}

	r.warnOfHeld(t, &z.warnings)
	if expired <= t.SealedEnd() || t.Status.Length == 0 {
		return r.roll(ctx, t, z)
	}

	if err := r.leases.ensure(ctx); err != nil {
		return false, err
	}
	if _, err := r.segments.seal(ctx, t); err != nil {
		return false, err
	}
	// No further step follows, because a very short retention would seal at each.
	return false, r.reread(ctx, t)
}

// unwantedEnd returns the offset below which expired records need not wait for the table: it would not keep them
// either, or copying is turned off.
func unwantedEnd(t *tick.Target, expired int64) int64 {
	if t.Config.RemoteCopyDisable && expired > t.Status.TieredEnd {
		return expired
	}

	cutoff, expires := t.TableCutoff()
	if !expires {
		return 0
	}
	start, _, _ := expiredStart(t, cutoff)
	return min(start, expired)
}

// warnOfMissed logs that a new log start passes records that the table lacks.
func (r *retention) warnOfMissed(t *tick.Target, w *historyWarnings, start int64) {
	copied := t.Status.TieredEnd
	logged := w.missed && w.missedAt == copied
	if start <= copied || logged {
		return
	}

	w.missed = true
	w.missedAt = copied
	reason := "they are older than the table's retention"
	if t.Config.RemoteCopyDisable {
		reason = "remote.log.copy.disable is true"
	}
	r.log.Warn("records expire without having reached the table", "topic", t.Ref.Topic, "partition", t.Ref.Partition,
		"from_offset", max(copied, t.Status.LogStart), "reason", reason)
}

// warnOfHeld logs that expired records have waited for their copy for several ticks.
func (r *retention) warnOfHeld(t *tick.Target, w *historyWarnings) {
	copied := t.Status.TieredEnd
	if t.Expired <= max(copied, t.Status.LogStart) {
		w.heldSince = 0
		return
	}

	if w.heldSince == 0 || w.heldAt != copied {
		w.heldAt = copied
		w.heldSince = t.Status.Now
		w.held = false
	}
	patience := uint64(heldTicks * r.settings.Tick.Milliseconds())
	if w.held || t.Status.Now < w.heldSince+patience {
		return
	}

	w.held = true
	r.log.Warn("expired records stay in Redis until the table has them: see korvet tables describe",
		"topic", t.Ref.Topic, "partition", t.Ref.Partition, "from_offset", max(copied, t.Status.LogStart))
}
