package rewind

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/operations/recovery"
)

const patience = 2 * time.Second

var errStoreDown = errors.New("the store is down")

// rig is a running watcher with a scripted store, in a synctest bubble.
type rig struct {
	*testing.T
	*Watcher

	mu        sync.Mutex
	servers   Servers
	topics    []*metadata.Topic
	tables    []metadata.Table
	storeDown bool
	takes     time.Duration // to restore, once the store has answered
	unsettled string
	runs      int
}

func locked[T any](r *rig, value *T) func() T {
	return func() T {
		r.mu.Lock()
		defer r.mu.Unlock()
		return *value
	}
}

func inBubble(t *testing.T, test func(*rig)) {
	synctest.Test(t, func(t *testing.T) {
		id := uuid.New()
		r := &rig{
			T: t, servers: Servers{"a", "a"}, tables: []metadata.Table{{TopicID: id}},
			topics: []*metadata.Topic{{Name: "plain", ID: uuid.New()}, {Name: "tiered", ID: id, Version: 2}},
		}
		succeed := func(context.Context) error { return nil }
		r.Watcher = New(Dependencies{
			Servers: locked(r, &r.servers), Topics: locked(r, &r.topics), Tables: locked(r, &r.tables),
			ConfirmedTopics: locked(r, &r.topics), Proven: func(context.Context) bool { return false },
			Ping: succeed, RemoveDeletedLogs: succeed, CatchUp: r.catchUp, Wait: patience, Log: slog.New(slog.DiscardHandler),
		})
		r.expect("before the first comparison", true, true)
		go r.Watcher.Run(t.Context())
		time.Sleep(time.Second)
		r.expect("after the first comparison", false, false)
		test(r)
	})
}

func (r *rig) catchUp(ctx context.Context, answered func()) (recovery.Outcome, error) {
	r.change(func() { r.runs++ })
	if locked(r, &r.storeDown)() {
		return recovery.Outcome{}, errStoreDown
	}
	answered()
	select {
	case <-time.After(locked(r, &r.takes)()):
	case <-ctx.Done():
		return recovery.Outcome{}, ctx.Err()
	}
	if name := locked(r, &r.unsettled)(); name != "" {
		return recovery.Outcome{Compared: true, Unsettled: map[string]bool{name: true}}, errors.New("unreadable")
	}
	return recovery.Outcome{Compared: true}, nil
}

func (r *rig) change(do func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	do()
}

func (r *rig) expect(when string, plain, tiered bool) {
	r.Helper()
	if r.Held("plain") != plain || r.Held("tiered") != tiered {
		r.Fatalf("%s: plain is held: %v, tiered: %v", when, r.Held("plain"), r.Held("tiered"))
	}
}

func TestASlowRestorationIsAwaitedAcrossChangesOfServers(t *testing.T) {
	inBubble(t, func(r *rig) {
		r.change(func() { r.servers.Metadata, r.takes = "b", 10*time.Second })
		time.Sleep(time.Second)
		r.change(func() { r.servers.Messages = "b" })
		time.Sleep(8 * time.Second)
		r.expect("during the restoration", true, true)
		if topics := r.All(); len(topics) != 2 || r.Holding() || locked(r, &r.runs)() != 2 {
			r.Errorf("the worker got %d topics after %d runs", len(topics), locked(r, &r.runs)())
		}
	})
}

func TestOnlyTopicsKnownToBeForgottenWaitForAStoreThatIsDown(t *testing.T) {
	for name, forget := range map[string]func(*rig){
		"the topic": func(r *rig) { r.topics = r.topics[:1] },
		"its table": func(r *rig) { r.tables = nil },
		"a change": func(r *rig) {
			r.topics = []*metadata.Topic{r.topics[0], {Name: "tiered", ID: r.topics[1].ID, Version: 1}}
		},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(r *rig) {
				r.change(func() { r.servers, r.storeDown = Servers{"b", "b"}, true })
				r.expect("at first", true, true)
				time.Sleep(2 * patience)
				r.expect("with nothing forgotten", false, false)
				r.change(func() { forget(r) })
				time.Sleep(time.Minute)
				r.expect("during the outage", false, true)
				err := r.AwaitTopic(r.Context(), "tiered")
				if !errors.Is(err, metadata.ErrUnavailable) || len(r.All()) != 1 || r.Compared() || r.Failure() == nil {
					r.Errorf("a change gets %v; the worker has %d topics; failure %v", err, len(r.All()), r.Failure())
				}
				r.change(func() { r.storeDown = false })
				time.Sleep(2 * retryPause)
				r.expect("after the outage", false, false)
			})
		})
	}
}

func TestRedisStaysUncheckedUntilTheStoreAnswers(t *testing.T) {
	inBubble(t, func(r *rig) {
		r.change(func() { r.storeDown = true })
		r.change(func() { r.servers.Metadata = "b" })
		time.Sleep(time.Minute)
		if err := r.Unchecked(); !errors.Is(err, errStoreDown) {
			r.Errorf("during the outage: %v, want the store's error", err)
		}

		r.change(func() { r.unsettled = "tiered" })
		r.change(func() { r.storeDown = false })
		time.Sleep(3 * retryPause)
		if err := r.Unchecked(); err != nil {
			r.Errorf("with one table unreadable: %v", err)
		}
	})
}

func TestATopicThatCannotBeRestoredHoldsUpNoOther(t *testing.T) {
	inBubble(t, func(r *rig) {
		r.change(func() { r.servers.Metadata, r.unsettled = "b", "tiered" })
		time.Sleep(3 * retryPause)
		r.expect("after the attempts", false, true)
		r.change(func() { r.unsettled = "" })
		time.Sleep(2 * retryPause)
		r.expect("after the repair", false, false)
	})
}

func TestAFailoverOfMessagesAloneNeedsNoStore(t *testing.T) {
	inBubble(t, func(r *rig) {
		r.change(func() { r.servers.Messages, r.storeDown = "b", true })
		time.Sleep(2 * pollInterval)
		r.expect("after the failover", false, false)
	})
}

func TestAStartingProcessWaitsForTheStoreUnlessRedisIsProven(t *testing.T) {
	for _, proven := range []bool{false, true} {
		inBubble(t, func(r *rig) {
			d := r.d
			d.Proven = func(context.Context) bool { return proven }
			r.change(func() { r.storeDown = true })
			starting := New(d)
			go starting.Run(r.Context())

			time.Sleep(time.Hour)
			if starting.Held("plain") == proven || starting.Held("tiered") == proven {
				r.Errorf("proven=%v: the topics are held: %v", proven, starting.Held("tiered"))
			}

			r.change(func() { r.storeDown = false })
			time.Sleep(2 * retryPause)
			if starting.Holding() {
				r.Errorf("proven=%v: it goes on holding although the store is back", proven)
			}
		})
	}
}
