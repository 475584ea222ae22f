package groupcoord

import (
	"cmp"
	"errors"
	"log/slog"
	"maps"
	"slices"

	"github.com/korvet-io/korvet/internal/coordinator/group"
	"github.com/korvet-io/korvet/internal/metadata"
)

// op is an item of a group's write queue. An op without changes is a barrier: done runs once earlier ops are stored.
type op struct {
	set           []Offset         // a commit
	removed       []TopicPartition // offsets to remove
	transactional bool             // set comes from a transaction
	save          *group.Changes
	pending       *pendingWrite
	remove        bool                      // deletes the whole group
	check         bool                      // verifies that the claim is still the newest
	done          func(e *entry, err error) // called once, with the lock held
}

func (o *op) commits() bool { return len(o.set) > 0 || len(o.removed) > 0 }
func (o *op) writes() bool  { return o.commits() || o.save != nil || o.remove || o.pending != nil }

// maxBatch bounds the offsets that are merged into one write. A larger commit is written alone.
const maxBatch = 10_000

// push queues an op, and starts the writer if it is not running.
func (e *entry) push(o *op) {
	if o.save != nil {
		e.saves++
	}
	e.queue = append(e.queue, o)
	if !e.writing {
		e.writing = true
		e.c.wg.Add(1)
		go e.write()
	}
}

// write stores queued ops until the queue is empty.
func (e *entry) write() {
	defer e.c.wg.Done()
	for {
		e.mu.Lock()
		batch := e.take()
		if len(batch) == 0 { // the entry was evicted
			e.writing = false
			e.mu.Unlock()
			return
		}
		e.orderCommits(batch)
		if w := batch[0].pending; w != nil && w.marker != nil {
			w.PendingChanges = e.resolve(w.marker)
		}
		e.began, e.storing = e.c.Now(), batch
		claimed, token := e.claimed, e.token
		e.mu.Unlock()
		err := e.store(claimed, token, batch)
		e.mu.Lock()
		e.storing = nil
		e.stored(batch, err)
		if len(e.queue) == 0 {
			e.writing = false
			e.afterEvent()
			e.unlock()
			return
		}
		e.unlock()
	}
}

// take dequeues the next batch: consecutive commits, consecutive saves, or a single other op.
func (e *entry) take() []*op {
	n, offsets := 0, 0
	for n < len(e.queue) {
		o := e.queue[n]
		if n > 0 && (!canBatch(e.queue[0], o) || offsets+len(o.set)+len(o.removed) > maxBatch) {
			break
		}
		offsets += len(o.set) + len(o.removed)
		n++
	}
	batch := e.queue[:n:n]
	e.queue = e.queue[n:]
	if len(e.queue) == 0 {
		e.queue = nil
	}
	return batch
}

func canBatch(a, b *op) bool {
	switch {
	case a.remove || b.remove || a.pending != nil || b.pending != nil:
		return false
	case a.commits():
		return b.commits()
	default: // saves and barriers
		return !b.commits()
	}
}

// store stores a batch, first claiming the group if it is new.
func (e *entry) store(claimed bool, token Token, batch []*op) error {
	c := e.c
	if w := batch[0].pending; w != nil {
		return e.storePending(claimed, token, w)
	}
	if !batch[0].commits() && !batch[0].remove && mergeSaves(batch) == nil {
		return e.check(claimed, token, batch)
	}
	if !claimed {
		var err error
		token, err = e.claimNew()
		if err != nil {
			return err
		}
	}
	began := c.Now()
	switch {
	case batch[0].remove:
		return c.Store.Delete(c.work, e.name, token)
	case batch[0].commits():
		set, removed := mergeCommits(batch)
		err := c.Store.Commit(c.work, e.name, token, set, removed)
		c.Observer.Committed(len(set), c.Now().Sub(began), err)
		return err
	default:
		err := c.Store.Save(c.work, e.name, token, mergeSaves(batch))
		c.Observer.Saved(c.Now().Sub(began), err)
		return err
	}
}

// check verifies the claim if an op in the batch asks for it. For an unclaimed group it verifies that nothing has been
// stored since the load. A bare claim does not count: it is left by a coordinator whose next step failed.
func (e *entry) check(claimed bool, token Token, batch []*op) error {
	if !slices.ContainsFunc(batch, func(o *op) bool { return o.check }) {
		return nil
	}
	if claimed {
		return e.c.Store.CheckClaim(e.c.work, e.name, token)
	}
	found, err := e.c.Store.Exists(e.c.work, e.name)
	if err == nil && found {
		err = ErrStale
	}
	return err
}

// claimNew claims a group that had no stored state. If it has some by now, this entry is out of date: the result is
// ErrStale.
func (e *entry) claimNew() (Token, error) {
	token, found, err := e.c.Store.Claim(e.c.work, e.name)
	if err != nil {
		return 0, err
	}
	if found.Group.Group != nil || len(found.Offsets) > 0 || len(found.Pending) > 0 {
		return 0, ErrStale
	}
	e.mu.Lock()
	e.setClaim(token, found.Writers)
	e.orderCommits(e.storing)
	e.mu.Unlock()
	return token, nil
}

// setClaim records the entry's claim, and the writers before it.
func (e *entry) setClaim(token Token, earlier Writers) {
	e.token, e.claimed = token, true
	e.writers = append(Writers{token}, earlier...)
}

// mergeCommits merges a batch of commits. The last change to a partition wins.
func mergeCommits(batch []*op) (set []Offset, removed []TopicPartition) {
	if len(batch) == 1 {
		return batch[0].set, batch[0].removed
	}
	last := map[TopicPartition]*Offset{} // nil: removed
	for _, o := range batch {
		for i := range o.set {
			last[o.set[i].TopicPartition] = &o.set[i]
		}
		for _, p := range o.removed {
			last[p] = nil
		}
	}
	for p, o := range last {
		if o == nil {
			removed = append(removed, p)
		} else {
			set = append(set, *o)
		}
	}
	return set, removed
}

// mergeSaves merges a batch's saves. It returns nil if there are none.
func mergeSaves(batch []*op) *group.Changes {
	var all *group.Changes
	for _, o := range batch {
		switch {
		case o.save == nil:
		case all == nil:
			all = o.save
		default:
			all = mergeChanges(all, o.save)
		}
	}
	return all
}

func mergeChanges(a, b *group.Changes) *group.Changes {
	all := &group.Changes{Generation: b.Generation, Group: a.Group, Members: map[string][]byte{}}
	if b.Group != nil {
		all.Group = b.Group
	}
	maps.Copy(all.Members, a.Members)
	maps.Copy(all.Members, b.Members)
	for _, id := range b.Gone {
		delete(all.Members, id)
		all.Gone = append(all.Gone, id)
	}
	for _, id := range a.Gone {
		if _, again := all.Members[id]; !again {
			all.Gone = append(all.Gone, id)
		}
	}
	return all
}

// stored applies a batch's outcome and completes its ops.
func (e *entry) stored(batch []*op, err error) {
	if e.mayBeAhead() { // This batch may have been the first to reach the new server.
		err = cmp.Or(err, errRedisChanged)
	}

	keep := err == nil || unchangedAfter(batch, err) && !e.mayBeAhead()
	if err != nil || slices.ContainsFunc(batch, (*op).writes) {
		e.c.Observer.Stored(err)
	}
	if err != nil {
		level := slog.LevelWarn
		if metadata.Refused(err) { // the Observer logs this once for all groups
			level = slog.LevelDebug
		}
		err = coordinatorError(err)
		e.c.Log.Log(e.c.work, level, "cannot store a group", "group", e.name, "loaded_anew", !keep, "error", err)
	}
	for _, o := range batch {
		if o.save != nil {
			e.saves--
		}
		if err == nil {
			e.apply(o)
		}
		o.done(e, err)
	}
	if !keep {
		e.c.scanState.invalidate()
		e.evict(err)
		return
	}
	e.resumeTimers()
}

// unchangedAfter reports whether the entry is still valid after a batch failed. It is not if the claim is stale or a
// write's outcome is unknown. It is also invalid after a refused save, because the state machine cannot roll the change
// back.
func unchangedAfter(batch []*op, err error) bool {
	switch {
	case errors.Is(err, ErrStale):
		return false
	case !slices.ContainsFunc(batch, (*op).writes):
		return true
	default:
		return errors.Is(err, ErrRefused) &&
			!slices.ContainsFunc(batch, func(o *op) bool { return o.save != nil || o.remove })
	}
}

// apply applies a stored op to the entry.
func (e *entry) apply(o *op) {
	if o.commits() || o.remove {
		e.c.recent.note(e.name, o, e.writers, e.c.Server())
	}
	if o.pending != nil {
		e.applyPending(o.pending.PendingChanges)
	}
	for _, off := range o.set {
		e.offsets[off.TopicPartition] = off
		e.queueMirror(off, false)
	}
	for _, p := range o.removed {
		if off, ok := e.offsets[p]; ok {
			e.queueMirror(off, true)
		}
		delete(e.offsets, p)
	}
	if o.remove {
		for _, off := range e.offsets {
			e.queueMirror(off, true)
		}
	}
}

// applyEffects queues the state machine's save, and sends its responses once all earlier saves are stored.
func (e *entry) applyEffects(out *group.Effects) {
	if out.Save == nil && e.saves == 0 {
		e.respond(out)
		return
	}
	if out.Save == nil && len(out.Joins)+len(out.Syncs)+len(out.Heartbeats) == 0 {
		return
	}
	e.push(&op{save: out.Save, done: func(e *entry, err error) {
		if err != nil {
			failResponses(out, err)
		}
		e.respond(out)
	}})
}

// respond sends the responses in out.
func (e *entry) respond(out *group.Effects) {
	for _, a := range out.Joins {
		e.respondTo(a.To, func(to any) { to.(func(group.JoinResponse))(a.JoinResponse) })
	}
	for _, a := range out.Syncs {
		e.respondTo(a.To, func(to any) { to.(func(group.SyncResponse))(a.SyncResponse) })
	}
	for _, a := range out.Heartbeats {
		e.respondTo(a.To, func(to any) { to.(func(group.HeartbeatResponse))(a.HeartbeatResponse) })
	}
}

// respondTo closes a ticket and calls its callback after the lock is released.
func (e *entry) respondTo(t group.Ticket, call func(to any)) {
	if to, ok := e.responders[t]; ok {
		delete(e.responders, t)
		e.after(func() { call(to) })
	}
}

// ticket registers a response callback.
func (e *entry) ticket(to any) group.Ticket {
	e.lastTicket++
	e.responders[e.lastTicket] = to
	return e.lastTicket
}
