package groupcoord

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/coordinator/group"
	"github.com/korvet-io/korvet/internal/coordinator/txn"
	"github.com/korvet-io/korvet/internal/redis/redistest"
)

// pendingFixture has three coordinators on one Redis, and works with partition 0 in group g. Its clock stands still.
type pendingFixture struct {
	*fixture
	redis *redistest.Server
}

func newPendingFixture(t *testing.T) pendingFixture {
	t.Parallel()
	w := pendingFixture{newFixture(t, 3), redistest.Start(t)}
	for _, c := range w.all {
		c.Store = storeOf(t, w.redis)
	}
	return w
}

func (w pendingFixture) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w pendingFixture) stageWhile(producer, serial, at int64, enlisting func()) error {
	return w.current().CommitPending(w.t.Context(), "g", TxnCommitRequest{
		Member: nonMember, ProducerID: producer, Offsets: []Offset{offset(0, at)},
		Enlist: func(context.Context) (int64, error) { enlisting(); return serial, nil },
	})
}

func (w pendingFixture) stage(producer, serial, at int64) {
	w.t.Helper()
	w.must(w.stageWhile(producer, serial, at, func() {}))
}

func (w pendingFixture) mark(producer, serial int64, commit bool) {
	w.t.Helper()
	w.must(w.current().WriteMarker(w.t.Context(), "g",
		txn.Marker{Producer: txn.Producer{ID: producer}, Serial: serial, Commit: commit}))
}

func (w pendingFixture) expect(at int64, unstable bool) {
	w.t.Helper()
	got, err := committed(w.current(), "g", 0)
	w.must(err)
	list, err := w.current().Committed(w.t.Context(), "g",
		CommittedRequest{Member: nonMember, Partitions: []TopicPartition{{"t", 0}}, RequireStable: true})
	w.must(err)
	if got != at || unstable != (len(list) == 1 && list[0].Unstable) {
		w.t.Fatalf("offset %d and stable fetch %+v, want %d with unstable %t", got, list, at, unstable)
	}
}

func TestPendingOffsetsFollowTheirMarkerAcrossCoordinators(t *testing.T) {
	w := newPendingFixture(t)
	w.stage(7, 1, 10)
	w.expect(-1, true)
	w.owner.Store(1)
	w.expect(-1, true)
	w.mark(7, 1, true)
	w.expect(10, false)
	w.stage(7, 2, 20)
	w.mark(7, 1, true) // repeated
	w.mark(8, 2, true) // of another producer
	w.expect(10, true)
	w.mark(7, 2, false)
	w.owner.Store(2)
	w.expect(10, false)
}

func TestPendingOffsetNeverReplacesALaterOne(t *testing.T) {
	w := newPendingFixture(t)
	w.stage(7, 1, 10)
	w.must(commit(w.current(), "g", nonMember, offset(0, 5)))
	w.owner.Store(1)
	w.mark(7, 1, true)
	w.expect(5, false)
	w.clock.forward(-time.Minute)
	w.stage(7, 2, 30)
	w.stage(8, 1, 20)
	w.mark(8, 1, true)
	w.mark(7, 2, true)
	w.expect(20, false)
}

func TestOffsetsAreRefusedIfTheMarkerOvertakesThem(t *testing.T) {
	for broker, want := range []error{txn.ErrInvalidState, group.ErrNotCoordinator} {
		t.Run(want.Error(), func(t *testing.T) {
			w := newPendingFixture(t)
			err := w.stageWhile(7, 1, 10, func() {
				w.owner.Store(int32(broker))
				w.mark(7, 1, false)
				w.owner.Store(0)
			})
			if !errors.Is(err, want) {
				t.Fatalf("got %v", err)
			}
			w.expect(-1, false)
		})
	}
}

func TestOffsetsOfATransactionCommitOnAFullRedis(t *testing.T) {
	w := newPendingFixture(t)
	w.stage(7, 1, 10)
	w.redis.Do("CONFIG", "SET", "maxmemory", "1")
	w.owner.Store(1)
	w.stage(7, 1, 11)
	large := TxnCommitRequest{
		Member: nonMember, ProducerID: 7, Offsets: []Offset{offset(0, 12)},
		Enlist: func(context.Context) (int64, error) { return 1, nil },
	}
	large.Offsets[0].Metadata = strings.Repeat("x", 4096)
	if err := w.current().CommitPending(t.Context(), "g", large); !errors.Is(err, ErrRefused) {
		t.Errorf("large metadata: %v", err)
	}
	w.mark(7, 1, true)
	w.expect(11, false)
	w.must(w.current().WriteMarker(t.Context(), "unused", txn.Marker{Serial: 1}))
}

func TestPendingOffsetsOutlastRetentionButCanBeDeleted(t *testing.T) {
	w := newPendingFixture(t)
	w.must(commit(w.current(), "g", nonMember, offset(0, 5)))
	w.stage(7, 1, 10)
	w.clock.forward(2 * time.Hour)
	w.current().Expire(t.Context())
	w.expect(5, true)
	_, err := w.current().DeleteOffsets(t.Context(), "g", []TopicPartition{{"t", 0}})
	w.must(err)
	w.owner.Store(1)
	w.expect(-1, false)
}

func FuzzParsePending(f *testing.F) {
	seed := PendingOffset{offset(3, 42), 7, 9}
	f.Add(pendingField(&seed), pendingValue(&seed))
	f.Add(":txn:", "")
	f.Fuzz(func(t *testing.T, field, value string) {
		p, err := parsePending(field, value)
		if err != nil {
			return
		}
		if again, err := parsePending(pendingField(&p), pendingValue(&p)); err != nil || again != p {
			t.Fatalf("%+v became %+v, %v", p, again, err)
		}
	})
}

func TestOffsetsOfALostTransactionAreForgotten(t *testing.T) {
	w := newPendingFixture(t)
	var server atomic.Value
	server.Store("before")
	w.current().Server = func() string { return server.Load().(string) }
	w.stage(7, 1, 10)
	w.mark(7, 1, true)
	w.redis.Do("SAVE")
	w.stage(7, 2, 20)
	w.mark(7, 2, true)

	w.redis.Restart()
	server.Store("after")
	redistest.Eventually(t, "the group to be loaded", func() bool {
		_, err := committed(w.current(), "g", 0)
		return err == nil
	})
	w.expect(10, false)
}
