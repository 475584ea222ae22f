package partition_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/storage/l0"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

func txnBatch(t testing.TB, pid int64, epoch int16, seq int32, values ...string) *batch.Batch {
	b := makeBatch(t, pid, epoch, seq, 1000, values...)
	b.Raw[22] |= 0x10
	b.Raw, b.Transactional = fixCRC(b.Raw), true
	return b
}

func inTxn(serial int64) partition.AppendOptions {
	return partition.AppendOptions{AllReplicas: true, TxnSerial: serial, MinReplicas: 2}
}

func (f *fixture) markAsync(ref partition.Ref, m partition.Marker) <-chan error {
	done := make(chan error, 1)
	f.WriteMarker(ref, m, both, func(err error) { done <- err })
	return done
}

func (f *fixture) expectErr(got, want error) {
	f.t.Helper()
	if !errors.Is(got, want) {
		f.t.Fatalf("got error %v, want %v", got, want)
	}
}

func (f *fixture) sendTxn(ref partition.Ref, pid, serial int64, seq int32, values ...string) {
	f.t.Helper()
	f.expectErr(f.produce(ref, txnBatch(f.t, pid, 0, seq, values...), inTxn(serial)).err, nil)
}

func (f *fixture) endTxn(ref partition.Ref, pid, serial int64, commit bool) {
	f.t.Helper()
	f.expectErr(<-f.markAsync(ref, partition.Marker{ProducerID: pid, Serial: serial, Commit: commit}), nil)
}

// consume reads as franz-go does, and returns "offset=value" of each record and the final position.
func (f *fixture) consume(ref partition.Ref, req partition.ReadRequest) (values []string, position int64) {
	f.t.Helper()
	level := kgo.ReadUncommitted()
	if req.AtLeastOne = true; req.Committed {
		level = kgo.ReadCommitted()
	}
	for {
		res, err := f.Read(f.t.Context(), ref, req, nil)
		if f.expectErr(err, nil); len(res.Batches) == 0 {
			return values, req.Offset
		}
		response := kmsg.FetchResponseTopicPartition{RecordBatches: res.Batches}
		for _, a := range res.Aborted {
			response.AbortedTransactions = append(response.AbortedTransactions,
				kmsg.FetchResponseTopicPartitionAbortedTransaction{ProducerID: a.ProducerID, FirstOffset: a.First})
		}
		got, next := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Offset: req.Offset, IsolationLevel: level},
			&response, kgo.DefaultDecompressor(), nil)
		f.expectErr(got.Err, nil)
		for _, r := range got.Records {
			values = append(values, fmt.Sprintf("%d=%s", r.Offset, r.Value))
		}
		req.Offset = next
	}
}

func (f *fixture) expectCommitted(ref partition.Ref, from, stable int64, want ...string) {
	f.t.Helper()
	got, position := f.consume(ref, partition.ReadRequest{Offset: from, MaxBytes: 1 << 20, Committed: true})
	if b := f.bounds(ref); !same(got, want) || position != stable || b.LastStable != stable {
		f.t.Fatalf("read %v up to %d with %+v, want %v up to %d", got, position, b, want, stable)
	}
}

// instantL0 finishes uploads at once.
type instantL0 struct{ *fakeL0 }

func (s instantL0) Upload(u l0.Upload) { s.finish(u, farEpoch) }

// txnModel is a log whose record at offset n has the value n.
type txnModel struct {
	state     []string // by offset: open, committed, aborted or marker
	producers [3]struct {
		ended    int64
		sequence int32
		offsets  []int
	}
}

func (m *txnModel) write(f *fixture, ref partition.Ref, rng *rand.Rand) {
	id, first := rng.Int64N(3), len(m.state)
	p := &m.producers[id]
	switch rng.IntN(6) {
	case 0:
		f.mustAppend(ref, fmt.Sprint(first))
		m.state = append(m.state, "committed")
	case 1, 2:
		outcome := []string{"committed", "aborted"}[rng.IntN(2)]
		p.ended++
		f.endTxn(ref, id, p.ended, outcome == "committed")
		for _, offset := range p.offsets {
			m.state[offset] = outcome
		}
		m.state, p.offsets = append(m.state, "marker"), nil
	default:
		n, opt := 1+rng.IntN(3), inTxn(p.ended+1)
		opt.Layout, opt.Segment.Bytes = record.Layout(rng.IntN(3)), 8<<10
		f.expectErr(f.produce(ref, txnBatch(f.t, id, 0, p.sequence, numbers(first, first+n)...), opt).err, nil)
		for i := range n {
			m.state, p.offsets, p.sequence = append(m.state, "open"), append(p.offsets, first+i), p.sequence+1
		}
		if p.ended > 0 { // a late repetition changes nothing
			f.endTxn(ref, id, p.ended, false)
		}
	}
}

func (m *txnModel) check(f *fixture, ref partition.Ref, rng *rand.Rand) {
	req := partition.ReadRequest{
		Committed: rng.IntN(4) > 0, MaxBytes: 100 << rng.IntN(8), AppendTimeHeader: rng.IntN(4) == 0,
	}
	end := int64(slices.Index(m.state, "open"))
	if end < 0 || !req.Committed {
		end = int64(len(m.state))
	}
	req.Offset = max(0, end-rng.Int64N(60))
	var want []string
	for offset := req.Offset; offset < end; offset++ {
		if s := m.state[offset]; s == "committed" || !req.Committed && s != "marker" {
			want = append(want, fmt.Sprintf("%d=%[1]d", offset))
		}
	}
	if got, position := f.consume(ref, req); !same(got, want) || position != end {
		f.t.Fatalf("%+v:\n got %v up to %d\nwant %v up to %d", req, got, position, want, end)
	}
}

func TestIsolationLevelsMatchAModelAcrossLayoutsAndLeaders(t *testing.T) {
	s, ref, rng := redistest.Start(t), newRef("t"), rand.New(rand.NewPCG(1, 2))
	store, model := instantL0{&fakeL0{}}, txnModel{}
	for leader := range 9 {
		f := newBroker(t, s, fmt.Sprint("1/", leader), func(s *partition.Settings) {
			s.TailCacheBytes = []int64{0, 4 << 10, 1 << 20}[leader%3]
		}, partition.Dependencies{L0: store})
		for range 40 {
			model.check(f, ref, rng)
			model.write(f, ref, rng)
		}
		f.close()
	}
}

func TestBatchesAndMarkersMustFitTheTransaction(t *testing.T) {
	f, ref := newFixture(t, redistest.Start(t), "1/a", nil), newRef("t")
	send := func(epoch int16, seq int32, opt partition.AppendOptions) error {
		return f.produce(ref, txnBatch(t, 7, epoch, seq, "v"), opt).err
	}
	f.expectErr(send(0, 1, partition.AppendOptions{TxnSerial: 1, TxnNewEpoch: true}), partition.ErrOutOfOrderSequence)
	f.endTxn(ref, 7, 1, false)
	f.expectErr(send(0, 0, inTxn(1)), partition.ErrInvalidTxnState)
	unverified := errors.New("no coordinator")
	f.expectErr(send(0, 0, partition.AppendOptions{Refusal: unverified}), unverified)
	f.expectErr(send(0, 1, inTxn(2)), unverified)
	f.expectErr(send(0, 0, inTxn(2)), nil)
	f.expectErr(f.produce(ref, makeBatch(t, 7, 0, 1, 1000, "plain"), all).err, partition.ErrInvalidTxnState)
	redistest.Eventually(t, "the open transaction to be known", func() bool {
		return f.OpenTransaction(ref, 7, 0) == 2
	})
	if list, err := f.Producers(t.Context(), ref); err != nil || list[0].TxnStartOffset != 1 ||
		f.OpenTransaction(ref, 7, 1) != 0 {
		t.Errorf("producers %+v, %v", list, err)
	}
	f.expectErr(<-f.markAsync(ref, partition.Marker{ProducerID: 7, BumpsEpoch: true}),
		partition.ErrInvalidProducerEpoch)
	f.expectErr(<-f.markAsync(ref, partition.Marker{ProducerID: 7, CoordinatorEpoch: -1}),
		partition.ErrCoordinatorFenced)
	f.expectErr(<-f.markAsync(ref, partition.Marker{ProducerID: 7, ProducerEpoch: 1, BumpsEpoch: true}), nil)
	f.expectErr(send(0, 1, inTxn(3)), partition.ErrInvalidProducerEpoch)
	f.expectErr(send(1, 1, inTxn(3)), partition.ErrOutOfOrderSequence)
	f.expectErr(send(1, 0, inTxn(3)), nil)
	f.endTxn(ref, 7, 3, true)
	f.expectCommitted(ref, 0, 5, "3=v")
}

func TestLastStableOffsetWaitsForTheMarkersReplicas(t *testing.T) {
	s, ref := redistest.Start(t), newRef("t")
	lead := func(owner string, g *gate) *fixture {
		return newBroker(t, s, owner, nil,
			partition.Dependencies{
				Replicas: g, Cluster: othersDead,
				Topics: partition.UniformTopics{InSyncReplicas: 2},
			})
	}
	g := &gate{connected: 1}
	asked := func() { redistest.Eventually(t, "the replicas to be asked", func() bool { return g.waiting() == 1 }) }
	old, commit := lead("1/a", g), partition.Marker{ProducerID: 7, Serial: 1, Commit: true}
	acked := old.appendAsync(ref, txnBatch(t, 7, 0, 0, "a"), inTxn(1))
	asked()
	g.release(nil)
	old.expectErr((<-acked).err, nil)
	old.markAsync(ref, commit)
	asked()
	old.expectCommitted(ref, 0, 0)
	g.release(errors.New("replica lost"))

	g = &gate{connected: 1}
	f := lead("2/b", g)
	repeated := f.markAsync(ref, commit)
	asked()
	if f.expectCommitted(ref, 0, 0); len(repeated) > 0 {
		t.Error("the repeated marker was acknowledged before the original was replicated")
	}
	g.open(ok)
	f.expectErr(<-repeated, nil)
	f.expectCommitted(ref, 0, 2, "0=a")
}

func TestANewLeaderEndsTransactionsOnAFullRedis(t *testing.T) {
	s, ref := redistest.Start(t), newRef("t")
	old := newFixture(t, s, "1/a", nil)
	old.sendTxn(ref, 7, 1, 0, "aborted")
	old.sendTxn(ref, 8, 1, 0, "committed")
	old.close()
	s.Do("CONFIG", "SET", "maxmemory", "1")
	f := newFixture(t, s, "1/b", nil)
	f.expectErr(f.produce(ref, txnBatch(t, 9, 0, 0, "refused"), inTxn(1)).err, partition.ErrFull)
	f.endTxn(ref, 7, 1, false)
	f.endTxn(ref, 8, 1, true)
	f.expectCommitted(ref, 0, 4, "1=committed")
}

func TestOpenTransactionsSurviveExpiryAndDeleteRecords(t *testing.T) {
	ref := newRef("t")
	f := newFixture(t, redistest.Start(t), "1/a", func(s *partition.Settings) {
		s.MaxProducers, s.ProducerExpiry = 1, time.Millisecond
	})
	f.sendTxn(ref, 7, 1, 0, "a", "b")
	for pid := range int64(5) {
		f.expectErr(f.produce(ref, makeBatch(t, pid, 0, 0, 1000, fmt.Sprint(pid)), all).err, nil)
	}
	_, err := f.DeleteBefore(t.Context(), ref, 1)
	f.expectErr(err, nil)
	f.expectCommitted(ref, 1, 1)
	f.endTxn(ref, 7, 1, false)
	f.expectCommitted(ref, 1, 8, dense(2, numbers(0, 5)...)...)
}

func TestManyAbortsAreReadFromTheIndexInPages(t *testing.T) {
	const aborts = 600
	s, ref := redistest.Start(t), newRef("t")
	f := newFixture(t, s, "1/a", nil)
	f.sendTxn(ref, 1000, 1, 0, "aborted last")
	for pid := range int64(aborts) {
		f.appendAsync(ref, txnBatch(t, pid, 0, 0, "aborted"), inTxn(1))
		f.markAsync(ref, partition.Marker{ProducerID: pid, Serial: 1})
	}
	f.sendTxn(ref, 0, 2, 1, "committed")
	f.endTxn(ref, 0, 2, true)
	f.endTxn(ref, 1000, 1, false)
	f.expectCommitted(ref, 0, 2*aborts+4, dense(2*aborts+1, "committed")...)

	s.Do("DEL", redisstream.NewKeys("korvet", "t", 0).Aborts())
	f.expectCommitted(ref, 0, 2*aborts+4, dense(2*aborts+1, "committed")...) // cached with their aborts
	uncached := partition.ReadRequest{Committed: true, MaxBytes: 1000, NoZstd: true}
	_, err := f.Read(t.Context(), ref, uncached, nil)
	f.expectErr(err, partition.ErrCorruptValue)
}

func TestUnreadableTransactionStateFailsTheTakeover(t *testing.T) {
	s, ref, keys := redistest.Start(t), newRef("t"), redisstream.NewKeys("korvet", "t", 0)
	old := newFixture(t, s, "1/a", nil)
	old.sendTxn(ref, 7, 1, 0, "undecided")
	old.close()
	reply := s.Do("HGET", keys.Leader, "token")
	token, _ := reply.ToString()
	s.Do("HSET", keys.State(token), "x:7", "2 a newer format")
	f := newFixture(t, s, "1/b", nil)
	f.expectErr(f.produce(ref, makeBatch(t, -1, -1, -1, 1000, "v"), all).err, partition.ErrNotLeader)
	f.expectCommitted(ref, 0, 0)
}

func TestMarkersWaitOnlyForTheirOwnProducersUploads(t *testing.T) {
	f, opt := newShared(t, 0), inTxn(1)
	f.sendTxn(f.ref, 7, 1, 0, "a")
	opt.Layout = record.SharedLayout
	f.appendAsync(f.ref, txnBatch(t, 8, 0, 0, "b"), opt)
	f.endTxn(f.ref, 7, 1, true)
	marked := f.markAsync(f.ref, partition.Marker{ProducerID: 8, Serial: 1, Commit: true})
	f.store.finish(<-f.store.uploads, farEpoch)
	f.expectErr(<-marked, nil)
	f.expectCommitted(f.ref, 0, 4, "0=a", "2=b")
}

// A client that misses an abort's marker drops the producer's next transaction too.
func TestAResponseNeverPassesAnAbortWithoutItsMarker(t *testing.T) {
	for name, c := range map[string]struct {
		inTable int64 // the offset of the table's only row
		want    []string
	}{
		"the table has a row":  {1, []string{"1=1", "3=3"}},
		"the table has no row": {-1, []string{"3=3"}},
	} {
		t.Run(name, func(t *testing.T) {
			h, remote, ref := &hookedStore{}, &fakeRemote{}, newRef("t")
			remote.set(nil, func(offset int64) bool { return offset != c.inTable })
			f := hooked(t, redistest.Start(t), h, func(s *partition.Settings) { s.ReadAhead = 0 },
				partition.Dependencies{Remote: remote})
			f.sendTxn(ref, 7, 1, 0, "0")
			f.mustAppend(ref, "1")
			f.endTxn(ref, 7, 1, false)
			f.roll(ref, 0)
			f.sendTxn(ref, 7, 2, 1, "3")
			f.endTxn(ref, 7, 2, true)

			// The header keeps the appended batches from being used, so the cache has only what this read loads: offset 0.
			req := partition.ReadRequest{Committed: true, AppendTimeHeader: true, AtLeastOne: true, MaxBytes: 1}
			f.read(ref, req)
			h.onRange = func() {
				h.onRange = nil
				f.dropSealed(ref)
			}

			req.MaxBytes = 1 << 20
			if got, _ := f.consume(ref, req); !same(got, c.want) {
				t.Errorf("read %v, want %v", got, c.want)
			}
		})
	}
}
