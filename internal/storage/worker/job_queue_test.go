package worker

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/topicbucket"
	"github.com/korvet-io/korvet/internal/storage/worker/copying"
	"github.com/korvet-io/korvet/internal/storage/worker/leases"
	"github.com/korvet-io/korvet/internal/storage/worker/tick"
)

// compactor records the topics it is called for. If during is set, it runs as the pass.
type compactor struct {
	mu     sync.Mutex
	topics []string
	during func(ctx context.Context, topic string) error
}

func (c *compactor) Compact(ctx context.Context, t *tick.Target) error {
	c.mu.Lock()
	c.topics = append(c.topics, t.Ref.Topic)
	c.mu.Unlock()
	if c.during != nil {
		return c.during(ctx, t.Ref.Topic)
	}
	return nil
}

func (c *compactor) called() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return strings.Join(c.topics, " ")
}

// blockingCompactor blocks each pass until its context ends or release is closed. ended receives each pass's error.
type blockingCompactor struct {
	compactor
	release chan struct{}
	ended   chan error
}

func newBlockingCompactor() *blockingCompactor {
	h := &blockingCompactor{release: make(chan struct{}), ended: make(chan error, 10)}
	h.during = func(ctx context.Context, _ string) error {
		var err error
		select {
		case <-ctx.Done():
			err = context.Cause(ctx)
		case <-h.release:
		}
		h.ended <- err
		return err
	}
	return h
}

// beginTick runs a tick without waiting for passes.
func (r *rig) beginTick(ctx context.Context) {
	r.Helper()
	if err := r.storage.tick(ctx, nil); err != nil {
		r.Fatalf("tick: %v", err)
	}
}

// startBlockedPass starts a pass over topic t that blocks.
func startBlockedPass(r *rig, ctx context.Context) *blockingCompactor {
	r.Helper()
	h := newBlockingCompactor()
	r.storage.compactions.compactor = h
	r.Create("t", map[string]string{"cleanup.policy": "compact"}).Add(1, 0, 10)
	r.beginTick(ctx)
	redistest.Eventually(r, "a pass", func() bool { return h.called() == "t" })
	return h
}

func TestCompactedTopicsAreHandedToTheCompactor(t *testing.T) {
	r := newRig(t)
	c := &compactor{}
	r.storage.compactions.compactor = c
	for name, policy := range map[string]string{"a": "delete", "b": "compact", "c": "compact,delete"} {
		r.Create(name, map[string]string{"cleanup.policy": policy}).Add(1, 0, 10)
	}
	r.Tick()
	slices.Sort(c.topics)
	if !slices.Equal(c.topics, []string{"b", "c"}) {
		t.Errorf("compacted %v", c.topics)
	}
}

func TestRetentionFreesMemoryDuringAPass(t *testing.T) {
	r := newRig(t)
	h := startBlockedPass(r, t.Context())
	old := r.Create("old", map[string]string{"retention.ms": "60000"})
	old.Add(20_000, time.Hour, 1000)
	before := r.used()
	r.beginTick(t.Context())
	old.Expect(20_000, -1)
	redistest.Eventually(t, "memory to be free", func() bool { return r.used() < before-10<<20 })
	if len(h.ended) != 0 || h.called() != "t" {
		t.Errorf("passes %s, %d ended", h.called(), len(h.ended))
	}
	close(h.release)
	if err := r.storage.compactions.queue.wait(); err != nil {
		t.Error(err)
	}
}

func (r *rig) used() int64 {
	r.Helper()
	used, _, err := r.LocalStore.Memory(r.Context())
	if err != nil {
		r.Fatal(err)
	}
	return used
}

func TestLeaseIsRenewedDuringAPass(t *testing.T) {
	r := newRig(t)
	r.storage.leases.session = 2 * time.Second
	until := func() string { m := r.Do("HGET", "korvet:storage:worker", "until"); s, _ := m.ToString(); return s }
	h := startBlockedPass(r, t.Context())
	first := until()
	redistest.Eventually(t, "the lease to be renewed", func() bool {
		r.beginTick(t.Context())
		return until() != first
	})
	close(h.release)
	if err := r.storage.compactions.queue.wait(); err != nil {
		t.Error(err)
	}
}

func TestPassEndsOnceItsTopicIsNotCompacted(t *testing.T) {
	for name, change := range map[string]func(*rig){
		"deleted": func(r *rig) { r.Topics.List = nil },
		"policy": func(r *rig) {
			next := *r.Topics.List[0]
			next.Config.Compact = false
			r.Topics.List[0] = &next
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			h := startBlockedPass(r, t.Context())
			change(r)
			r.beginTick(t.Context())
			if err := <-h.ended; !errors.Is(err, errObsolete) {
				t.Errorf("the pass ended with %v", err)
			}
			if err := r.storage.compactions.queue.wait(); err != nil || r.Seen.Failures != 0 {
				t.Errorf("%v, %d failures", err, r.Seen.Failures)
			}
		})
	}
}

func TestPassEndsWithTheLease(t *testing.T) {
	r := newRig(t)
	h := startBlockedPass(r, t.Context())

	// Another worker has replaced this one, and taken all buckets.
	r.Do("DEL", leasesKey)
	takeover := leases.Request{Key: leasesKey, Owner: "2/b", LengthMs: 60_000, Held: make([]int64, topicbucket.Count)}
	if _, err := (leases.Store{Client: r.LocalStore.Client}).Lease(t.Context(), takeover); err != nil {
		t.Fatal(err)
	}

	ends := r.storage.leases.current.Load().ends
	r.storage.now = func() time.Time { return ends }
	var other *redisstream.HeldError
	if err := r.storage.tick(t.Context(), nil); !errors.As(err, &other) {
		t.Errorf("the tick ended with %v", err)
	}
	if err := <-h.ended; !errors.Is(err, leases.ErrLost) {
		t.Errorf("the pass ended with %v", err)
	}
	if err := r.storage.compactions.queue.wait(); !errors.Is(err, leases.ErrLost) {
		t.Error(err)
	}
}

func TestShutdownCancelsPassesFirst(t *testing.T) {
	r := newRig(t)
	h := newBlockingCompactor()
	r.storage.compactions.compactor = h
	r.Create("t", map[string]string{"cleanup.policy": "compact"}).Add(1, 0, 10)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { r.storage.Run(ctx); close(done) }()
	redistest.Eventually(t, "a pass", func() bool { return h.called() == "t" })
	cancel()
	<-done
	if err := <-h.ended; !errors.Is(err, context.Canceled) {
		t.Errorf("the pass ended with %v", err)
	}
}

func TestConcurrentPassesAreLimited(t *testing.T) {
	r := newRig(t)
	r.storage.compactions.threads = 2
	h := newBlockingCompactor()
	r.storage.compactions.compactor = h
	for _, name := range []string{"a", "b", "c"} {
		r.Create(name, map[string]string{"cleanup.policy": "compact"}).Add(1, 0, 10)
	}
	r.beginTick(t.Context())
	redistest.Eventually(t, "two passes", func() bool { return len(h.called()) == 3 })
	r.beginTick(t.Context()) // queues all three again while a and b are running
	if got := h.called(); got != "a b" && got != "b a" {
		t.Errorf("passes over %s", got)
	}
	close(h.release)
	if err := r.storage.compactions.queue.wait(); err != nil || strings.Count(h.called(), "c") != 1 {
		t.Errorf("passes over %s, %v", h.called(), err)
	}
}

func TestEachPartitionHasItsTurn(t *testing.T) {
	p := newCompactionQueue()
	var offered []tick.Target
	for i := range int32(3) {
		offered = append(offered, tick.Target{Ref: partition.Ref{Topic: "t", Partition: i}})
	}
	for i := range int32(7) { // a tick comes during each pass
		p.replace(offered, 1)
		taken := p.take(t.Context())[0]
		next := taken.job
		if taken.finish(false); next.Ref.Partition != i%3 {
			t.Fatalf("pass %d is over partition %d", i, next.Ref.Partition)
		}
	}
}

func TestFatalErrorCancelsTheWaitingPasses(t *testing.T) {
	r := newRig(t)
	c := &compactor{during: func(context.Context, string) error { return redisstream.ErrFenced }}
	r.storage.compactions.compactor = c
	for _, name := range []string{"a", "b"} {
		r.Create(name, map[string]string{"cleanup.policy": "compact"}).Add(1, 0, 10)
	}
	if err := r.storage.RunOnce(t.Context()); !errors.Is(err, redisstream.ErrFenced) || len(c.topics) != 1 {
		t.Errorf("passes over %v, %v", c.topics, err)
	}
}

func TestJobsForPartsOfATopicAreMerged(t *testing.T) {
	copies, topic := newCopyQueue(), &metadata.Topic{Name: "t"}
	enqueue := func(partitions ...int32) {
		for _, p := range partitions {
			copies.enqueue([]copying.Job{{Topic: topic, Targets: []tick.Target{{Ref: partition.Ref{Partition: p}}}}}, 1)
		}
	}
	enqueue(0, 1, 0)
	first := copies.take(t.Context())[0]
	enqueue(2, 3)
	first.finish(true)
	if second := copies.take(t.Context())[0]; len(first.job.Targets) != 2 || len(second.job.Targets) != 4 {
		t.Errorf("jobs of %d and %d partitions, want 2 and 4", len(first.job.Targets), len(second.job.Targets))
	}
}
