package groupcoord

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/korvet-io/korvet/internal/coordinator/group"
)

// state is the lifecycle state of an entry.
type state int

const (
	unloaded state = iota
	loading        // requests wait
	loaded
	deleting // requests wait, and are then retried on a new entry
	evicted  // no longer in Coordinator.entries
	closed   // the coordinator is closing; queued writes are still stored
)

// entry is a group in memory: its state machine, its offsets and its queue of writes.
type entry struct {
	c    *Coordinator
	name string

	mu         sync.Mutex
	state      state
	waiting    []entryFunc  // requests that arrived while loading or deleting
	calls      []func()     // callbacks to run after mu is released
	group      *group.Group // while loaded, deleting or closed
	offsets    map[TopicPartition]Offset
	responders map[group.Ticket]any // the response callback of each open ticket
	lastTicket group.Ticket

	pending   map[TopicPartition][]PendingOffset // at most one for each producer
	enlisting map[*enlistment]bool

	claimed       bool // whether token is set
	token         Token
	writers       Writers   // token, and the writers before it
	server        string    // that it was loaded from; see Dependencies.Server
	transactional bool      // it has had pending offsets since then
	takenOver     time.Time // when it was loaded; zero if Redis did not have it
	checked       uint64    // the membership generation in which the claim was last known to be the newest
	queue         []*op
	storing       []*op     // the batch being written
	writing       bool      // a goroutine is storing the queue
	began         time.Time // when that batch was started
	saves         int       // saves that are not stored yet; responses wait for them
	timersPaused  bool      // a slow save has suspended the group's timeouts
	overdue       int       // commits that timed out and whose outcome is still unknown

	timer *time.Timer
	armed time.Time // when timer fires; zero if it is stopped

	unmirrored map[TopicPartition]mirrored // changes not yet applied to native groups
	lastState  group.State                 // the group's state after the previous event
}

func newEntry(c *Coordinator, name string) *entry {
	return &entry{
		c: c, name: name, responders: map[group.Ticket]any{}, pending: map[TopicPartition][]PendingOffset{},
		enlisting: map[*enlistment]bool{},
	}
}

// enter calls f with the entry locked, once it is loaded. It returns false if the entry was evicted.
func (e *entry) enter(f entryFunc) bool {
	e.mu.Lock()
	if e.state == loaded && !e.writing && e.mayBeAhead() {
		e.evict(errRedisChanged)
	}

	switch e.state {
	case evicted:
		e.unlock()
		return false
	case closed:
		e.mu.Unlock()
		f(nil, group.ErrNotCoordinator)
		return true
	case unloaded:
		e.state = loading
		e.waiting = append(e.waiting, f)
		e.c.wg.Add(1)
		go e.load()
	case loading, deleting:
		e.waiting = append(e.waiting, f)
	case loaded:
		f(e, nil)
		e.afterEvent()
	}
	e.unlock()
	return true
}

// after schedules f to run once the lock is released.
func (e *entry) after(f func()) { e.calls = append(e.calls, f) }

// unlock releases the lock and runs the scheduled callbacks.
func (e *entry) unlock() {
	calls := e.calls
	e.calls = nil
	e.mu.Unlock()
	for _, f := range calls {
		f()
	}
}

// lockAndEvict is evict for callers that do not hold the lock.
func (e *entry) lockAndEvict(err error) {
	e.mu.Lock()
	e.evict(err)
	e.unlock()
}

// evict fails all waiting requests and queued writes with err, and removes the entry from the coordinator.
func (e *entry) evict(err error) {
	if e.state == evicted {
		return
	}
	e.state = evicted
	e.disarm()
	for _, f := range e.waiting {
		e.after(func() { f(nil, err) })
	}
	for _, o := range e.queue {
		o.done(e, err)
	}
	e.waiting, e.queue = nil, nil
	if e.group != nil {
		var out group.Effects
		e.group.Abandon(&out)
		failResponses(&out, err)
		e.respond(&out)
	}
	e.c.remove(e)
}

// failResponses replaces every response in out with err, for changes that were not stored.
func failResponses(out *group.Effects, err error) {
	for i := range out.Joins {
		out.Joins[i].JoinResponse = group.JoinResponse{Err: err, Generation: -1, MemberID: out.Joins[i].MemberID}
	}
	for i := range out.Syncs {
		out.Syncs[i].SyncResponse = group.SyncResponse{Err: err}
	}
	for i := range out.Heartbeats {
		out.Heartbeats[i].HeartbeatResponse = group.HeartbeatResponse{Err: err, MemberID: out.Heartbeats[i].MemberID}
	}
}

// close shuts the entry down: it accepts no new requests, but still stores the queued writes.
func (e *entry) close() {
	e.mu.Lock()
	defer e.unlock()
	idle := len(e.queue) == 0 && !e.writing
	if e.state != loaded || idle {
		e.evict(group.ErrNotCoordinator)
		return
	}
	e.state = closed
	e.disarm()
	var out group.Effects
	e.group.Abandon(&out)
	failResponses(&out, group.ErrNotCoordinator)
	e.respond(&out)
}

// coordinatorError converts a Store's error to the error for clients.
func coordinatorError(err error) error {
	if errors.Is(err, ErrStale) {
		return group.ErrNotCoordinator
	}
	return fmt.Errorf("%w: %w", group.ErrCoordinatorUnavailable, err)
}

// afterEvent counts rebalances, sets the timer for the state machine's next deadline, and evicts an unused entry.
func (e *entry) afterEvent() {
	if e.state != loaded {
		return
	}
	e.countRebalance(e.group.Summary().State)
	if e.unused() {
		e.state = evicted
		e.disarm()
		e.c.remove(e)
		return
	}
	if !e.timersPaused {
		e.arm(e.group.Deadline())
	}
}

// resumeTimers restarts the members' sessions once the slow saves are stored.
func (e *entry) resumeTimers() {
	if e.timersPaused && e.saves == 0 {
		e.timersPaused = false
		e.group.Renew(e.c.Now())
	}
}

// countRebalance derives the rebalance metrics from the group's state transitions.
func (e *entry) countRebalance(current group.State) {
	before := e.lastState
	e.lastState = current
	switch {
	case current == before || before == "":
	case current == group.PreparingRebalance, current == group.Assigning,
		current == group.Reconciling && before == group.Stable:
		e.c.Observer.Rebalanced("started")
	case current == group.Stable && before != group.Empty:
		e.c.Observer.Rebalanced("completed")
	}
}

// unused reports whether the entry holds no state. Such entries are evicted, so that requests for nonexistent groups
// cost no memory.
func (e *entry) unused() bool {
	return !e.claimed && !e.writing && len(e.queue) == 0 && len(e.offsets) == 0 && len(e.responders) == 0 &&
		e.group.Size() == 0 && e.group.Deadline().IsZero()
}

// arm makes sure that the timer fires no later than at. If it fires earlier, tick arms it again.
func (e *entry) arm(at time.Time) {
	firesInTime := !e.armed.IsZero() && !at.Before(e.armed)
	if at.IsZero() || firesInTime {
		return
	}
	e.armed = at
	wait := max(at.Sub(e.c.Now()), time.Millisecond)
	if e.timer == nil {
		e.timer = time.AfterFunc(wait, e.tick)
		return
	}
	e.timer.Reset(wait)
}

func (e *entry) disarm() {
	if e.timer != nil {
		e.timer.Stop()
	}
	e.armed = time.Time{}
}

// slowSave is how long a save may run before the group's timeouts are paused. Every session timeout is longer.
const slowSave = time.Second

// tick runs the state machine's due timeouts. It skips them during a slow save, because members that are waiting for a
// response cannot send heartbeats.
func (e *entry) tick() {
	e.mu.Lock()
	e.armed = time.Time{}
	now := e.c.Now()
	switch {
	case e.state != loaded:
	case e.c.Cluster.Resuming(): // heartbeats were not read; sessions restart when the group is loaded again
		e.evict(group.ErrCoordinatorUnavailable)
	case e.saves > 0 && now.Sub(e.began) >= slowSave:
		e.timersPaused = true
	default:
		if at := e.group.Deadline(); !at.IsZero() && !at.After(now) {
			var out group.Effects
			e.group.Tick(now, e.c.Cluster.Image(), &out)
			e.applyEffects(&out)
		}
		e.afterEvent()
	}
	e.unlock()
}
