package faults

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/faults/load"
	"github.com/korvet-io/korvet/test/harness"
	"github.com/korvet-io/korvet/test/harness/latency"
)

// librdkafka's default producer has many batches under way, and retries a refused one without telling its caller.
func TestAProducerWithoutIdempotenceKeepsItsOrder(t *testing.T) {
	underEachRefusal(t, func(cfg *load.Config) { cfg.Partitions = 1 })
}

// After one OUT_OF_ORDER_SEQUENCE_NUMBER, librdkafka sends the batches of all its partitions again in a new epoch.
func TestAnIdempotentProducerWithManyPartitionsKeepsItsEpoch(t *testing.T) {
	underEachRefusal(t, func(cfg *load.Config) {
		cfg.Partitions = 12
		cfg.Rate = 1000
		cfg.Librdkafka.Idempotent = true
	})
}

// underEachRefusal checks that librdkafka's producer stores its records once and in order, however they are refused.
func underEachRefusal(t *testing.T, configure func(*load.Config)) {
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
	repeat := func(fault func(*world)) func(*world, string) {
		return func(w *world, _ string) {
			for range 5 {
				fault(w)
				w.progress(50)
			}
		}
	}
	demote := func(w *world) {
		w.redis.Do("REPLICAOF", "127.0.0.1", "0")
		w.sleepUpTo(100 * time.Millisecond)
		w.redis.Do("REPLICAOF", "NO", "ONE")
	}
	breakDisk := func(w *world) {
		w.redis.Do("CONFIG", "SET", "save", "3600 1000000")
		failSnapshot(w.t, w.redis)
		healSnapshot(w.t, w.redis)
		if err := os.Remove(filepath.Join(w.redis.Dir(), "dump.rdb")); err != nil {
			w.t.Fatal(err)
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
		"a failing disk":   {fault: repeat(breakDisk)},
		"a demoted Redis":  {fault: repeat(demote), mayDuplicate: true},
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
			var client *load.Librdkafka
			w.start(func(cfg *load.Config) {
				cfg.Idempotent, cfg.Plain = 0, 0
				cfg.TopicConfig = c.topic
				configure(cfg)
				client = cfg.Librdkafka
			})

			w.progress(20)
			c.fault(w, store)
			w.progress(100)

			run := w.finishLoad()
			report := w.requireGuarantees(run)
			if report.Unknown > 0 || (report.Duplicates > 0 && !c.mayDuplicate) {
				t.Errorf("%d records have failed, and %d are duplicates", report.Unknown, report.Duplicates)
			}
			if line := regexp.MustCompile(`.*(ERRSEQ|[eE]poch bump).*`).FindString(fmt.Sprint(client.Log)); line != "" {
				t.Errorf("librdkafka has logged %s", line)
			}
		})
	}
}
