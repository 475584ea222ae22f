package txncoord

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/coordinator/txn"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

const (
	// requestWait is how long a request waits for earlier requests and for the previous transaction's markers. Waiting here saves
	// the client a backoff after CONCURRENT_TRANSACTIONS.
	requestWait = time.Second
	// completionDelay is how long a completion stays unstored. A busy producer's next transaction overwrites it sooner.
	completionDelay = 200 * time.Millisecond
	// trustClaimFor is how long a confirmed claim needs no check for a result that may be stale.
	trustClaimFor = 100 * time.Millisecond
	// answerInTime is less than clients wait for a response before they repeat their request.
	answerInTime = 3 * time.Second
	// evictAfter is how long an id without a transaction stays in memory.
	evictAfter = time.Minute
)

// entry is a transactional id in memory. After a write with an unknown outcome it is dropped, and the id is claimed again.
type entry struct {
	id      string
	lock    chan struct{} // guards the fields below; held during I/O, so waiting for it must be cancelable
	dropped chan struct{} // closed when the entry leaves Coordinator.entries

	state     txn.State
	claim     claim         // without a token until an existing id is claimed
	confirmed time.Time     // when Redis last accepted the token
	unsaved   bool          // the state has a completion that Redis lacks
	marking   chan struct{} // closed when the running delivery of markers ends; nil if none runs
	timer     *time.Timer
}

func (e *entry) unlock() { <-e.lock }

func (e *entry) isDropped() bool {
	select {
	case <-e.dropped:
		return true
	default:
		return false
	}
}

// change is one request to a state machine.
type change struct {
	apply func(*txn.State, txn.Env) error // may be called several times
	// mayBeStale reports whether a successful result that changed nothing is harmless if the claim was lost. nil means no.
	mayBeStale func() bool
	flush      bool // store an unsaved completion
	commits    bool // it is a request to commit
}

// update applies a change to an id and returns the resulting state once it is durable.
func (c *Coordinator) update(ctx context.Context, id string, ch change) (txn.State, error) {
	if err := txn.CheckID(id); err != nil {
		return txn.State{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, requestWait)
	defer cancel()
	for reclaimed := false; ; {
		e, err := c.acquire(ctx, id)
		if err != nil {
			return txn.State{}, err
		}
		err = c.applyLocked(ctx, e, ch)
		state, marking := e.state, e.marking
		e.unlock()
		switch {
		case errors.Is(err, errStale) && !reclaimed: // the id was on another broker for a while, or Redis has changed
			reclaimed = true
		case errors.Is(err, txn.ErrConcurrent):
			select {
			case <-marking:
			case <-ctx.Done():
				return state, err
			}
		default:
			return state, err
		}
	}
}

// acquire returns an id's entry, locked.
func (c *Coordinator) acquire(ctx context.Context, id string) (*entry, error) {
	for c.owns(id) && c.work.Err() == nil {
		c.mu.Lock()
		e := c.entries[id]
		if e == nil {
			e = &entry{id: strings.Clone(id), lock: make(chan struct{}, 1), dropped: make(chan struct{})}
			e.lock <- struct{}{}
			c.entries[e.id] = e
			c.mu.Unlock()
			return e, nil
		}
		c.mu.Unlock()
		select {
		case e.lock <- struct{}{}:
		case <-ctx.Done():
			return nil, txn.ErrConcurrent
		}
		if !e.isDropped() {
			return e, nil
		}
		e.unlock()
	}
	return nil, txn.ErrNotCoordinator
}

func (c *Coordinator) applyLocked(ctx context.Context, e *entry, ch change) error {
	defer c.schedule(e)
	began := c.deps.Now()
	loading := e.claim.token == ""
	var err error
	if loading {
		e.claim, e.state, err = c.store.claim(c.work, e.id)
		if err != nil {
			return c.storeFailed(e, err)
		}
		if !c.owns(e.id) { // the request may have been retried elsewhere
			c.drop(e)
			return txn.ErrNotCoordinator
		}
		if ctx.Err() != nil { // likewise, if the id has returned to this broker during the claim
			return txn.ErrUnavailable
		}
	}

	timeline, err := c.timelineFor(e, ch)
	if err != nil {
		return c.storeFailed(e, err)
	}
	next := e.state
	next.Follow(timeline)
	interrupted := next.MustAbort && !e.state.MustAbort
	result := ch.apply(&next, c.env())

	mustFlush := ch.flush && e.unsaved
	switch {
	case next.Revision != e.state.Revision || mustFlush:
		err = c.save(e, next)
	case loading:
	case errors.Is(result, txn.ErrConcurrent),
		result == nil && ch.mayBeStale != nil && ch.mayBeStale() && began.Sub(e.confirmed) < trustClaimFor:
		return result
	default:
		err = c.store.checkClaim(c.work, e.id, e.claim)
	}
	if err != nil {
		return c.storeFailed(e, err)
	}

	e.confirmed = began
	if interrupted && (next.MustAbort || next.Open()) { // A new producer that follows an idle one loses nothing.
		c.reportInterruption(e.id)
	}
	if ch.commits && result == nil && c.deps.Now().Sub(began) < answerInTime {
		e.state.NoteAnswered()
	}
	return result
}

// save replaces the state of a locked entry.
func (c *Coordinator) save(e *entry, next txn.State) error {
	token, err := c.store.save(c.work, e.id, e.claim, &next)
	if err != nil {
		return err
	}

	before := e.state
	e.claim.token, e.state = token, next
	e.unsaved = false

	// After a loss, the coordinator needs the timeline to notice it, and the producer id to recognize the producer.
	essential := before.Timeline != next.Timeline || before.Producer.ID != next.Producer.ID
	if before.Exists() && next.Exists() && essential {
		return redisconn.Sync(c.work, c.deps.Redis)
	}
	return nil
}

// storeFailed drops an entry that may differ from Redis, and returns the error for the client.
func (c *Coordinator) storeFailed(e *entry, err error) error {
	if errors.Is(err, txn.ErrTooManyIDs) { // see updateWithinLimit
		return err
	}
	if errors.Is(err, txn.ErrTooManyOpen) {
		c.warn("refusing a transactional producer", "transactional_id", e.id, "error", err)
		return err
	}
	c.drop(e)
	c.rescan.Store(true)
	if errors.Is(err, errStale) {
		return err
	}
	c.warn("cannot access the state of a transactional id", "transactional_id", e.id, "error", err)
	return unavailable(err)
}

func unavailable(cause error) error { return fmt.Errorf("%w: %w", txn.ErrUnavailable, cause) }

// drop forgets a locked entry.
func (c *Coordinator) drop(e *entry) {
	close(e.dropped)
	if e.timer != nil {
		e.timer.Stop()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.entries, e.id)
}

// schedule arranges the next step of a locked entry.
func (c *Coordinator) schedule(e *entry) {
	switch s := &e.state; {
	case e.isDropped(), e.marking != nil:
	case !s.Exists():
		c.drop(e)
	case s.Decided():
		e.marking = make(chan struct{})
		marker, participants := s.Marker, s.Participants
		c.background(func() { c.complete(e, marker, participants) })
	case s.Phase == txn.Ongoing:
		c.wakeAfter(e, time.UnixMilli(s.DueMs()).Sub(c.deps.Now()))
	case e.unsaved:
		c.wakeAfter(e, time.UnixMilli(s.UpdatedMs).Add(completionDelay).Sub(c.deps.Now()))
	default:
		c.wakeAfter(e, evictAfter)
	}
}

func (c *Coordinator) wakeAfter(e *entry, wait time.Duration) {
	if e.timer != nil {
		e.timer.Reset(wait)
		return
	}
	e.timer = time.AfterFunc(wait, func() { c.background(func() { c.wake(e) }) })
}

// wake aborts an overdue transaction, stores a completion or evicts the entry.
func (c *Coordinator) wake(e *entry) {
	e.lock <- struct{}{}
	defer e.unlock()
	switch {
	case e.isDropped(), e.marking != nil:
	case !c.owns(e.id), !e.state.Open() && !e.unsaved:
		c.drop(e)
	default:
		var aborted bool
		err := c.applyLocked(c.work, e, change{flush: true, apply: func(s *txn.State, env txn.Env) error {
			aborted = s.AbortIfOverdue(env)
			return nil
		}})
		if err == nil && aborted { // after an error, the next scan loads the id again
			c.deps.Observer.TransactionTimedOut()
			c.deps.Log.Info("aborted a transaction that exceeded its timeout", "transactional_id", e.id, "timeout_ms", e.state.TimeoutMs)
		}
	}
}
