package pressure

import (
	"context"
	"math"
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
		{800, 1000, 800},
		{890, 1000, 8},
		{900, 1000, 1},
		{1100, 1000, 1},
		{63_000, 64_000, math.Inf(1)},
	} {
		if got := (Usage{Used: int64(c.used * mib), Limit: int64(c.limit * mib)}).rate() / mib; got != c.want {
			t.Errorf("%v of %v MiB used: %v MiB/s, want %v", c.used, c.limit, got, c.want)
		}
	}
}

// fakeRedis has a maxmemory of 256 MiB.
type fakeRedis struct{ used, readings atomic.Int64 }

func (r *fakeRedis) Memory(context.Context) (used, limit int64, err error) {
	r.readings.Add(1)
	return r.used.Load(), 256 * mib, nil
}

// simulate runs a test on a simulated clock.
func simulate(t *testing.T, used int64, test func(*testing.T, *fakeRedis, *Throttle)) {
	synctest.Test(t, func(t *testing.T) {
		r := &fakeRedis{}
		r.used.Store(used)
		m := NewMonitor(r, func(Usage) {})
		go m.Run(t.Context())
		synctest.Wait()
		test(t, r, NewThrottle(m, func(time.Duration) {}))
	})
}

func TestMemoryLastsThroughASlowCopy(t *testing.T) {
	simulate(t, 0, func(t *testing.T, r *fakeRedis, throttle *Throttle) {
		for end := time.Now().Add(20 * time.Second); time.Now().Before(end); {
			throttle.Admit(t.Context(), time.Now(), mib)
			r.used.Add(mib)
			throttle.Done(mib)
		}
		if used := r.used.Load() / mib; used < 240 || used >= 256 {
			t.Errorf("%d MiB were admitted, want 240 to 255", used)
		}
	})
}

func TestWaitingWriteIsAdmitted(t *testing.T) {
	for name, event := range map[string]func(*fakeRedis, context.CancelFunc){
		"when memory is freed":    func(r *fakeRedis, _ context.CancelFunc) { r.used.Store(0); time.Sleep(3 * busyInterval) },
		"when the broker stops":   func(_ *fakeRedis, stop context.CancelFunc) { stop() },
		"after the longest delay": func(*fakeRedis, context.CancelFunc) { time.Sleep(maxDelay) },
	} {
		simulate(t, 250*mib, func(t *testing.T, r *fakeRedis, throttle *Throttle) {
			ctx, stop := context.WithCancel(t.Context())
			defer stop()
			var admitted atomic.Bool
			go func() {
				throttle.Admit(ctx, time.Now(), 16*mib)
				admitted.Store(true)
			}()
			if time.Sleep(time.Second); admitted.Load() {
				t.Fatal("the write did not wait")
			}
			event(r, stop)
			if synctest.Wait(); !admitted.Load() {
				t.Errorf("the write still waits %s", name)
			}
		})
	}
}

func TestIdleRedisIsPolledTwiceASecond(t *testing.T) {
	simulate(t, 0, func(t *testing.T, r *fakeRedis, _ *Throttle) {
		if time.Sleep(time.Minute - time.Millisecond); r.readings.Load() != 120 {
			t.Errorf("%d readings in a minute, want 120", r.readings.Load())
		}
	})
}
