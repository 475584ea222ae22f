package schedule

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func small(user string) Request  { return Request{User: user, Need: 1} }
func large(user string) Request  { return Request{User: user, Need: 2, Want: 3} }
func export(user string) Request { return Request{User: user, Need: 2, IsLong: true} }

func add(t *testing.T, s *Scheduler, requests ...Request) (tickets []*Ticket) {
	t.Helper()
	for _, r := range requests {
		ticket, err := s.enqueue(r)
		if err != nil {
			t.Fatal(err)
		}
		tickets = append(tickets, ticket)
	}
	return tickets
}

// wantSlots compares the slots that tickets have got, where 0 means that one waits.
func wantSlots(t *testing.T, tickets []*Ticket, want ...int) {
	t.Helper()
	var got []int
	for _, ticket := range tickets {
		got = append(got, ticket.Slots)
	}
	if !slices.Equal(got, want) {
		t.Errorf("the requests have %v slots, want %v", got, want)
	}
}

func TestOneUserLeavesASlotToOthers(t *testing.T) {
	tickets := add(t, New(4), small("a"), small("a"), small("a"), small("a"), small("b"), small("c"))
	wantSlots(t, tickets, 1, 1, 1, 0, 1, 0)

	wantSlots(t, add(t, New(4), large("a"), small("a"), small("b")), 3, 0, 1)
	wantSlots(t, add(t, New(4), small("a"), large("a"), small("b")), 1, 2, 1)
}

func TestUsersTakeTurns(t *testing.T) {
	s := New(1)
	add(t, s, small("a"), small("a"), small("a"), small("a"), small("b"), small("b"), small("c"))

	order := ""
	for len(s.running) > 0 {
		order += s.running[0].request.User
		s.Release(s.running[0])
	}
	if order != "abcabaa" {
		t.Errorf("the users ran in the order %s", order)
	}
}

func TestUsersWhoComeAndGoDoNotStarveOneWithAQueue(t *testing.T) {
	s := New(1)
	add(t, s, small("a"), small("a"), small("b"), small("c"))

	order := ""
	for range 4 {
		ended := s.running[0]
		order += ended.request.User
		s.Release(ended)
		add(t, s, ended.request)
	}
	if order != "abca" {
		t.Errorf("the users ran in the order %s", order)
	}
}

func TestADelayedRequestHoldsNoSlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := New(1)
		started := make(chan *Ticket, 1)
		go func() {
			ticket, _ := s.Acquire(t.Context(), Request{User: "throttled", Need: 1, Delay: time.Minute})
			started <- ticket
		}()
		synctest.Wait()

		other := add(t, s, small("other"))
		wantSlots(t, other, 1)
		s.Release(other[0])
		synctest.Wait()
		if len(started) > 0 {
			t.Error("the request has started before the end of its delay")
		}
		wantSlots(t, []*Ticket{<-started}, 1)
	})
}

func TestSmallQueriesDoNotStarveALargeOne(t *testing.T) {
	s := New(4)
	add(t, s, small("a"), small("b"), small("c"), small("d"))
	waiter := add(t, s, Request{User: "large", Need: 3})[0]

	for i := 0; waiter.Slots == 0; i++ {
		if i == 4 {
			t.Fatal("the large query still waits after all earlier ones have ended")
		}
		add(t, s, small(fmt.Sprint(i)))
		s.Release(s.running[0])
	}
	if len(s.running) != 2 {
		t.Errorf("%d queries run, want the large one and one that has overtaken it", len(s.running))
	}
}

func TestLongQueriesLeaveHalfOfTheSlots(t *testing.T) {
	s := New(4)
	tickets := add(t, s, export("a"), export("b"), large("c"))
	wantSlots(t, tickets, 2, 0, 2)

	s.Release(tickets[0])
	wantSlots(t, tickets[1:], 2, 2)
}

func TestOneUserCannotFillTheQueue(t *testing.T) {
	s := New(1)
	request := Request{User: "a", Need: 1, Bytes: 1 << 20}
	add(t, s, slices.Repeat([]Request{request}, 8)...)
	if _, err := s.Acquire(t.Context(), request); !errors.Is(err, ErrQueueFull) {
		t.Errorf("the ninth request: %v", err)
	}
	add(t, s, small("b"))
}

func TestARequestThatGivesUpLeavesTheQueue(t *testing.T) {
	s := New(1)
	first := add(t, s, small("a"))[0]
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := s.Acquire(ctx, small("b")); !errors.Is(err, context.Canceled) {
		t.Errorf("Acquire: %v", err)
	}

	s.Release(first)
	if len(s.running)+len(s.waiting)+len(s.users)+s.queuedBytes != 0 {
		t.Errorf("something is left: %+v", s)
	}
}

func TestSlotsAreNeverExceededAndEveryRequestRuns(t *testing.T) {
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		total := 1 + random.IntN(8)
		s := New(total)

		for step := 0; step < 100 || len(s.running) > 0; step++ {
			if step < 100 && (len(s.running) == 0 || random.IntN(3) > 0) {
				r := Request{User: fmt.Sprint(random.IntN(4)), Need: 1 + random.IntN(max(total-1, 1)), Want: random.IntN(total)}
				r.IsLong = r.Need <= total/2 && random.IntN(4) == 0
				add(t, s, r)
			} else {
				s.Release(s.running[random.IntN(len(s.running))])
			}

			if used := slotsOf(s.running, func(*Ticket) bool { return true }); used > total {
				t.Fatalf("seed %d: %d of %d slots are in use", seed, used, total)
			}
			for name, u := range s.users {
				if total > 1 && u.slots == total {
					t.Fatalf("seed %d: user %s holds all slots", seed, name)
				}
			}
		}
		if len(s.waiting) > 0 {
			t.Fatalf("seed %d: %d requests wait while nothing runs", seed, len(s.waiting))
		}
	}
}
