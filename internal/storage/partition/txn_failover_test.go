package partition_test

import (
	"testing"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

func TestATransactionCannotSkipABatchThatRedisLost(t *testing.T) {
	t.Parallel()
	s, ref := redistest.Start(t), newRef("t")
	f := newFixture(t, s, "1/a", nil)
	f.sendTxn(ref, 7, 1, 0, "kept")
	s.Do("SAVE")
	f.sendTxn(ref, 7, 1, 1, "lost")
	s.Restart()
	f.appendOnce(ref, 8, 0, "other")
	for _, want := range []error{partition.ErrNotLeader, partition.ErrTxnInterrupted} {
		f.expectErr(f.produce(ref, txnBatch(t, 7, 0, 2, "torn"), inTxn(1)).err, want)
	}
	f.endTxn(ref, 7, 1, false)
	f.expectCommitted(ref, 0, 4, "2=other")
}

func TestATransactionThatTheTableHasPassedDoesNotHang(t *testing.T) {
	s, ref := redistest.Start(t), newRef("t")
	f := newFixture(t, s, "1/a", nil)
	f.sendTxn(ref, 7, 1, 0, "0")
	// Redis lost the marker.
	table := &fakeRemote{held: &redisstream.RemoteLog{End: 2}, hole: func(o int64) bool { return o == 1 }}
	want := []string{"0=0"}
	for _, owner := range []string{"1/b", "1/c"} {
		f.close()
		f = newBroker(t, s, owner, nil, partition.Dependencies{Remote: table})
		offset := f.mustAppend(ref, owner)
		want = append(want, dense(int(offset), owner)...)
		f.expectCommitted(ref, 0, offset+1, want...)
	}
}
