package groupcoord

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/coordinator/group"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/testseed"
)

// topicID is the id of t, the only topic in these tests.
var topicID = uuid.MustParse("01900000-0000-7000-8000-000000000001")

// testCluster places all groups on the fixture's current owner.
type testCluster struct {
	*fixture
	self int32
}

func (c *testCluster) Coordinator(string) (int32, bool) { return c.owner.Load(), true }
func (c *testCluster) Self() int32                      { return c.self }
func (c *testCluster) MembershipGeneration() uint64 {
	return uint64(c.owner.Load()) + c.generation.Load()<<8
}
func (c *testCluster) Resuming() bool                      { return c.resuming.Load() }
func (c *testCluster) RefreshTopics(context.Context) error { return c.refreshErr }
func (c *testCluster) Image() group.Image                  { return c.images.Of(*c.topics.Load()) }

type noopObserver struct{}

func (noopObserver) Committed(int, time.Duration, error) {}
func (noopObserver) Saved(time.Duration, error)          {}
func (noopObserver) Loaded(time.Duration, error)         {}
func (noopObserver) Rebalanced(string)                   {}
func (noopObserver) Stored(error)                        {}
func (noopObserver) Expired(int)                         {}

// clock is a manual clock.
type clock struct{ now atomic.Int64 }

func (c *clock) Now() time.Time          { return time.UnixMilli(c.now.Load()) }
func (c *clock) forward(d time.Duration) { c.now.Add(d.Milliseconds()) }

// fixture is several brokers' coordinators on one store.
type fixture struct {
	t      *testing.T
	store  *memStore
	owner  atomic.Int32
	topics atomic.Pointer[[]*metadata.Topic]
	clock  clock
	images Images
	ids    atomic.Int64
	all    []*Coordinator

	generation atomic.Uint64
	resuming   atomic.Bool
	refreshErr error
}

func newFixture(t *testing.T, brokers int) *fixture {
	w := &fixture{t: t, store: newMemStore()}
	w.clock.now.Store(1_700_000_000_000)
	w.setTopics(&metadata.Topic{Name: "t", ID: topicID, Partitions: 8})
	for i := range brokers {
		w.all = append(w.all, w.start(int32(i)))
	}
	t.Cleanup(func() {
		for _, c := range w.all {
			c.Close(context.Background())
		}
	})
	return w
}

func (w *fixture) setTopics(topics ...*metadata.Topic) { w.topics.Store(&topics) }

func (w *fixture) start(id int32) *Coordinator {
	return New(Settings{
		Group: group.Settings{
			MinSession: time.Second, MaxSession: time.Hour, MaxSize: 100,
			ConsumerSession: 45 * time.Second, ConsumerHeartbeat: 5 * time.Second, ConsumerMaxSize: 100,
			Assignors: []string{"uniform", "range"}, Migration: group.Bidirectional,
			NewID: func() string { return fmt.Sprint("id", w.ids.Add(1)) },
		},
		Retention: time.Hour, CheckInterval: time.Minute, LoadParallel: 4,
	}, Dependencies{
		Store:    w.store,
		Cluster:  &testCluster{w, id},
		Observer: noopObserver{},
		Log:      slog.New(slog.NewTextHandler(io.Discard, nil)),
		Now:      w.clock.Now,
	})
}

// current returns the coordinator that the groups are placed on.
func (w *fixture) current() *Coordinator { return w.all[w.owner.Load()] }

func offset(partition int32, at int64) Offset {
	return Offset{TopicPartition: TopicPartition{"t", partition}, TopicID: topicID, Offset: at, LeaderEpoch: -1}
}

var nonMember = group.MemberRef{Generation: -1}

func commit(c *Coordinator, name string, m group.MemberRef, offsets ...Offset) error {
	_, err := await(context.Background(), func(done func(struct{}, error)) {
		c.Commit(name, CommitRequest{Member: m, Offsets: offsets}, func(err error) { done(struct{}{}, err) })
	})
	return err
}

func committed(c *Coordinator, name string, partition int32) (int64, error) {
	list, err := c.Committed(context.Background(), name,
		CommittedRequest{Member: nonMember, Partitions: []TopicPartition{{"t", partition}}})
	if err != nil || len(list) == 0 {
		return -1, err
	}
	return list[0].Offset, nil
}

// Writers commit rising offsets concurrently while the store fails in every way and the groups move between brokers.
// Acknowledged commits must survive, and no offset may go back.
func TestCommittedOffsetsNeverGoBackUnderStoreFaults(t *testing.T) {
	for seed := range testseed.Range(40) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			w := newFixture(t, 3)
			rnd := rand.New(rand.NewPCG(seed, 1))
			var mu sync.Mutex
			w.store.fault = func(string, string) string {
				mu.Lock()
				defer mu.Unlock()
				switch n := rnd.IntN(30); n {
				case 0, 1, 2, 3:
					return []string{"refused", "lost", "late", "done"}[n]
				case 4:
					w.owner.Store(int32(rnd.IntN(3)))
				}
				return ""
			}
			var writers sync.WaitGroup
			last := make([]atomic.Int64, 6)
			for p := range last {
				last[p].Store(-1)
				writers.Go(func() { commitRising(w, int32(p), &last[p]) })
			}
			writers.Wait()
			w.store.mu.Lock()
			w.store.fault = nil
			w.store.mu.Unlock()
			for p := range last {
				got, err := retry(func() (int64, error) { return committed(w.current(), groupOf(int32(p)), int32(p)) })
				if want := last[p].Load(); err != nil || got < want {
					t.Errorf("partition %d: committed %d (%v), acknowledged %d", p, got, err, want)
				}
			}
		})
	}
}

// groupOf puts pairs of partitions in one group.
func groupOf(partition int32) string { return fmt.Sprint("g", partition/2) }

// commitRising commits the offsets 0 to 149 of a partition, three at a time, and fetches the offset in between.
func commitRising(w *fixture, partition int32, last *atomic.Int64) {
	name := groupOf(partition)
	for at := int64(0); at < 150; at += 3 {
		c := w.current()
		var three sync.WaitGroup
		three.Add(3)
		for i := range int64(3) {
			c.Commit(name, CommitRequest{Member: nonMember, Offsets: []Offset{offset(partition, at+i)}},
				func(err error) {
					if err == nil {
						last.Store(max(last.Load(), at+i)) // a partition's commits complete in order
					}
					three.Done()
				})
		}
		three.Wait()
		before := last.Load()
		if got, err := committed(c, name, partition); err == nil && got < before && c == w.current() {
			// A replaced coordinator may not know it yet, so ask the current one.
			if got, err = committed(w.current(), name, partition); err == nil && got < before {
				w.t.Errorf("partition %d: committed %d after %d was acknowledged", partition, got, before)
			}
		}
	}
}

func retry[T any](f func() (T, error)) (T, error) {
	for {
		v, err := f()
		if !errors.Is(err, group.ErrCoordinatorUnavailable) && !errors.Is(err, group.ErrNotCoordinator) {
			return v, err
		}
	}
}

func TestConcurrentRequestsLoadGroupOnce(t *testing.T) {
	w := newFixture(t, 1)
	if err := commit(w.current(), "g", nonMember, offset(0, 5)); err != nil {
		t.Fatal(err)
	}
	w.all[0].Close(context.Background())
	w.all[0] = w.start(0)
	var loads atomic.Int32
	w.store.fault = func(call, _ string) string {
		if call == "exists" || call == "claim" {
			loads.Add(1)
		}
		return ""
	}
	var readers sync.WaitGroup
	for range 50 {
		readers.Go(func() {
			if got, err := committed(w.current(), "g", 0); got != 5 || err != nil {
				t.Errorf("committed %d, %v", got, err)
			}
		})
	}
	readers.Wait()
	if n := loads.Load(); n != 2 {
		t.Errorf("%d store calls to load the group, want one Exists and one Claim", n)
	}
}

func TestNonexistentGroupsUseNoMemory(t *testing.T) {
	w := newFixture(t, 1)
	c := w.current()
	for i := range 100 {
		name := fmt.Sprint("none", i)
		if _, err := c.Describe(context.Background(), name); !errors.Is(err, group.ErrNotFound) {
			t.Fatalf("%s: %v", name, err)
		}
		if got, err := committed(c, name, 0); got != -1 || err != nil {
			t.Fatalf("%s: committed %d, %v", name, got, err)
		}
	}
	// Eviction follows the response.
	redistest.Eventually(t, "the last group to be evicted", func() bool { return len(c.all()) == 0 })
	if n := len(w.store.groups); n != 0 {
		t.Errorf("%d groups are stored", n)
	}
}

func TestWaitingCommitsAreBatched(t *testing.T) {
	w := newFixture(t, 1)
	first, storing := make(chan struct{}), make(chan struct{})
	var calls atomic.Int32
	w.store.fault = func(call, _ string) string {
		if call == "commit" && calls.Add(1) == 1 {
			close(storing)
			<-first
		}
		return ""
	}
	var all sync.WaitGroup
	for i := range 100 {
		all.Add(1)
		w.current().Commit("g", CommitRequest{Member: nonMember, Offsets: []Offset{offset(int32(i%8), int64(i))}},
			func(err error) {
				if err != nil {
					t.Error(err)
				}
				all.Done()
			})
		if i == 0 {
			<-storing
		}
	}
	close(first)
	all.Wait()
	if n := calls.Load(); n != 2 {
		t.Errorf("%d commits in the store, want 2", n)
	}
	for p := range int32(8) {
		if got, _ := committed(w.current(), "g", p); got < 92 {
			t.Errorf("partition %d: %d", p, got)
		}
	}
}

func TestDeletedGroupCanBeRecreated(t *testing.T) {
	w := newFixture(t, 1)
	c, ctx := w.current(), context.Background()
	if err := c.Delete(ctx, "g"); !errors.Is(err, group.ErrNotFound) {
		t.Fatalf("delete a nonexistent group: %v", err)
	}
	if err := commit(c, "g", nonMember, offset(0, 5)); err != nil {
		t.Fatal(err)
	}
	if err := c.Delete(ctx, "g"); err != nil {
		t.Fatal(err)
	}
	if got, err := committed(c, "g", 0); got != -1 || err != nil {
		t.Errorf("committed %d, %v after the deletion", got, err)
	}
	if _, err := c.Describe(ctx, "g"); !errors.Is(err, group.ErrNotFound) {
		t.Errorf("describe: %v", err)
	}
	if err := commit(c, "g", nonMember, offset(0, 1)); err != nil {
		t.Fatal(err)
	}
	if got, err := committed(c, "g", 0); got != 1 || err != nil {
		t.Errorf("committed %d, %v in the next incarnation", got, err)
	}
}

func TestRefusedCommitKeepsTheGroup(t *testing.T) {
	w := newFixture(t, 1)
	c := w.current()
	if err := commit(c, "g", nonMember, offset(0, 5)); err != nil {
		t.Fatal(err)
	}
	w.store.fault = func(call, _ string) string {
		switch call {
		case "commit":
			return "refused"
		case "holds":
			return ""
		}
		t.Errorf("unexpected %s: the group should still be loaded", call)
		return ""
	}
	if err := commit(c, "g", nonMember, offset(0, 6)); !errors.Is(err, group.ErrCoordinatorUnavailable) {
		t.Errorf("a refused commit: %v", err)
	}
	if got, err := committed(c, "g", 0); got != 5 || err != nil {
		t.Errorf("committed %d, %v", got, err)
	}
}
