package faults

import (
	"os"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/faults/load"
	"github.com/korvet-io/korvet/test/harness"
	"github.com/korvet-io/korvet/test/harness/latency"
)

// librdkafka's default producer has many batches under way, and retries a refused one without telling its caller.
func TestAProducerWithoutIdempotenceKeepsItsOrder(t *testing.T) {
	stall := func(length time.Duration) func(*world, string) {
		return func(w *world, _ string) {
			w.redis.Pause()
			time.Sleep(length)
			w.redis.Resume()
		}
	}
	flap := func(setting, bad string) func(*world, string) {
		return func(w *world, _ string) {
			for _, length := range []time.Duration{20, 20, 20, 50, 50, 50, 300, 3000} {
				w.redis.Do("CONFIG", "SET", setting, bad)
				time.Sleep(length * time.Millisecond)
				w.redis.Do("CONFIG", "SET", setting, "0")
				w.progress(50)
			}
		}
	}
	loseStore := func(w *world, store string) {
		for range 20 {
			for _, move := range [][2]string{{store, store + ".away"}, {store + ".away", store}} {
				if err := os.Rename(move[0], move[1]); err != nil {
					w.t.Fatal(err)
				}
				w.sleepUpTo(300 * time.Millisecond)
			}
		}
	}

	for name, c := range map[string]struct {
		fault        func(w *world, store string)
		args         []string
		topic        map[string]*string
		mayDuplicate bool
	}{
		"a stalled Redis": {fault: stall(7 * time.Second)},
		"an explicit timeout": {
			fault: stall(2 * time.Second), args: []string{"--korvet.broker.produce-timeout=700ms"}, mayDuplicate: true,
		},
		"a full Redis":     {fault: flap("maxmemory", "1")},
		"too few replicas": {fault: flap("min-replicas-to-write", "1")},
		"failing uploads": {
			fault: loseStore, topic: map[string]*string{"storage.layout": new("shared"), "remote.storage.enable": new("true")},
		},
	} {
		t.Run(name, func(t *testing.T) {
			store := t.TempDir()
			redis := redistest.Start(t)
			distant, err := latency.Start(redis.Addr(), 10*time.Millisecond) // so that batches queue behind a refusal
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(distant.Close)

			args := append(c.args, "--korvet.redis.uri=redis://"+distant.Addr(), "--korvet.storage.remote.path=file://"+store)
			w := newWorld(t, harness.Options{Redis: redis, Args: args})
			w.start(func(cfg *load.Config) {
				cfg.Idempotent, cfg.Plain = 0, 0
				cfg.Partitions = 1
				cfg.TopicConfig = c.topic
			})

			w.progress(20)
			c.fault(w, store)
			w.progress(100)

			run := w.finishLoad()
			report := w.requireGuarantees(run)
			if report.Unknown > 0 || (report.Duplicates > 0 && !c.mayDuplicate) {
				t.Errorf("%d records have failed, and %d are duplicates", report.Unknown, report.Duplicates)
			}
		})
	}
}
