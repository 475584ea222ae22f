package partition_test

import (
	"errors"
	"testing"

	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

func TestProducersContinueAfterRedisLostTheirLastBatches(t *testing.T) {
	for name, restart := range map[string]bool{"same broker": false, "restarted broker": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, ref := redistest.Start(t), newRef("t")
			f := newFixture(t, s, "1/a", func(s *partition.Settings) { s.TailCacheBytes = 0 })
			for pid := range int64(3) {
				f.play(t, ref, pid, step{seq: 0, want: pid})
			}
			s.Do("SAVE")
			f.play(t, ref, 0, step{seq: 1, want: 3})
			f.play(t, ref, 1, step{epoch: 1, seq: 0, want: 4})
			f.play(t, ref, 2, step{seq: 1, want: 5})
			s.Restart()
			next := int64(6) // the broker remembers the offsets that it has acknowledged
			if restart {
				next = 3
				f.crash()
				f = newFixture(t, s, "1/a", nil)
			}
			if got := f.produceUntil(ref,
				func() *batch.Batch { return step{seq: 2}.batch(t, 0) }); got.BaseOffset != next {
				t.Fatalf("the first batch after the loss is at %d, want %d", got.BaseOffset, next)
			}
			f.play(t, ref, 0, step{seq: 2, want: next}, step{seq: 4, err: outOfOrder})

			f.close()
			f = newFixture(t, s, "1/a", nil) // the next leader allows the same gaps
			f.play(t, ref, 1, step{epoch: 1, seq: 1, err: partition.ErrNotLeader}, step{epoch: 1, seq: 1, want: next + 1})

			s.Do("CONFIG", "SET", "maxmemory", "1") // a gap left by a failed batch is not a loss
			f.play(t, ref, 2, step{seq: 2, err: partition.ErrNotLeader}, step{seq: 2, err: partition.ErrFull})
			s.Do("CONFIG", "SET", "maxmemory", "0")
			f.play(t, ref, 2, step{seq: 3, err: partition.ErrFull}, step{seq: 2, want: next + 2}, step{seq: 3, want: next + 3})
		})
	}
}

// A client pipelines its retries, and those before a restarted broker listens again never reach it.
func TestBatchDoesNotOvertakeOneThatNeverArrivedAfterAFailover(t *testing.T) {
	s, ref := redistest.Start(t), newRef("t")
	f := newFixture(t, s, "1/a", nil)
	f.play(t, ref, 7, step{seq: 0, want: 0})
	s.Do("SAVE")
	s.Restart()
	f.crash()
	f = newFixture(t, s, "1/a", nil)
	f.produceUntil(ref, func() *batch.Batch { return step{seq: 0}.batch(t, 8) })
	f.play(t, ref, 7, step{seq: 2, err: partition.ErrNotLeader}, step{seq: 3, err: partition.ErrNotLeader},
		step{seq: 1, want: 2}, step{seq: 2, want: 3}, step{seq: 3, want: 4})
}

func TestProducerContinuesAfterALossUnderAnOpenConnection(t *testing.T) {
	s, ref := redistest.Start(t), newRef("t")
	f, _ := manualBroker(t, s)
	f.play(t, ref, 7, step{seq: 0, want: 0})
	s.Do("EVAL", "for _, k in ipairs(redis.call('KEYS', '*')) do redis.call('COPY', k, k, 'DB', 1) end return 1", "0")
	f.play(t, ref, 7, step{seq: 1, want: 1})
	s.Do("SWAPDB", "0", "1")
	f.mustAppend(ref, "finds the loss")
	f.play(t, ref, 7, step{seq: 2, err: partition.ErrNotLeader}, step{seq: 2, want: 3}, step{seq: 4, err: outOfOrder})
}

func TestBatchDoesNotOvertakeAnUnreplicatedOneThatRedisLost(t *testing.T) {
	s, ref, g := redistest.Start(t), newRef("t"), &gate{connected: 1, answer: ok}
	f := replicated(t, s, g, nil)
	f.play(t, ref, 7, step{seq: 0, want: 0})
	g.open(nil)
	s.Do("SAVE")
	impatient := both
	impatient.TimeoutMs = 1000
	if o := f.produce(ref, step{seq: 1}.batch(t, 7), impatient); !errors.Is(o.err,
		partition.ErrNotEnoughReplicasAfter) {
		t.Fatalf("got %+v, want too few replicas after the append", o)
	}
	s.Restart()
	g.open(func() error { return redisio.ErrReplicasBehind })
	redistest.Eventually(t, "a fence on the new server", func() bool {
		return f.produce(ref, step{seq: 0}.batch(t, 8), one).err == nil
	})
	g.open(ok)
	f.play(t, ref, 7, step{seq: 2, err: partition.ErrNotEnoughReplicasAfter}, step{seq: 1, want: 2},
		step{seq: 2, want: 3})
}

// The replaced server can never confirm the batch, and no further request comes to cause a fence on the new one.
func TestBatchThatAwaitsReplicasIsDecidedAfterAFailover(t *testing.T) {
	for name, survives := range map[string]bool{"it survives": true, "it is lost": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := redistest.Start(t)
			ref := newRef("t")
			g := &gate{connected: 1, answer: ok}
			seen := &countingObserver{}
			patient := func(s *partition.Settings) { s.ProduceTimeout = 0 }
			f := newBroker(t, s, "1/a", patient, partition.Dependencies{Replicas: g, Observer: seen})
			f.play(t, ref, 7, step{seq: 0, want: 0})
			s.Do("SAVE")

			g.open(nil)
			waiting := f.appendAsync(ref, step{seq: 1}.batch(t, 7), both)
			redistest.Eventually(t, "a request for a confirmation", func() bool { return g.waiting() > 0 })
			if survives {
				s.Do("SAVE")
			}

			fences := seen.fencesOf("ok")
			s.Restart()
			g.open(func() error { return redisio.ErrReplicasBehind })
			redistest.Eventually(t, "a fence on the new server", func() bool { return seen.fencesOf("ok") > fences })
			g.open(ok)

			if survives {
				wantOffset(t, waiting, 1)
			} else if o := <-waiting; !errors.Is(o.err, partition.ErrNotEnoughReplicasAfter) {
				t.Errorf("got %+v, want too few replicas after the append", o)
			}
		})
	}
}
