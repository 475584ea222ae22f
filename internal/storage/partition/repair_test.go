package partition_test

import (
	"cmp"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/record/compress"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

// rewinding is a broker whose Redis can return to a snapshot.
type rewinding struct {
	*fixture
	redis     *redistest.Server
	ref       partition.Ref
	elsewhere atomic.Bool // the partition is placed on another broker

	mu     sync.Mutex
	losses []partition.Loss
}

func newRewinding(t *testing.T, change func(*partition.Settings), d partition.Dependencies) *rewinding {
	r := &rewinding{redis: redistest.Start(t), ref: newRef("t")}
	d.Observer = lossObserver{cmp.Or[partition.Observer](d.Observer, partition.NopObserver{}), r}
	d.Cluster = stubCluster{moved: &r.elsewhere}
	r.fixture = newBroker(t, r.redis, "1/a", change, d)
	return r
}

// lossObserver records losses, and passes all events on.
type lossObserver struct {
	partition.Observer
	r *rewinding
}

func (o lossObserver) Lost(loss partition.Loss) {
	o.Observer.Lost(loss)

	o.r.mu.Lock()
	defer o.r.mu.Unlock()
	o.r.losses = append(o.r.losses, loss)
}

// rewind restarts Redis from its snapshot, and waits until the broker has noticed the new server.
func (r *rewinding) rewind() {
	before := r.localStore.Identity()
	r.redis.Restart()
	redistest.Eventually(r.t, "the new server", func() bool { return r.localStore.Identity() != before })
}

func (r *rewinding) awaitRepair() {
	redistest.Eventually(r.t, "the logs to be whole", func() bool { return r.CheckLogs(r.t.Context()) })
}

func (r *rewinding) expectLosses(want ...partition.Loss) {
	r.t.Helper()
	for i := range want {
		want[i].Ref = r.ref
	}
	reported := func() []partition.Loss {
		r.mu.Lock()
		defer r.mu.Unlock()
		return slices.Clone(r.losses)
	}
	redistest.Eventually(r.t, "the losses to be reported", func() bool { return len(reported()) >= len(want) })
	if got := reported(); !slices.Equal(got, want) {
		r.t.Errorf("losses %+v, want %+v", got, want)
	}
}

// successor stops the broker and starts another, which knows only what Redis has.
func (r *rewinding) successor(t *testing.T) *fixture {
	r.close()
	return newFixture(t, r.redis, "3/c", nil)
}

func TestLostRecordsAreStoredAgainAtTheirOffsets(t *testing.T) {
	for name, opt := range map[string]partition.AppendOptions{
		"record":      {},
		"zstd":        {Values: partition.Values{Codec: compress.Zstd}},
		"batch":       {Layout: record.BatchLayout},
		"shared":      {Layout: record.SharedLayout, Route: partition.Inline},
		"append time": {LogAppendTime: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRewinding(t, func(s *partition.Settings) { s.MaxGroupRecords = 2 }, partition.Dependencies{})
			stored := func(f *fixture) []plainRecord {
				req := partition.ReadRequest{MaxBytes: 1 << 20, Values: opt.Values}
				var list []plainRecord
				for len(list) < 8 {
					req.Offset = int64(len(list))
					res, err := f.Read(t.Context(), r.ref, req, nil)
					h, found := batch.Peek(res.Batches)
					if err != nil || !found {
						t.Fatalf("read at %d: %v", req.Offset, err)
					}
					list = append(list, records(t, res.Batches[:h.Size])...)
				}
				return list
			}
			for i := range int32(4) {
				r.expectErr(r.produce(r.ref, makeBatch(t, 7, 0, 2*i, 1000, numbers(int(2*i), int(2*i+2))...), opt).err, nil)
				if i == 0 {
					r.redis.Do("SAVE")
				}
			}
			want, epoch := stored(r.fixture), r.bounds(r.ref).LeaderEpoch
			r.rewind()
			r.awaitRepair()

			f := r.successor(t)
			if got := stored(f); !slices.Equal(got, want) {
				t.Errorf("the log is %v, want %v", got, want)
			}
			retry := f.produceUntil(r.ref, func() *batch.Batch { return makeBatch(t, 7, 0, 6, 1000, "6", "7") })
			if !retry.Duplicate || retry.BaseOffset != 6 {
				t.Errorf("the retry of a restored batch: %+v", retry)
			}
			if _, end, err := f.EndOfEpoch(t.Context(), r.ref, epoch); err != nil || end != 8 {
				t.Errorf("consumers are told that the epoch ends at %d, %v; want 8", end, err)
			}
			r.expectLosses()
		})
	}
}

func TestOffsetsThatTheCacheLacksAreNotReused(t *testing.T) {
	t.Parallel()
	r := newRewinding(t, func(s *partition.Settings) { s.TailCacheBytes = 0 }, partition.Dependencies{})
	r.play(t, r.ref, 7, step{seq: 0, want: 0})
	r.redis.Do("SAVE")
	r.play(t, r.ref, 7, step{seq: 1, want: 1}, step{seq: 2, want: 2})
	r.rewind()
	if got := r.appendOnce(r.ref, 7, 3, "next"); got.BaseOffset != 3 {
		t.Errorf("the next record is at offset %d, want 3", got.BaseOffset)
	}
	if got := r.readAll(r.ref, 1, 1000); !same(got, dense(3, "next")) {
		t.Errorf("after the gap, the log is %v", got)
	}
	r.expectLosses(partition.Loss{From: 1, To: 3, Records: 2})
}

func TestOnlyAcknowledgedRecordsCountAsLost(t *testing.T) {
	t.Parallel()
	g := &gate{connected: 1, answer: ok}
	r := newRewinding(t, func(s *partition.Settings) { s.TailCacheBytes = 0 }, partition.Dependencies{Replicas: g})
	r.mustAppend(r.ref, "kept")
	r.redis.Do("SAVE")
	r.expectErr(r.produce(r.ref, makeBatch(t, -1, -1, -1, 1000, "all"), both).err, nil)
	g.open(nil)
	r.expectErr(r.produce(r.ref, makeBatch(t, -1, -1, -1, 1000, "one", "one"), one).err, nil)
	impatient := both
	impatient.TimeoutMs = 1000
	r.expectErr(r.produce(r.ref, makeBatch(t, -1, -1, -1, 1000, "unconfirmed"), impatient).err,
		partition.ErrNotEnoughReplicasAfter)
	r.rewind()
	r.awaitRepair()
	r.expectLosses(partition.Loss{From: 1, To: 4, Records: 3})
}

func TestRepairLeavesTransactionsOut(t *testing.T) {
	t.Parallel()
	r := newRewinding(t, nil, partition.Dependencies{})
	r.sendTxn(r.ref, 7, 1, 0, "first half")
	r.redis.Do("SAVE")
	r.sendTxn(r.ref, 7, 1, 1, "second half")
	r.endTxn(r.ref, 7, 1, true)
	r.mustAppend(r.ref, "plain")
	r.rewind()
	r.awaitRepair()
	r.expectLosses(partition.Loss{From: 1, To: 4, Records: 1})
	r.expectCommitted(r.ref, 0, 0)
	r.endTxn(r.ref, 7, 1, false)
	r.expectCommitted(r.ref, 0, 5, "3=plain")
}

func TestBrokerRepairsALogThatItNoLongerLeads(t *testing.T) {
	t.Parallel()
	r := newRewinding(t, nil, partition.Dependencies{})
	r.redis.Do("SAVE")
	r.mustAppend(r.ref, "a", "b")
	r.elsewhere.Store(true)
	r.Rebalance()
	r.rewind()
	r.awaitRepair()
	f := newFixture(t, r.redis, "2/b", nil)
	f.appendOnce(r.ref, 7, 0, "c")
	if got := f.readAll(r.ref, 0, 1000); !same(got, dense(0, "a", "b", "c")) {
		t.Errorf("the log is %v", got)
	}
}

func TestRepairWaitsForAFullRedisAndOutlivesItsBroker(t *testing.T) {
	for name, crash := range map[string]bool{"memory is freed": false, "the broker dies": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			observer := &countingObserver{}
			r := newRewinding(t, nil, partition.Dependencies{Observer: observer})
			r.mustAppend(r.ref, "a")
			r.redis.Do("SAVE")
			r.mustAppend(r.ref, "b")
			r.rewind()
			r.redis.Do("CONFIG", "SET", "maxmemory", "1")
			fences := observer.fencesOf("ok")
			redistest.Eventually(t, "a second attempt", func() bool {
				r.CheckLogs(t.Context())
				return observer.fencesOf("ok") > fences+1
			})
			_, err := r.Read(t.Context(), r.ref, partition.ReadRequest{Offset: 2, MaxBytes: 1000}, nil)
			if !errors.Is(err, partition.ErrNotLeader) {
				t.Errorf("a consumer at the old end gets %v, want a retriable error", err)
			}
			f, want := r.fixture, dense(0, "a", "b", "c")
			if crash {
				r.crash()
				f, want = newFixture(t, r.redis, "2/b", nil), []string{"0=a", "2=c"}
			}
			r.redis.Do("CONFIG", "SET", "maxmemory", "0")
			f.appendOnce(r.ref, 7, 0, "c")
			if got := f.readAll(r.ref, 0, 1000); !same(got, want) {
				t.Errorf("the log is %v, want %v", got, want)
			}
		})
	}
}

func TestOffsetsThatAnotherBrokerReusedAreReported(t *testing.T) {
	t.Parallel()
	r := newRewinding(t, nil, partition.Dependencies{})
	r.mustAppend(r.ref, "a")
	r.redis.Do("SAVE")
	r.mustAppend(r.ref, "b", "c")
	r.rewind()
	other := newFixture(t, r.redis, "2/b", nil)
	other.appendOnce(r.ref, 8, 0, "x")
	other.close()
	r.appendOnce(r.ref, 7, 0, "d")
	if got := r.readAll(r.ref, 0, 1000); !same(got, []string{"0=a", "1=x", "3=d"}) {
		t.Errorf("the log is %v", got)
	}
	r.expectLosses(partition.Loss{From: 1, To: 2, Records: 1, Reused: true}, partition.Loss{From: 2, To: 3, Records: 1})
}

func TestOffsetsThatTheNextLeaderReusedAreReported(t *testing.T) {
	t.Parallel()
	r := newRewinding(t, nil, partition.Dependencies{})
	r.mustAppend(r.ref, "a")
	r.redis.Do("SAVE")
	r.mustAppend(r.ref, "b")
	r.elsewhere.Store(true)
	r.Rebalance()
	r.rewind()
	newFixture(t, r.redis, "2/b", nil).appendOnce(r.ref, 8, 0, "x")
	r.awaitRepair()
	r.expectLosses(partition.Loss{From: 1, To: 2, Records: 1, Reused: true})
}

func TestRepairAfterAnIdleLeaderShowsNoTruncation(t *testing.T) {
	t.Parallel()
	r := newRewinding(t, nil, partition.Dependencies{})
	r.mustAppend(r.ref, "a")
	r.redis.Do("SAVE")
	r.mustAppend(r.ref, "b")
	epoch := r.bounds(r.ref).LeaderEpoch
	r.rewind()
	idle := newBroker(t, r.redis, "2/b", nil, partition.Dependencies{Cluster: othersDead})
	if _, err := idle.Lead(t.Context(), r.ref); err != nil {
		t.Fatal(err)
	}
	idle.close()
	r.awaitRepair()
	if _, end, err := r.successor(t).EndOfEpoch(t.Context(), r.ref, epoch); err != nil || end != 2 {
		t.Errorf("consumers are told that the epoch ends at %d, %v; want 2", end, err)
	}
	r.expectLosses()
}

func TestRepairKeepsDeletedRecordsDeleted(t *testing.T) {
	t.Parallel()
	r := newRewinding(t, nil, partition.Dependencies{})
	r.mustAppend(r.ref, "a")
	r.redis.Do("SAVE")
	r.mustAppend(r.ref, "b")
	r.mustAppend(r.ref, "c")
	if _, err := r.DeleteBefore(t.Context(), r.ref, 2); err != nil {
		t.Fatal(err)
	}
	r.rewind()
	r.awaitRepair()
	f := r.successor(t)
	if got, b := f.readAll(r.ref, 2, 1000), f.bounds(r.ref); !same(got, dense(2, "c")) || b.LogStart != 2 {
		t.Errorf("the log is %v from offset %d", got, b.LogStart)
	}
	r.expectLosses()
}

func TestMirrorIsLeftToItsSourceAfterALoss(t *testing.T) {
	t.Parallel()
	r := newRewinding(t, nil, partition.Dependencies{Topics: partition.UniformTopics{IsMirror: true}})
	r.mustAppend(r.ref, "a")
	r.redis.Do("SAVE")
	r.mustAppend(r.ref, "b")
	r.rewind()
	if got := r.appendOnce(r.ref, 7, 0, "b"); got.BaseOffset != 1 {
		t.Errorf("the record is copied again to offset %d, want 1", got.BaseOffset)
	}
	r.expectLosses()
}
