package group

import "time"

// deadlines are a member's timeouts. The member is removed at the earliest. Zero means not running.
type deadlines struct {
	sessionDeadline   time.Time // to send a heartbeat
	rebalanceDeadline time.Time // to revoke partitions
	joinDeadline      time.Time // classic: to rejoin
	syncDeadline      time.Time // classic: to fetch its assignment
}

// deadline returns the earliest deadline, or zero.
func (d *deadlines) deadline() time.Time {
	var first time.Time
	for _, t := range [...]time.Time{d.sessionDeadline, d.rebalanceDeadline, d.joinDeadline, d.syncDeadline} {
		first = earlier(first, t)
	}
	return first
}

// earlier returns the earlier of two times, where zero means never.
func earlier(a, b time.Time) time.Time {
	bIsEarlier := !b.IsZero() && b.Before(a)
	if a.IsZero() || bIsEarlier {
		return b
	}
	return a
}

// timers sets the deadlines of a group's members.
type timers struct {
	// due is no later than any member's next deadline, or zero if there is none. It may be earlier, because heartbeats
	// postpone deadlines without updating it.
	due time.Time
}

// set sets one of a member's deadlines.
func (t *timers) set(deadline *time.Time, at time.Time) {
	*deadline = at
	t.due = earlier(t.due, at)
}

// restart restarts a member's session and its other running timeouts.
func (t *timers) restart(now time.Time, m *member, session time.Duration) {
	t.set(&m.sessionDeadline, now.Add(session))
	for _, deadline := range []*time.Time{&m.rebalanceDeadline, &m.joinDeadline, &m.syncDeadline} {
		if !deadline.IsZero() {
			t.set(deadline, now.Add(m.rebalance))
		}
	}
}

// limitRevocation restarts a member's rebalance timeout if it is revoking, and stops it otherwise.
func (t *timers) limitRevocation(now time.Time, m *member, revoking bool) {
	if revoking {
		t.set(&m.rebalanceDeadline, now.Add(m.rebalance))
	} else {
		m.rebalanceDeadline = time.Time{}
	}
}
