// Package faults injects faults into a broker and its dependencies under load, and checks that the log kept its
// guarantees.
//
//	KORVET_TEST_LONG=1      the long form: ten times the faults
//	KORVET_TEST_SEED=n      other random choices; a failed test prints its seed
//	KORVET_TEST_LOGS=dir    where a failed test keeps the logs of broker and Redis; without it a temporary folder
package faults

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/faults/checker"
	"github.com/korvet-io/korvet/test/faults/load"
	"github.com/korvet-io/korvet/test/faults/probe"
	"github.com/korvet-io/korvet/test/harness"
	"github.com/korvet-io/korvet/test/testseed"
	"github.com/twmb/franz-go/pkg/kgo"
)

// waitTimeout bounds every wait for a condition. It is generous because tests share few cores, and is not a performance
// target.
const waitTimeout = 2 * time.Minute

// durableRedis holds the settings of a Redis that loses nothing when it is killed.
var durableRedis = []string{"--appendonly", "yes", "--appendfsync", "always"}

// rounds returns the number of faults to inject: short, or ten times as many with KORVET_TEST_LONG.
func rounds(short int) int {
	if os.Getenv("KORVET_TEST_LONG") != "" {
		return 10 * short
	}
	return short
}

// world is a broker, its Redis and the load on them.
type world struct {
	t      *testing.T
	rnd    *rand.Rand
	broker *harness.Broker
	redis  *redistest.Server
	load   *load.Load
	faults int // injected so far

	messages *redistest.Server // holds the records: redis, unless a test says otherwise
}

// newWorld starts a broker on o.Redis or, if that is nil, on a Redis of its own with AOF always.
func newWorld(t *testing.T, o harness.Options) *world {
	t.Helper()
	if o.Redis == nil {
		o.Redis = redistest.Start(t, durableRedis...)
	}
	o.Own = true
	w := &world{t: t, rnd: rand.New(rand.NewPCG(seed(), 0)), redis: o.Redis, messages: o.Redis}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("random choices: KORVET_TEST_SEED=%d", seed())
		}
	})
	w.broker = harness.Start(t, o)
	w.keepRedisLog("redis", o.Redis)
	w.keepLog("korvet", w.broker.Logs)
	return w
}

// seed seeds all random choices of this process.
func seed() uint64 { return testseed.First() }

// keepLog saves a log if the test fails.
func (w *world) keepLog(name string, read func() string) {
	w.t.Cleanup(func() {
		if !w.t.Failed() {
			return
		}
		dir := filepath.Join(os.Getenv("KORVET_TEST_LOGS"), fmt.Sprintf("%s-%d", w.t.Name(), seed()))
		if os.Getenv("KORVET_TEST_LOGS") == "" {
			dir = filepath.Join(os.TempDir(), "korvet-faults", filepath.Base(dir))
		}
		err := os.MkdirAll(dir, 0o755)
		file := filepath.Join(dir, name+".log")
		if err == nil {
			err = os.WriteFile(file, []byte(read()), 0o600)
		}
		w.t.Logf("log of %s: %s %v", name, file, errors.Join(err))
	})
}

func (w *world) keepRedisLog(name string, s *redistest.Server) {
	w.keepLog(name, func() string {
		b, err := os.ReadFile(filepath.Join(s.Dir(), "redis.log"))
		return string(b) + fmt.Sprint(errors.Join(err))
	})
}

// probe returns a client that sends single requests without retries.
func (w *world) probe() probe.Broker { return probe.Broker(w.broker.Addr) }

// topic creates a topic of one partition for probes.
func (w *world) topic(name string, settings map[string]string) {
	w.t.Helper()
	if err := w.probe().CreateTopic(name, 1, settings); err != nil {
		w.t.Fatalf("create topic %s: %v", name, err)
	}
}

// start puts load on the broker: three idempotent producers, two plain ones, librdkafka's and two consumers unless
// change says otherwise.
func (w *world) start(change func(*load.Config)) {
	w.t.Helper()
	cfg := load.Config{
		Brokers: []string{w.broker.Addr}, Topic: "load", Partitions: 3, Idempotent: 3, Plain: 2, Consumers: 2, Rate: 150,
		Acks: kgo.AllISRAcks(), Seed: seed(), Librdkafka: w.librdkafka("producer"),
	}
	if change != nil {
		change(&cfg)
	}
	ctx, cancel := context.WithTimeout(w.t.Context(), waitTimeout)
	defer cancel()
	var err error
	if w.load, err = load.Start(ctx, cfg); err != nil {
		w.t.Fatalf("start load: %v", err)
	}
	w.t.Cleanup(w.load.Abort)
}

// librdkafka prepares a client whose log is kept under a name.
func (w *world) librdkafka(name string) *load.Librdkafka {
	log := &clientLog{}
	w.keepLog("librdkafka-"+name, log.String)
	return &load.Librdkafka{Python: filepath.Join(harness.Clients(w.t), "python", "bin", "python"), Log: log}
}

// progress waits until every producer had n more records acknowledged.
func (w *world) progress(n int) {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), waitTimeout)
	defer cancel()
	if err := w.load.AwaitProgress(ctx, n); err != nil {
		w.t.Fatal(err)
	}
}

// runBriefly lets the load run for a random time. Half of the waits end while recovery from the last fault is still in
// progress; the others end while records flow.
func (w *world) runBriefly() {
	w.t.Helper()
	if w.rnd.IntN(2) == 0 {
		w.sleepUpTo(500 * time.Millisecond)
		return
	}
	w.progress(1 + w.rnd.IntN(150))
}

// sleepUpTo sleeps for a random time. It sets the length of a fault; do not use it to wait for a condition.
func (w *world) sleepUpTo(most time.Duration) { time.Sleep(time.Duration(w.rnd.Int64N(int64(most)))) }

// finishLoad stops the load and returns its history.
func (w *world) finishLoad() checker.Run {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), waitTimeout)
	defer cancel()
	res, err := w.load.Finish(ctx)
	for _, text := range slices.Sorted(maps.Keys(res.Errors)) {
		w.t.Logf("%d times %s", res.Errors[text], text)
	}
	if err != nil {
		w.t.Fatalf("finish load: %v", err)
	}
	return res.Run
}

// verify stops the load and fails the test for every violated guarantee. The log must be the same after a broker
// restart and in Redis itself.
func (w *world) verify() *checker.Report {
	w.t.Helper()
	run := w.finishLoad()

	ctx, cancel := context.WithTimeout(w.t.Context(), waitTimeout)
	defer cancel()
	w.broker.Restart()
	again, err := load.ReadAll(ctx, []string{w.broker.Addr}, "load")
	if err != nil {
		w.t.Fatalf("read the log after a restart: %v", err)
	}
	for p, entries := range again {
		run.Views = append(run.Views, checker.View{Consumer: "reader after restart", Partition: p, Complete: true, Entries: entries})
		run.Views = append(run.Views, stored(w.t, w.messages, "load", p))
	}
	return w.requireGuarantees(run)
}

func (w *world) requireGuarantees(run checker.Run) *checker.Report {
	w.t.Helper()
	report := checker.Check(run)
	w.t.Logf("%d faults: %s", w.faults, report)
	if !report.OK() {
		w.t.Errorf("the checker found violated guarantees")
	}
	requireOutcomes(w.t, run.Producers)
	return report
}

// requireOutcomes fails the test if an idempotent producer, which retries forever, has a record with an unknown
// outcome, or if a producer had nothing acknowledged.
func requireOutcomes(t *testing.T, producers []checker.Producer) {
	t.Helper()
	for _, p := range producers {
		unknown := 0
		for _, s := range p.Sent {
			if s.Outcome != checker.Acked {
				unknown++
			}
		}
		if p.Idempotent && unknown > 0 {
			t.Errorf("idempotent producer %d does not know the outcome of %d records", p.ID, unknown)
		}
		if len(p.Sent) == unknown {
			t.Errorf("producer %d had nothing acknowledged: %d records sent", p.ID, len(p.Sent))
		}
	}
}

// eventually retries until try returns nil, and returns the number of failures.
func eventually(t *testing.T, what string, try func() error) (failures int) {
	t.Helper()
	begin := time.Now()
	errs := map[string]int{}
	for {
		err := try()
		if err == nil {
			t.Logf("%s: after %d refusals %v, %v", what, failures, errs, time.Since(begin).Round(time.Millisecond))
			return failures
		}
		failures++
		errs[strings.SplitN(err.Error(), ":", 2)[0]]++
		if time.Since(begin) > waitTimeout {
			t.Fatalf("%s: not within %v, last: %v", what, waitTimeout, err)
		}
		time.Sleep(10 * time.Millisecond)
	}
}
