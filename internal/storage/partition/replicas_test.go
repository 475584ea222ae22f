package partition_test

import (
	"bytes"
	"errors"
	"io"
	"sync/atomic"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

// replicated returns a broker configured for one Redis replica, which the gate simulates.
func replicated(t *testing.T, s *redistest.Server, g *gate, o partition.Observer) *fixture {
	return newBroker(t, s, "1/a", nil, partition.Dependencies{
		Replicas: g, Observer: o, Topics: partition.UniformTopics{InSyncReplicas: 2},
	})
}

// both requests acks=all with min.insync.replicas=2, and one requests acks=1.
var (
	both = partition.AppendOptions{AllReplicas: true, MinReplicas: 2, TimeoutMs: 60_000}
	one  = partition.AppendOptions{MinReplicas: 2, TimeoutMs: 60_000}
)

func ok() error { return nil }

func TestHighWatermarkMovesOnlyWhenTheReplicasHaveIt(t *testing.T) {
	s := redistest.Start(t)
	g := &gate{connected: 1}
	f := replicated(t, s, g, nil)
	ref := newRef("t")
	acked := f.appendAsync(ref, makeBatch(t, -1, -1, -1, 1000, "a", "b"), both)
	redistest.Eventually(t, "the replicas to be asked", func() bool { return g.waiting() == 1 })
	if b := f.bounds(ref); b.LogEnd != 2 || b.HighWatermark != 0 {
		t.Errorf("bounds %+v before the replicas answered", b)
	}
	if got := f.readAll(ref, 0, 1000); len(got) != 0 {
		t.Errorf("consumers see %v", got)
	}
	woken := make(chan struct{}, 10)
	defer f.Watch(ref, 0, func() { woken <- struct{}{} })()
	select {
	case o := <-acked:
		t.Errorf("acknowledged: %+v", o)
	case <-woken:
		t.Error("a consumer was woken")
	default:
	}
	g.open(ok)
	if o := <-acked; o.err != nil || o.got.BaseOffset != 0 {
		t.Errorf("got %+v", o)
	}
	<-woken
	if got := f.readAll(ref, 0, 1000); !same(got, dense(0, "a", "b")) {
		t.Errorf("consumers see %v", got)
	}
}

func TestAcksOneDoesNotWaitForReplicasButConsumersDo(t *testing.T) {
	s := redistest.Start(t)
	g := &gate{connected: 1}
	f := replicated(t, s, g, nil)
	ref := newRef("t")
	if o := f.produce(ref, makeBatch(t, -1, -1, -1, 1000, "a"), one); o.err != nil {
		t.Fatal(o.err)
	}
	if b := f.bounds(ref); b.LogEnd != 1 || b.HighWatermark != 0 {
		t.Errorf("bounds %+v", b)
	}
	g.open(ok)
	redistest.Eventually(t, "the high watermark to move", func() bool { return f.bounds(ref).HighWatermark == 1 })
}

func TestDuplicateWaitsForTheReplicasToo(t *testing.T) {
	s := redistest.Start(t)
	g := &gate{connected: 1}
	f := replicated(t, s, g, nil)
	ref := newRef("t")
	first := f.appendAsync(ref, makeBatch(t, 7, 0, 0, 1000, "a"), both)
	redistest.Eventually(t, "the replicas to be asked", func() bool { return g.waiting() == 1 })
	again := f.appendAsync(ref, makeBatch(t, 7, 0, 0, 1000, "a"), both)
	next := f.appendAsync(ref, makeBatch(t, 7, 0, 1, 1000, "b"), one)
	if o := <-next; o.err != nil { // it came after the duplicate
		t.Fatal(o.err)
	}
	select {
	case o := <-again:
		t.Errorf("the duplicate was answered %+v", o)
	default:
	}
	g.open(ok)
	for _, ch := range []<-chan outcome{first, again} {
		if o := <-ch; o.err != nil || o.got.BaseOffset != 0 {
			t.Errorf("got %+v", o)
		}
	}
}

func TestTooFewConnectedReplicasRefuseBeforeTheAppend(t *testing.T) {
	s := redistest.Start(t)
	g := &gate{connected: 0, answer: ok}
	f := replicated(t, s, g, nil)
	ref := newRef("t")
	if o := f.produce(ref, makeBatch(t, -1, -1, -1, 1000, "a"), both); !errors.Is(o.err,
		partition.ErrNotEnoughReplicas) {
		t.Errorf("got %+v", o)
	}
	if o := f.produce(ref, makeBatch(t, -1, -1, -1, 1000, "b"), one); o.err != nil || o.got.BaseOffset != 0 {
		t.Errorf("acks=1: %+v", o)
	}
}

func TestReplicasThatAreBehindAnswerAfterTheAppendAndTheRetryIsKnown(t *testing.T) {
	s := redistest.Start(t)
	behind := errors.New("behind")
	g := &gate{connected: 1}
	f := replicated(t, s, g, nil)
	ref := newRef("t")
	acked := f.appendAsync(ref, makeBatch(t, 7, 0, 0, 1000, "a"), both)
	redistest.Eventually(t, "the replicas to be asked", func() bool { return g.waiting() == 1 })
	g.release(behind)
	if o := <-acked; !errors.Is(o.err, partition.ErrNotEnoughReplicasAfter) || !errors.Is(o.err, behind) {
		t.Errorf("got %+v", o)
	}
	g.open(ok)
	if o := f.produce(ref, makeBatch(t, 7, 0, 0, 1000, "a"), both); o.err != nil || !o.got.Duplicate {
		t.Errorf("the retry: %+v", o)
	}
	if b := f.bounds(ref); b.LogEnd != 1 || b.HighWatermark != 1 {
		t.Errorf("bounds %+v", b)
	}
}

// With acks=1 no producer waits, so the broker must retry the confirmation by itself.
func TestReplicasAreAskedAgainWithoutWaitingProducers(t *testing.T) {
	s := redistest.Start(t)
	g := &gate{connected: 1}
	f := replicated(t, s, g, nil)
	ref := newRef("t")
	if o := f.produce(ref, makeBatch(t, -1, -1, -1, 1000, "a"), one); o.err != nil {
		t.Fatal(o.err)
	}
	for range 3 {
		redistest.Eventually(t, "the replicas to be asked", func() bool { return g.waiting() == 1 })
		g.release(errors.New("behind"))
	}
	g.open(ok)
	redistest.Eventually(t, "the high watermark to move", func() bool { return f.bounds(ref).HighWatermark == 1 })
}

// A batch that waits for the replicas is lost with its Redis server. Another batch at the same offsets must not
// acknowledge it.
func TestBatchThatWaitsForReplicasIsNotAcknowledgedByAnotherRedis(t *testing.T) {
	s := redistest.Start(t)
	g := &gate{connected: 1}
	o := &countingObserver{}
	f := replicated(t, s, g, o)
	ref := newRef("t")
	lost := f.appendAsync(ref, makeBatch(t, -1, -1, -1, 1000, "lost", "lost"), both)
	redistest.Eventually(t, "the replicas to be asked", func() bool { return g.waiting() == 1 })
	s.Restart() // empty
	redistest.Eventually(t, "the new redis to take a batch", func() bool {
		return f.produce(ref, makeBatch(t, -1, -1, -1, 1000, "x", "y", "z"), one).err == nil
	})
	g.open(ok)
	redistest.Eventually(t, "the high watermark to pass the lost batch", func() bool {
		return f.bounds(ref).HighWatermark == 3
	})
	if o := <-lost; o.err == nil {
		t.Errorf("the lost batch was acknowledged: %+v", o.got)
	}
	if n := o.truncated(); n != 0 {
		t.Errorf("%d records that were never acknowledged are reported lost", n)
	}
}

func TestBatchThatWaitsForReplicasTimesOutAfterTheAppend(t *testing.T) {
	s := redistest.Start(t)
	g := &gate{connected: 1}
	clock, pass := manualClock()
	f := newBroker(t, s, "1/a", nil, partition.Dependencies{Replicas: g, Clock: clock})
	ref := newRef("t")
	short := both
	short.TimeoutMs = 50
	acked := f.appendAsync(ref, makeBatch(t, -1, -1, -1, 1000, "a"), short)
	redistest.Eventually(t, "the replicas to be asked", func() bool { return g.waiting() == 1 })
	pass(50 * time.Millisecond)
	f.Tick()
	if o := <-acked; !errors.Is(o.err, partition.ErrNotEnoughReplicasAfter) {
		t.Errorf("got %+v", o)
	}
	g.open(ok)
	redistest.Eventually(t, "the high watermark to move", func() bool { return f.bounds(ref).HighWatermark == 1 })
}

func TestNewOwnerServesOnlyReplicatedRecords(t *testing.T) {
	s := redistest.Start(t)
	g := &gate{connected: 1, answer: ok}
	f := replicated(t, s, g, nil)
	ref := newRef("t")
	if o := f.produce(ref, makeBatch(t, -1, -1, -1, 1000, "a", "b"), both); o.err != nil {
		t.Fatal(o.err)
	}
	f.close()
	closed := &gate{connected: 1}
	f = replicated(t, s, closed, nil)
	defer f.Watch(ref, 0, func() {})()
	redistest.Eventually(t, "the replicas to be asked", func() bool { return closed.waiting() == 1 })
	if b, err := f.Bounds(t.Context(), ref); err == nil && b.HighWatermark > 0 {
		t.Errorf("bounds %+v", b)
	}
	closed.open(ok)
	redistest.Eventually(t, "the high watermark to move", func() bool { return f.bounds(ref).HighWatermark == 2 })
}

func TestLostBatchIsNotAcknowledgedWhenTheTakeoverIsRetried(t *testing.T) {
	s, ref, g := redistest.Start(t, "--appendonly", "no", "--save", ""), newRef("t"), &gate{connected: 1}
	var failLoad atomic.Bool
	f := hooked(t, s, &hookedStore{wrap: func(c redisio.Conn) redisio.Conn {
		return &tappedConn{Conn: c, reply: func(r redisio.Reply) redisio.Reply { return r },
			write: func(w io.Writer, p []byte) (int, error) {
				if bytes.Contains(p, []byte("HSCAN")) && failLoad.Swap(false) {
					return 0, io.ErrClosedPipe
				}
				return w.Write(p)
			}}
	}}, func(s *partition.Settings) {
		s.ProduceTimeout = time.Minute
	}, partition.Dependencies{Replicas: g})
	lost := f.appendAsync(ref, makeBatch(t, -1, -1, -1, 1000, "lost"),
		partition.AppendOptions{AllReplicas: true, MinReplicas: 2})
	redistest.Eventually(t, "the replicas to be asked", func() bool { return g.waiting() == 1 })
	failLoad.Store(true)
	s.Restart()
	redistest.Eventually(t, "another record at its offset", func() bool {
		return f.produce(ref, makeBatch(t, -1, -1, -1, 1000, "other"),
			partition.AppendOptions{MinReplicas: 2}).err == nil
	})
	g.open(ok)
	f.expectErr((<-lost).err, partition.ErrNotEnoughReplicasAfter)
	if failLoad.Load() {
		t.Error("the fault was not injected")
	}
}
