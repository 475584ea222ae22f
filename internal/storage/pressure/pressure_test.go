package pressure

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

const mib = 1 << 20

func TestRateFallsAsMemoryRunsOut(t *testing.T) {
	for _, c := range []struct{ used, limit, want float64 }{
		{5000, 0, math.Inf(1)},
		{700, 1000, math.Inf(1)},
		{810, 1000, 800},
		{900, 1000, 8},
		{910, 1000, 1},
		{1100, 1000, 1},
		{63_000, 64_000, math.Inf(1)},
	} {
		u := Usage{Used: int64(c.used * mib), Limit: int64(c.limit * mib)}
		if got := u.rate(u.LargeLimit()) / mib; got != c.want {
			t.Errorf("%v of %v MiB used: %v MiB/s, want %v", c.used, c.limit, got, c.want)
		}
	}
}

func TestReserveIsBoundedOnALargeRedis(t *testing.T) {
	for limit, want := range map[int64][2]int64{1000: {90, 40}, 64_000: {230, 102}} {
		u := Usage{Limit: limit * mib}
		if got := [2]int64{(u.Limit - u.LargeLimit()) / mib, (u.Limit - u.RecordLimit()) / mib}; got != want {
			t.Errorf("of %d MiB, large and small topics leave %v, want %v", limit, got, want)
		}
	}
}

// Brokers that refuse no write themselves, the worker and korvet doctor all learn of a stall from Full.
func TestRedisIsFullOnceADefaultRequestDoesNotFit(t *testing.T) {
	cost := Cost(mib/100, mib)
	for _, limit := range []int64{16, 48, 64, 128, 256, 64_000} {
		u := Usage{Limit: limit * mib}
		if u.Used = u.limitFor(u.Limit, 0) - cost + 1; !u.Full() {
			t.Errorf("with %d bytes of %d MiB used, a request is refused, but Redis is not full", u.Used, limit)
		}
		if u.Used = u.Limit * 8 / 10; u.Full() {
			t.Errorf("%d MiB are full at 80%%", limit)
		}
	}
}

var small = Usage{Limit: 256 * mib}

// world is a Redis of 256 MiB and its brokers, on a simulated clock. Partition 1 is on a second, empty shard.
type world struct {
	t            *testing.T
	brokers      []*Shards
	readings     atomic.Int64
	measurements atomic.Int64

	mu     sync.Mutex
	topics map[string]Topic // the empty name stands for foreign keys
}

func simulate(t *testing.T, brokers int, topics map[string]Topic, test func(*world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, topics: topics}
		for range brokers {
			s := NewShards(w, Options{
				ShardOf: func(_ string, partition int32) string { return w.Shards()[partition] },
				Measure: w.measure, Brokers: func() int { return brokers }, MaxWaitingBytes: 50 * mib,
				SharedBytes: w.sharedBytes, InlineBytes: 256 * mib,
				OnReading: func(Usage) {}, Delayed: func(time.Duration) {},
				Refusing: func() bool { return false }, Log: slog.New(slog.DiscardHandler),
			})
			w.brokers = append(w.brokers, s)
			go s.Run(t.Context())
		}
		test(w)
	})
}

func (w *world) Shards() []string { return []string{"full", "empty"} }

func (w *world) MemoryOf(_ context.Context, shard string) (used, limit int64, err error) {
	if shard == "full" {
		w.readings.Add(1)
		used = w.used()
	}
	return used, small.Limit, nil
}

func (w *world) used() (used int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, t := range w.topics {
		used += t.Bytes
	}
	return used
}

func (w *world) measure(_ context.Context, shard string) (*Snapshot, error) {
	s := &Snapshot{Usage: Usage{Used: w.used(), Limit: small.Limit, Shard: shard}}
	w.measurements.Add(1)
	w.mu.Lock()
	defer w.mu.Unlock()
	for name, t := range w.topics {
		if name != "" {
			t.Name = name
			s.Topics = append(s.Topics, t)
		}
	}
	return s, nil
}

func (w *world) add(name string, bytes int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	t := w.topics[name]
	t.Bytes += bytes
	w.topics[name] = t
}

// write sends a batch through a broker, and returns how long it was delayed.
func (w *world) write(broker int, write Write) (time.Duration, error) {
	write.Began, write.Bytes = time.Now(), int(write.Cost)
	if write.Sent.IsZero() {
		write.Sent = write.Began
	}
	ticket, err := w.brokers[broker].Admit(w.t.Context(), write)
	delay := time.Since(write.Began)
	if err == nil {
		time.Sleep(time.Millisecond)
		w.add(write.Topic, write.Cost)
		ticket.Done()
	}
	return delay, err
}

// flood writes to topics through all brokers, on four connections each, for a minute.
func (w *world) flood(topics ...string) (wait func()) {
	var running sync.WaitGroup
	end := time.Now().Add(time.Minute)
	for i := range 4 * len(w.brokers) * len(topics) {
		running.Go(func() {
			for time.Now().Before(end) {
				write := Write{Topic: topics[i/len(w.brokers)%len(topics)], Cost: mib}
				if _, err := w.write(i%len(w.brokers), write); err != nil {
					time.Sleep(100 * time.Millisecond)
				}
			}
		})
	}
	return running.Wait
}

func TestSmallTopicIsWrittenWhileOthersFloodRedis(t *testing.T) {
	for name, c := range map[string]struct {
		before map[string]Topic
		floods int
	}{
		"one topic":                     {map[string]Topic{}, 1},
		"ten topics":                    {map[string]Topic{}, 10},
		"restarted on a full Redis":     {map[string]Topic{"0": {Bytes: 232 * mib}}, 1},
		"new topics on a full Redis":    {map[string]Topic{"old": {Bytes: 232 * mib}}, 3},
		"foreign keys":                  {map[string]Topic{"": {Bytes: 235 * mib}}, 1},
		"a new topic near the reserve":  {map[string]Topic{"old": {Bytes: 242 * mib}}, 1},
		"the small one has old records": {map[string]Topic{"small": {Bytes: 6 * mib}}, 3},
	} {
		simulate(t, 3, c.before, func(w *world) {
			var topics []string
			for i := range c.floods {
				topics = append(topics, fmt.Sprint(i))
			}
			defer w.flood(topics...)()
			for i := range 600 {
				if delay, err := w.write(i%3, Write{Topic: "small", Cost: 1000}); err != nil || delay > time.Second {
					w.t.Errorf("%s: write %d after %v with %d MiB used: %v", name, i, delay, w.used()/mib, err)
					return
				}
				time.Sleep(100 * time.Millisecond)
			}
			if used := w.used(); used < small.Ceiling() || used > small.RecordLimit() {
				w.t.Errorf("%s: %d MiB are used, want 230 to 245", name, used/mib)
			}
		})
	}
}

func TestNoTopicUsesTheReserveAndOtherShardsAreUnaffected(t *testing.T) {
	simulate(t, 1, map[string]Topic{"": {Bytes: small.RecordLimit()}}, func(w *world) {
		if _, err := w.write(0, Write{Topic: "t", Cost: 1}); !errors.Is(err, ErrHeldBack) {
			w.t.Errorf("on the full shard: %v", err)
		}
		if delay, err := w.write(0, Write{Topic: "t", Partition: 1, Cost: mib}); err != nil || delay > 0 {
			w.t.Errorf("on the other shard: %v after %v", err, delay)
		}
	})
}

func TestMemoryLastsThroughASlowCopy(t *testing.T) {
	simulate(t, 1, map[string]Topic{}, func(w *world) {
		time.AfterFunc(15*time.Second, func() { w.add("t", -100*mib) })
		for range 300 {
			if _, err := w.write(0, Write{Topic: "t", Cost: mib, Tiered: true}); err != nil {
				w.t.Fatalf("with %d MiB used: %v", w.used()/mib, err)
			}
		}
	})
}

func TestWriteWithoutRoomWaitsOnlyWhileThatHarmsNobody(t *testing.T) {
	for name, c := range map[string]struct {
		write        Write
		pin          Pin
		inSocket     time.Duration
		first, later time.Duration
	}{
		"tiered": {write: Write{Tiered: true}, first: longDelay, later: longDelay},
		"a short timeout": {write: Write{Tiered: true, Request: Request{Timeout: 4 * time.Second}},
			first: 3 * time.Second, later: 3 * time.Second},
		"long in a socket": {write: Write{Tiered: true}, inSocket: longDelay - time.Second,
			first: time.Second, later: time.Second},
		"shared connection": {write: Write{Tiered: true, Request: Request{SharedConnection: true}}, first: shortDelay},
		"pinned":            {write: Write{Tiered: true}, pin: PinStore, first: shortDelay},
		"no tier":           {first: shortDelay},
	} {
		simulate(t, 1, map[string]Topic{"t": {Bytes: 235 * mib, Pin: c.pin}}, func(w *world) {
			time.Sleep(2 * idleMeasureInterval)
			for _, want := range []time.Duration{c.first, c.later} {
				c.write.Topic, c.write.Cost, c.write.Sent = "t", 1000, time.Now().Add(-c.inSocket)
				delay, err := w.write(0, c.write)
				if !errors.Is(err, ErrHeldBack) || delay < want || delay > want+step {
					w.t.Errorf("%s: %v after %v, want a refusal after %v", name, err, delay, want)
				}
			}
		})
	}
}

func TestWaitingRequestsLeaveTheListenerItsMemory(t *testing.T) {
	simulate(t, 1, map[string]Topic{"t": {Bytes: 235 * mib}}, func(w *world) {
		var waiting atomic.Int64
		var running sync.WaitGroup
		for range 200 {
			waiting.Add(1)
			running.Go(func() {
				_, _ = w.write(0, Write{Topic: "t", Cost: mib, Tiered: true})
				waiting.Add(-1)
			})
			time.Sleep(time.Millisecond)
		}
		if time.Sleep(time.Second); waiting.Load() > 50 || waiting.Load() == 0 {
			w.t.Errorf("%d requests of 1 MiB wait, want up to 50", waiting.Load())
		}
		running.Wait()
	})
}

func TestRedisWithRoomIsPolledTwiceASecondAndNeverMeasured(t *testing.T) {
	simulate(t, 1, map[string]Topic{}, func(w *world) {
		if time.Sleep(time.Minute - time.Millisecond); w.readings.Load() != 120 {
			w.t.Errorf("%d readings in a minute, want 120", w.readings.Load())
		}
		write := Write{Topic: "t", Cost: 1000}
		allocations := testing.AllocsPerRun(100, func() {
			ticket, _ := w.brokers[0].Admit(w.t.Context(), write)
			ticket.Done()
		})
		if allocations > 1 || w.measurements.Load() > 0 { // the one is the fake's list of shards
			w.t.Errorf("%v allocations for a write, %d measurements", allocations, w.measurements.Load())
		}
	})
}
