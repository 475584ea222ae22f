package partition_test

import (
	"errors"
	"io"
	"sync/atomic"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/redis/resp"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// replyGate holds back replies once it is enabled: the test receives from arrived, then sends nil to deliver the reply
// or an error to lose it with its connection.
type replyGate struct {
	enabled atomic.Bool
	arrived chan struct{}
	verdict chan error
}

type gatedReply struct {
	redisio.Reply
	gate *replyGate
}

func (r gatedReply) Read(in *resp.Reader) error {
	if r.gate.enabled.Load() {
		r.gate.arrived <- struct{}{}
		if err := <-r.gate.verdict; err != nil {
			return err
		}
	}
	return r.Reply.Read(in)
}

// releaseLast decides the reply that is held and opens the gate.
func (g *replyGate) releaseLast(err error) {
	g.enabled.Store(false)
	g.verdict <- err
}

// appendInFlight returns a broker whose log holds "a", and "b" for which Redis's reply is held back.
func appendInFlight(
	t *testing.T, s *redistest.Server, ref partition.Ref, d partition.Dependencies,
) (*fixture, *replyGate, <-chan outcome) {
	g := &replyGate{arrived: make(chan struct{}), verdict: make(chan error)}
	f := hooked(t, s, &hookedStore{wrap: func(c redisio.Conn) redisio.Conn {
		return &tappedConn{Conn: c, write: io.Writer.Write, reply: func(r redisio.Reply) redisio.Reply {
			return gatedReply{r, g}
		}}
	}}, longLease, d)
	f.mustAppend(ref, "a")
	g.enabled.Store(true)
	acked := f.appendAsync(ref, makeBatch(t, -1, -1, -1, 1000, "b"), all)
	<-g.arrived
	return f, g, acked
}

func wantOffset(t *testing.T, acked <-chan outcome, offset int64) {
	t.Helper()
	if o := <-acked; o.err != nil || o.got.BaseOffset != offset {
		t.Errorf("got offset %d, %v, want %d", o.got.BaseOffset, o.err, offset)
	}
}

// offload seals the open segment and drops it, as the worker does after a copy.
func (f *fixture) offload(ref partition.Ref) {
	f.t.Helper()
	v, _ := f.readStatus(ref)
	f.roll(ref, v.Open)
	f.dropSealed(ref)
}

func (f *fixture) dropSealed(ref partition.Ref) {
	f.t.Helper()
	v, keys := f.readStatus(ref)
	claim := redisstream.Claim{TopicID: ref.TopicID(), Fence: 1}
	for _, seg := range v.Segments {
		if _, err := f.localStore.RaiseTiered(f.t.Context(), keys, claim, seg.Last+1); err != nil {
			f.t.Fatal(err)
		}
		if dropped, err := f.localStore.DropSegment(f.t.Context(), keys, claim, seg); err != nil || !dropped {
			f.t.Fatalf("drop segment %+v: %v", seg, err)
		}
	}
}

func TestAppendWithALostReplyIsAcknowledgedOnAFullRedis(t *testing.T) {
	s, ref := redistest.Start(t), newRef("t")
	f, gate, acked := appendInFlight(t, s, ref, partition.Dependencies{})
	s.Do("CONFIG", "SET", "maxmemory", "1")
	f.offload(ref)
	gate.releaseLast(io.ErrUnexpectedEOF)
	wantOffset(t, acked, 1)
	if end := f.bounds(ref).LogEnd; end != 2 {
		t.Errorf("the log ends at %d, want 2", end)
	}
}

func TestBatchSentJustBeforeItsDeadlineIsAcknowledged(t *testing.T) {
	clock, pass := manualClock()
	ref := newRef("t")
	f, gate, first := appendInFlight(t, redistest.Start(t), ref, partition.Dependencies{Clock: clock})
	queued := f.appendAsync(ref, makeBatch(t, -1, -1, -1, 1000, "c"), all)
	pass(partition.NewSettings(config.Defaults()).ProduceTimeout - time.Millisecond)
	gate.verdict <- nil
	<-gate.arrived
	pass(time.Second)
	f.Tick()
	gate.releaseLast(nil)
	wantOffset(t, first, 1)
	wantOffset(t, queued, 2)
}

// A sequence error here would make librdkafka send the first batch again under a new epoch.
func TestBatchBehindTimedOutOnesGetsARetriableError(t *testing.T) {
	clock, pass := manualClock()
	ref := newRef("t")
	f, gate, _ := appendInFlight(t, redistest.Start(t), ref, partition.Dependencies{Clock: clock})
	impatient := partition.AppendOptions{TimeoutMs: 1000}
	sent := f.appendAsync(ref, step{seq: 0}.batch(t, 7), impatient)
	gate.verdict <- nil
	<-gate.arrived
	queued := f.appendAsync(ref, step{seq: 1}.batch(t, 7), impatient)
	pass(time.Second)
	f.Tick()
	gate.releaseLast(nil)
	for _, o := range []outcome{<-sent, <-queued} {
		if !errors.Is(o.err, partition.ErrTimeout) {
			t.Fatalf("got %+v, want a timeout", o)
		}
	}
	f.play(t, ref, 7, step{seq: 2, err: partition.ErrTimeout},
		step{seq: 0, want: 2}, step{seq: 1, want: 3}, step{seq: 2, want: 4}, step{seq: 9, err: outOfOrder})
}
