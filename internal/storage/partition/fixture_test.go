package partition_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

// all asks for an acknowledgement by all replicas.
var all = partition.AppendOptions{AllReplicas: true}

// produce appends one batch and waits for its outcome.
func (f *fixture) produce(ref partition.Ref, b *batch.Batch, opt partition.AppendOptions) outcome {
	f.t.Helper()
	select {
	case o := <-f.appendAsync(ref, b, opt):
		return o
	case <-time.After(time.Minute):
		f.t.Fatal("an append was never answered")
		return outcome{}
	}
}

// mustProduce is like produce for a batch that must be acknowledged.
func (f *fixture) mustProduce(ref partition.Ref, b *batch.Batch, opt partition.AppendOptions) {
	f.t.Helper()
	if o := f.produce(ref, b, opt); o.err != nil {
		f.t.Fatalf("append: %v", o.err)
	}
}

// produceUntil retries the batch from build until it is acknowledged, as a client does.
func (f *fixture) produceUntil(ref partition.Ref, build func() *batch.Batch) partition.Appended {
	f.t.Helper()
	var got partition.Appended
	redistest.Eventually(f.t, "a batch to be acknowledged", func() bool {
		o := f.produce(ref, build(), all)
		if o.err != nil && !errors.Is(o.err, partition.ErrNotLeader) && !errors.Is(o.err, partition.ErrTimeout) &&
			!errors.Is(o.err, partition.ErrStorage) {
			f.t.Fatalf("append: %v", o.err)
		}
		got = o.got
		return o.err == nil
	})
	return got
}

// appendOnce appends a value as an idempotent producer, so that the retries after a short timeout add no duplicate.
func (f *fixture) appendOnce(ref partition.Ref, pid int64, seq int32, value string) partition.Appended {
	f.t.Helper()
	return f.produceUntil(ref, func() *batch.Batch { return makeBatch(f.t, pid, 0, seq, 1000, value) })
}

func (f *fixture) bounds(ref partition.Ref) partition.Bounds {
	f.t.Helper()
	b, err := f.Bounds(f.t.Context(), ref)
	if err != nil {
		f.t.Fatalf("bounds: %v", err)
	}
	return b
}

// numbers returns the values from to to-1 as strings.
func numbers(from, to int) []string {
	var list []string
	for i := from; i < to; i++ {
		list = append(list, fmt.Sprint(i))
	}
	return list
}

// dense returns what readAll gives for these values at consecutive offsets.
func dense(offset int, values ...string) []string {
	list := make([]string, len(values))
	for i, v := range values {
		list[i] = fmt.Sprintf("%d=%s", offset+i, v)
	}
	return list
}

func same(a, b []string) bool { return fmt.Sprint(a) == fmt.Sprint(b) }

// timed builds a batch of records with these timestamps.
func timed(t testing.TB, stamps ...int64) *batch.Batch {
	t.Helper()
	var b batch.Builder
	b.Reset(nil, batch.BuildOptions{})
	for i, ts := range stamps {
		b.Put(&record.Record{Offset: int64(i), Timestamp: ts, Value: []byte("v")})
	}
	parsed, err := batch.Parse(b.Finish(), batch.Limits{})
	if err != nil {
		t.Fatal(err)
	}
	return parsed
}

// crash closes a broker's connections without releasing its leases.
func (f *fixture) crash() { f.localStore.Close() }

// close shuts a broker down cleanly.
func (f *fixture) close() {
	f.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	if err := f.Close(ctx); err != nil {
		f.t.Fatalf("close: %v", err)
	}
}

// countingObserver counts events.
type countingObserver struct {
	mu     sync.Mutex
	lost   int64
	fences map[string]int
	tiers  map[string]int
}

func (s *countingObserver) AppendDone(int, int, time.Duration, error) {}

func (s *countingObserver) ReadDone(tier string, _ int, _ time.Duration, _ error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.tiers == nil {
		s.tiers = map[string]int{}
	}
	s.tiers[tier]++
}

func (s *countingObserver) Fenced(result string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.fences == nil {
		s.fences = map[string]int{}
	}
	s.fences[result]++
}

func (s *countingObserver) ValuesCompressed(partition.Ref, int, int) {}

func (s *countingObserver) ValueCorrupt(partition.Ref) {}

func (s *countingObserver) LogStartRaised(partition.Ref) {}

func (s *countingObserver) Lost(loss partition.Loss) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lost += loss.Records
}

func (s *countingObserver) truncated() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.lost
}

func (s *countingObserver) fencesOf(result string) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.fences[result]
}

func (s *countingObserver) readsOf(tier string) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.tiers[tier]
}

// gate is a Replicator that a test opens.
type gate struct {
	mu        sync.Mutex
	connected int
	enoughFor int // the highest min.insync.replicas that it confirms; 0 for any
	asked     []func(error)
	answer    func() error // if nil, calls to Confirm wait
}

func (g *gate) Awaited(string) bool { return true }

func (g *gate) Admit(redisio.Identity, int) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.connected == 0 {
		return redisio.ErrReplicasBehind
	}
	return nil
}

func (g *gate) Confirm(_ redisio.Identity, minInSync int, done func(error)) {
	if g.enoughFor > 0 && minInSync > g.enoughFor {
		done(redisio.ErrReplicasBehind)
		return
	}
	g.mu.Lock()
	answer := g.answer
	if answer == nil {
		g.asked = append(g.asked, done)
	}
	g.mu.Unlock()
	if answer != nil {
		done(answer())
	}
}

// release completes all waiting confirmations with err.
func (g *gate) release(err error) {
	g.mu.Lock()
	asked := g.asked
	g.asked = nil
	g.mu.Unlock()
	for _, done := range asked {
		done(err)
	}
}

// waiting returns the number of waiting confirmations.
func (g *gate) waiting() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return len(g.asked)
}

// open completes every further confirmation with the result of answer. After open(nil) they wait again.
func (g *gate) open(answer func() error) {
	g.mu.Lock()
	g.answer = answer
	g.mu.Unlock()
	if answer != nil {
		g.release(answer())
	}
}
