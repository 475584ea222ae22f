// Package schedule decides when queries run. A broker has a fixed number of slots, each with an equal part of the
// queries' memory, and its users take turns at them. See docs/adr/sql-api.md.
package schedule

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"
)

const (
	// maxQueueBytes bounds the memory of all waiting queries.
	maxQueueBytes = 32 << 20
	// maxUserQueueBytes leaves most of the queue to other users.
	maxUserQueueBytes = maxQueueBytes / 4
	// requestBytes stands for a waiting request's connection and goroutines.
	requestBytes = 32 << 10
)

// ErrQueueFull refuses a request because too many wait already.
var ErrQueueFull = errors.New("too many queries are waiting")

// Request asks for slots.
type Request struct {
	User string
	// Need is the number of slots without which the query cannot start. It must leave one of several slots to others.
	Need int
	// Want is the number of slots that the query gets if they are free. Below Need it has no effect.
	Want int
	// IsLong marks a query that may run for much longer than others can wait. Such queries share half of the slots.
	IsLong bool
	// Delay is how long the user's quota makes the request wait, even if slots are free.
	Delay time.Duration
	// Bytes is the size of the query's text and parameters.
	Bytes int
}

// Ticket is a request that waits or runs.
type Ticket struct {
	// Slots is the number of slots that the query holds.
	Slots int

	request   Request
	user      *user
	arrived   uint64 // by the scheduler's clock
	started   uint64 // by the scheduler's clock; 0 while the request waits
	isDelayed bool
	isGranted chan struct{}
}

// user is kept while it has a ticket.
type user struct {
	tickets     int
	slots       int
	queuedBytes int
	waitsSince  uint64 // when the user arrived, or one of its queries last started or ended
}

// Scheduler is safe for concurrent use.
type Scheduler struct {
	slots int

	mu          sync.Mutex
	clock       uint64 // counts events
	users       map[string]*user
	waiting     []*Ticket
	running     []*Ticket
	queuedBytes int
}

// New returns a scheduler for a number of slots.
func New(slots int) *Scheduler { return &Scheduler{slots: slots, users: map[string]*user{}} }

// Acquire waits for the request's turn. It returns a ticket that must be released, ErrQueueFull, or the cause of ctx.
func (s *Scheduler) Acquire(ctx context.Context, r Request) (*Ticket, error) {
	t, err := s.enqueue(r)
	if err != nil {
		return nil, err
	}

	if r.Delay > 0 {
		delay := time.AfterFunc(r.Delay, func() { s.endDelay(t) })
		defer delay.Stop()
	}

	select {
	case <-t.isGranted:
		return t, nil
	case <-ctx.Done():
		s.Release(t)
		return nil, context.Cause(ctx)
	}
}

func (s *Scheduler) endDelay(t *Ticket) {
	s.mu.Lock()
	defer s.mu.Unlock()
	t.isDelayed = false
	s.dispatch()
}

func (s *Scheduler) enqueue(r Request) (*Ticket, error) {
	r.Bytes += requestBytes
	s.mu.Lock()
	defer s.mu.Unlock()

	u := s.users[r.User]
	if u == nil {
		u = &user{waitsSince: s.tick()}
	}
	if s.queuedBytes+r.Bytes > maxQueueBytes || u.queuedBytes+r.Bytes > maxUserQueueBytes {
		return nil, ErrQueueFull
	}

	s.users[r.User] = u
	u.tickets++
	t := &Ticket{request: r, user: u, arrived: s.tick(), isDelayed: r.Delay > 0, isGranted: make(chan struct{})}
	s.waiting = append(s.waiting, t)
	s.countQueued(t, r.Bytes)

	s.dispatch()
	return t, nil
}

// MakeLong counts a running query among the long ones, and reports whether their half of the slots had room for it.
func (s *Scheduler) MakeLong(t *Ticket) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if t.Slots <= slotsFreeForLong(s.slots, s.running) {
		t.request.IsLong = true
	}
	return t.request.IsLong
}

// Release gives up a ticket's slots, or its place in the queue.
func (s *Scheduler) Release(t *Ticket) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if t.started == 0 {
		s.dequeue(t)
	} else {
		s.running = without(s.running, t)
		t.user.slots -= t.Slots
		t.user.waitsSince = s.tick()
	}
	t.user.tickets--
	if t.user.tickets == 0 {
		delete(s.users, t.request.User)
	}

	s.dispatch()
}

// dispatch starts all the requests whose turn has come. It needs the lock.
func (s *Scheduler) dispatch() {
	for {
		t, slots := next(s.slots, s.running, s.waiting)
		if t == nil {
			return
		}

		s.dequeue(t)
		s.running = append(s.running, t)
		t.started = s.tick()
		t.Slots = slots
		t.user.slots += slots
		t.user.waitsSince = t.started
		close(t.isGranted)
	}
}

func (s *Scheduler) tick() uint64 {
	s.clock++
	return s.clock
}

func (s *Scheduler) dequeue(t *Ticket) {
	s.waiting = without(s.waiting, t)
	s.countQueued(t, -t.request.Bytes)
}

func (s *Scheduler) countQueued(t *Ticket, bytes int) {
	s.queuedBytes += bytes
	t.user.queuedBytes += bytes
}

func without(tickets []*Ticket, t *Ticket) []*Ticket {
	return slices.DeleteFunc(tickets, func(other *Ticket) bool { return other == t })
}
