package retryorder

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/test/testseed"
)

var errFull = errors.New("full")

// rig is a connection whose client sends numbered records.
type rig struct {
	*testing.T
	guard  *Guard
	conn   *Connection
	hungUp bool

	silent    bool          // the client sends nothing while it waits for a response
	waited    time.Duration // in the socket
	timestamp int64
}

const room = 1000

func run(t *testing.T, test func(*rig)) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		r := &rig{T: t}
		r.guard = NewGuard(room*recordBytes, batch.Limits{MaxRecords: 10 * room, MaxDecompressed: 1 << 20})
		r.conn = r.guard.Connection(ctx, slog.New(slog.DiscardHandler), func() { r.hungUp = true })
		test(r)

		cancel()
		synctest.Wait()
		if left := r.guard.room.Load(); left != room {
			t.Errorf("the closed connection leaves room for %d of %d records", left, room)
		}
	})
}

func (r *rig) Sent() time.Time { return time.Now().Add(-r.waited) }

func (r *rig) SendsMore(deadline time.Time) bool {
	if r.silent {
		time.Sleep(time.Until(deadline))
	}
	return !r.silent
}

func (r *rig) encode(records ...int) []byte {
	var b batch.Builder
	b.Reset(nil, batch.BuildOptions{Codec: batch.Snappy})
	for i, n := range records {
		b.Put(&record.Record{Offset: int64(i), Timestamp: r.timestamp, Value: fmt.Append(nil, n)})
	}
	return b.Finish()
}

func (r *rig) admitted(records ...int) *Attempt {
	r.Helper()
	a, err := r.conn.Begin(Key{}, r.encode(records...), r)
	if err != nil {
		r.Fatalf("%v is refused: %v", records, err)
	}
	return a
}

func (r *rig) refused(records ...int) {
	r.Helper()
	a, err := r.conn.Begin(Key{}, r.encode(records...), r)
	if !errors.Is(err, errFull) {
		r.Fatalf("%v gets %v, want the earlier batch's error", records, err)
	}
	a.Answered()
}

func fail(a *Attempt) {
	a.Failed(errFull)
	a.Refuse()
	a.Answered()
}

func TestARetryThatIsFilledWithNewRecordsCannotOvertakeAnotherRefusal(t *testing.T) {
	run(t, func(r *rig) {
		fail(r.admitted(1, 2))
		r.refused(3)
		r.refused(1, 2, 4)
		r.admitted(1).Finish()
		r.admitted(2, 3, 4, 5).Finish()
		if len(r.conn.streams) > 0 {
			r.Error("the stream is kept after its last retry")
		}
	})
}

func TestANewBatchWaitsForThoseThatFailBeforeIt(t *testing.T) {
	run(t, func(r *rig) {
		first, second, third := r.admitted(1), r.admitted(2), r.admitted(3)
		second.Failed(errFull)
		if first.Blocked() != nil || third.Blocked() != errFull {
			r.Fatalf("the earlier batch is blocked by %v, the later by %v", first.Blocked(), third.Blocked())
		}

		time.AfterFunc(time.Second, func() { fail(third); fail(second); first.Finish() })
		r.refused(4)
		r.admitted(2, 3, 4).Finish()
	})
}

// A batch can time out after its append while the next one is acknowledged, as when a frozen replica resumes.
func TestARetryThatSucceedsBehindAFailedOneIsNotExpectedAgain(t *testing.T) {
	run(t, func(r *rig) {
		fail(r.admitted(1, 2, 3, 4))
		first, second := r.admitted(1), r.admitted(2)
		fail(first)
		second.Finish()

		r.refused(3)
		r.admitted(1).Finish()
		r.refused(4)
		r.admitted(3).Finish()
		r.admitted(4, 5).Finish()
	})
}

func TestAClientThatRetriesMayBeSlowToReadARefusal(t *testing.T) {
	for name, next := range map[string][]int{"it catches up": {1, 2, 3}, "it has dropped the first record": {2, 3}} {
		t.Run(name, func(t *testing.T) {
			run(t, func(r *rig) {
				fail(r.admitted(1, 2))
				time.Sleep(time.Second)
				fail(r.admitted(1))

				time.Sleep(retryWithin)
				r.refused(2)
				time.Sleep(retryWithin)
				r.refused(3)
				r.admitted(next...).Finish()
			})
		})
	}
}

func TestOtherPartitionsGoOn(t *testing.T) {
	run(t, func(r *rig) {
		fail(r.admitted(1))
		if _, err := r.conn.Begin(Key{Partition: 1}, r.encode(2), r); err != nil {
			r.Error(err)
		}
	})
}

func TestTimeInTheSocketOrTheResponseQueueIsNoSignOfGivingUp(t *testing.T) {
	run(t, func(r *rig) {
		a := r.admitted(1)
		a.Failed(errFull)
		a.Refuse()
		time.Sleep(20 * time.Second)
		r.refused(2)

		a.Answered()
		time.Sleep(20 * time.Second)
		r.waited = 20 * time.Second
		r.refused(3)
	})
}

func TestAClientThatWaitsForEachResponseNeedNotRetry(t *testing.T) {
	run(t, func(r *rig) {
		r.silent = true
		fail(r.admitted(1))
		r.admitted(2).Finish()
	})
}

func TestAClientThatNeverRetriesIsRefusedOnlyBriefly(t *testing.T) {
	run(t, func(r *rig) {
		fail(r.admitted(1))
		time.Sleep(retryWithin - 1)
		r.refused(2)
		time.Sleep(time.Nanosecond)
		fail(r.admitted(3))
		r.admitted(4).Finish()

		time.Sleep(forgetAfter + 1)
		fail(r.admitted(5))
		r.refused(6)
	})
}

func TestARetryMayHaveNewTimestamps(t *testing.T) {
	run(t, func(r *rig) {
		fail(r.admitted(1, 2))
		r.timestamp++
		r.waited = time.Millisecond // so these are equal records, which were sent before the refusal
		r.refused(1, 2)

		r.waited = 0
		r.admitted(1, 2).Finish()
	})
}

func TestARetryIsRecognisedAfterTheLogHasStampedTheOriginal(t *testing.T) {
	run(t, func(r *rig) {
		raw := r.encode(1)
		a, _ := r.conn.Begin(Key{}, raw, r)
		batch.Stamp(raw, 70, 3)
		batch.StampAppendTime(raw, 5000)
		fail(a)
		r.refused(2)
		r.admitted(1).Finish()
		r.refused(3)
	})
}

func TestWithoutRoomTheConnectionEndsAndAdmitsNothing(t *testing.T) {
	run(t, func(r *rig) {
		fail(r.admitted(1))
		r.refused(make([]int, room)...)
		r.refused(1)
		synctest.Wait()
		if !r.hungUp {
			r.Error("the connection goes on")
		}
	})
}

// The client behaves like librdkafka: it never waits for a response, and builds each batch from its oldest records that
// are not in flight. Sending, reading, appending and responding interleave at random.
func TestRecordsStayInOrderWhateverIsRefused(t *testing.T) {
	type request struct {
		records []int
		attempt *Attempt
		err     error
		ended   bool
	}
	for seed := range uint64(200) {
		run(t, func(r *rig) {
			rnd := rand.New(rand.NewPCG(testseed.First(), seed))
			var want, log []int
			for n := range 60 {
				want = append(want, n)
			}
			unsent := slices.Clone(want)
			var socket, queue, responses []*request
			appendNext := func() {
				q := queue[0]
				queue = queue[1:]
				q.ended = true
				if q.attempt.Blocked() == nil && rnd.IntN(4) > 0 {
					log = append(log, q.records...)
					q.attempt.Finish()
					return
				}
				q.err = errFull
				fail(q.attempt)
			}

			for steps := 0; len(log) < len(want) && steps < 100_000; steps++ {
				switch step := rnd.IntN(4); {
				case step == 0 && len(unsent) > 0:
					n := min(len(unsent), 1+rnd.IntN(5))
					socket = append(socket, &request{records: slices.Clone(unsent[:n])})
					unsent = unsent[n:]
				case step == 1 && len(socket) > 0:
					for len(queue) > 0 && queue[0].attempt.Blocked() != nil { // Begin would wait for them
						appendNext()
					}
					q := socket[0]
					socket = socket[1:]
					q.attempt, q.err = r.conn.Begin(Key{}, r.encode(q.records...), r)
					q.ended = q.err != nil
					responses = append(responses, q)
					if !q.ended {
						queue = append(queue, q)
					}
				case step == 2 && len(queue) > 0:
					appendNext()
				case step == 3 && len(responses) > 0 && responses[0].ended:
					if responses[0].err != nil {
						unsent = append(unsent, responses[0].records...)
						slices.Sort(unsent)
					}
					responses = responses[1:]
				}
			}
			if !slices.Equal(log, want) {
				r.Fatalf("seed %d: the log is %v", seed, log)
			}
		})
	}
}
