package partition_test

import (
	"errors"
	"testing"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

func TestTransactionsWaitForReplicasWhateverTheTopicRequires(t *testing.T) {
	s, ref := redistest.Start(t), newRef("t")
	lead := func(owner string, g *gate) *fixture {
		return newBroker(t, s, owner, nil,
			partition.Dependencies{Replicas: g, Cluster: othersDead})
	}
	plain, transactional := partition.AppendOptions{MinReplicas: 1},
		partition.AppendOptions{AllReplicas: true, MinReplicas: 1, TxnSerial: 1}
	sendPlain := func(f *fixture, sequence int32) {
		f.expectErr(f.produce(ref, makeBatch(t, 9, 0, sequence, 1000, "plain"), plain).err, nil)
	}

	f := lead("1/a", &gate{answer: ok})
	f.expectErr(f.produce(ref, txnBatch(t, 7, 0, 0, "aborted"), transactional).err, partition.ErrNotEnoughReplicas)
	sendPlain(f, 0)
	redistest.Eventually(t, "the replicas to confirm", func() bool { return f.bounds(ref).HighWatermark == 1 })
	f.expectCommitted(ref, 0, 1, "0=plain")

	g := &gate{connected: 1}
	asked := func() { redistest.Eventually(t, "the replicas to be asked", func() bool { return g.waiting() == 1 }) }
	f = lead("2/b", g)
	acked := f.appendAsync(ref, txnBatch(t, 7, 0, 0, "aborted"), transactional)
	asked()
	g.open(ok)
	f.expectErr((<-acked).err, nil)
	g.open(nil)

	marked := make(chan error, 1)
	abort := func() {
		f.WriteMarker(ref, partition.Marker{ProducerID: 7, Serial: 1}, plain, func(err error) { marked <- err })
		asked()
	}
	abort()
	sendPlain(f, 1) // must not raise the high watermark past the marker
	g.release(errors.New("replica lost"))
	f.expectErr(<-marked, partition.ErrNotEnoughReplicasAfter)

	g = &gate{connected: 1}
	f = lead("3/c", g)
	abort()
	if f.expectCommitted(ref, 0, 1, "0=plain"); len(marked) > 0 {
		t.Error("a new leader acknowledged the marker before it was replicated")
	}
	g.open(ok)
	f.expectErr(<-marked, nil)
	f.expectCommitted(ref, 0, 4, "0=plain", "3=plain")
}
