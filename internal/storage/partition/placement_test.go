package partition_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

// movable places every partition on the broker while moved is false.
func movable(moved *atomic.Bool) partition.Dependencies {
	return partition.Dependencies{Cluster: stubCluster{moved: moved}}
}

func TestMovedPartitionIsDrainedAndReleased(t *testing.T) {
	for name, reply := range map[string]error{"reply arrives": nil, "reply is lost": io.ErrUnexpectedEOF} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, ref := redistest.Start(t), newRef("t")
			var moved atomic.Bool
			old, gate, inFlight := appendInFlight(t, s, ref, movable(&moved))
			queued := old.appendAsync(ref, makeBatch(t, -1, -1, -1, 1000, "refused"), all)
			woken := make(chan struct{})
			old.Watch(ref, 100, func() { close(woken) })
			moved.Store(true)
			gate.releaseLast(reply)
			wantOffset(t, inFlight, 1)
			if o := <-queued; !errors.Is(o.err, partition.ErrNotLeader) {
				t.Errorf("the queued batch: %+v", o)
			}
			<-woken
			// Only a release lets it lead.
			next := newFixture(t, s, "2/b", longLease)
			next.produceUntil(ref, func() *batch.Batch { return makeBatch(t, -1, -1, -1, 1000, "c") })
			if got := next.readAll(ref, 0, 1000); !same(got, dense(0, "a", "b", "c")) {
				t.Errorf("the log is %v", got)
			}
		})
	}
}

func TestPartitionPlacedElsewhereIsRefusedButDescribed(t *testing.T) {
	s, ref, ctx := redistest.Start(t), newRef("t"), t.Context()
	var moved atomic.Bool
	d := partition.Dependencies{Cluster: stubCluster{moved: &moved, placedOn: "2/b"}}
	f := newBroker(t, s, "1/a", longLease, d)
	f.mustAppend(ref, "a")
	moved.Store(true)
	f.Rebalance()
	leader := newFixture(t, s, "2/b", longLease)
	leader.produceUntil(ref, func() *batch.Batch { return makeBatch(t, -1, -1, -1, 1000, "b") })

	errs := map[string]error{"Read": f.readAt(ref, 0), "Append": f.produce(ref, timed(t, 1), all).err}
	_, errs["Bounds"] = f.Bounds(ctx, ref)
	_, errs["OffsetForTime"] = f.OffsetForTime(ctx, ref, 0)
	_, errs["MaxTimestamp"] = f.MaxTimestamp(ctx, ref)
	_, errs["DeleteBefore"] = f.DeleteBefore(ctx, ref, 1)
	_, _, errs["EndOfEpoch"] = f.EndOfEpoch(ctx, ref, 0)
	for method, err := range errs {
		if !errors.Is(err, partition.ErrNotLeader) {
			t.Errorf("%s: %v, want ErrNotLeader", method, err)
		}
	}

	want := []int32{leader.bounds(ref).LeaderEpoch, 0, 0}
	if got := f.LeaderEpochs(ctx, []partition.Ref{ref, newRef("t"), newRef("unused")}); !slices.Equal(got, want) {
		t.Errorf("leader epochs %v, want %v", got, want)
	}
	if b := f.StoredBounds(ctx, []partition.Ref{ref})[ref]; b.LogEnd != 2 {
		t.Errorf("stored bounds %+v", b)
	}
	if err := f.Mirror(ctx, ref, "g", 1); err != nil || mirrors(t, s, ref) != "map[kafka:g:0]" {
		t.Errorf("mirrored groups %s, %v", mirrors(t, s, ref), err)
	}
}

func TestBatchCannotOvertakeOneRefusedForPlacement(t *testing.T) {
	var moved atomic.Bool
	f, ref := newBroker(t, redistest.Start(t), "1/a", nil, movable(&moved)), newRef("t")
	moved.Store(true)
	f.play(t, ref, 7, step{seq: 0, err: partition.ErrNotLeader})
	moved.Store(false)
	f.play(t, ref, 7, step{seq: 1, err: partition.ErrNotLeader}, step{seq: 0, want: 0}, step{seq: 1, want: 1})
}

func TestReplacedLeaderServesItsSuccessorsRecords(t *testing.T) {
	s, ref := redistest.Start(t), newRef("t")
	clock, pass := manualClock()
	old := newBroker(t, s, "1/a", nil, partition.Dependencies{Clock: clock, Cluster: stubCluster{placedOn: "2/b"}})
	old.mustAppend(ref, "a")
	newBroker(t, s, "2/b", nil, partition.Dependencies{Cluster: othersDead}).mustAppend(ref,
		"b")
	pass(time.Minute)
	stored, _ := old.readStatus(ref)
	if got := old.LeaderEpochs(t.Context(), []partition.Ref{ref})[0]; got != stored.Epoch {
		t.Errorf("leader epoch %d, want the successor's %d", got, stored.Epoch)
	}
	redistest.Eventually(t, "the new record to be served", func() bool {
		return same(old.readAll(ref, 1, 1000), dense(1, "b"))
	})
}

func TestCloseReleasesAllLeasesInOneRoundTrip(t *testing.T) {
	s, refs := redistest.Start(t), []partition.Ref{newRef("a"), newRef("b"), newRef("c")}
	var closing atomic.Bool
	replies, deliver := context.WithCancel(t.Context())
	defer deliver()
	hold := func(r redisio.Reply) redisio.Reply {
		if !closing.Load() {
			return r
		}
		return tappedReply{Reply: r, begins: func() { <-replies.Done() }, lost: func() {}}
	}
	old := hooked(t, s, &hookedStore{wrap: func(c redisio.Conn) redisio.Conn {
		return &tappedConn{Conn: c, write: io.Writer.Write, reply: hold}
	}}, longLease, partition.Dependencies{})
	for _, ref := range refs {
		old.mustAppend(ref, "a")
	}
	earlier := newFixture(t, s, "3/c", nil) // its release loads the script
	earlier.mustAppend(newRef("d"), "a")
	closed := make(chan error, 2)
	closed <- earlier.Close(t.Context())

	closing.Store(true)
	go func() { closed <- old.Close(t.Context()) }()
	next := newFixture(t, s, "2/b", longLease)
	for _, ref := range refs {
		next.produceUntil(ref, func() *batch.Batch { return makeBatch(t, -1, -1, -1, 1000, "b") })
	}
	deliver()
	if err := errors.Join(<-closed, <-closed); err != nil {
		t.Error(err)
	}
}

func TestReplacedLeaderReportsItsSuccessorsLogEnd(t *testing.T) {
	s, ref := redistest.Start(t), newRef("t")
	old, _ := manualBroker(t, s)
	old.mustAppend(ref, "a")
	newBroker(t, s, "2/b", nil, partition.Dependencies{Cluster: othersDead}).mustAppend(ref,
		"b")
	if end := old.bounds(ref).HighWatermark; end != 2 {
		t.Errorf("the high watermark is %d, want 2", end)
	}
}

func TestQueuedTakeoversEndWithTheirBatches(t *testing.T) {
	clock, pass := manualClock()
	s, first := redistest.Start(t), newRef("t")
	f := newBroker(t, s, "1/a", nil, partition.Dependencies{Clock: clock})
	f.mustAppend(first, "a")
	s.Pause()
	const partitions = 500
	refs := make([]partition.Ref, partitions)
	for i := range refs {
		refs[i] = newRef(fmt.Sprint("t", i))
		f.appendAsync(refs[i], makeBatch(t, -1, -1, -1, 1000, "late"), partition.AppendOptions{TimeoutMs: 100})
	}
	pass(time.Second)
	f.Tick()
	s.Resume()
	redistest.Eventually(t, "the takeovers to end", func() bool { return !f.Tick() })
	led := 0
	f.EachKnownBounds(func(partition.Ref, partition.Bounds) { led++ })
	if led > partitions/2 {
		t.Errorf("%d partitions were taken over for batches that had timed out", led)
	}
	f.mustAppend(refs[partitions-1], "retried")
}
