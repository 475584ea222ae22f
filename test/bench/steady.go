package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/korvet-io/korvet/test/bench/load"
	"github.com/korvet-io/korvet/test/bench/proc"
	"github.com/korvet-io/korvet/test/bench/system"
)

// The steady measure produces at a fixed rate for so long that Redis fills, overflows and rewrites its append-only
// file. That takes minutes, so it has one round.

var steadyShape = scenario{Size: 1000, Partitions: 12, Producers: 1}

// The defaults of Java's producer for linger.ms and buffer.memory.
const (
	javaLinger      = 5 * time.Millisecond
	javaBufferBytes = 32 << 20
)

type steadyOptions struct {
	Rate   int           `json:"rate"`
	For    time.Duration `json:"for"`
	Warmup time.Duration `json:"warmup"`
	Memory int           `json:"memory"`
}

func (o *steadyOptions) defineFlags(flags *flag.FlagSet) {
	flags.IntVar(&o.Rate, "steady-rate", 15_000, "records per second of the steady measure")
	flags.DurationVar(&o.For, "steady-for", 130*time.Second, "how long the steady measure counts")
	flags.DurationVar(&o.Warmup, "steady-warmup", 20*time.Second, "how long the steady measure produces before it counts")
	flags.IntVar(&o.Memory, "steady-memory", 1<<30, "bytes of Redis's maxmemory in the steady measure")
}

func (o *steadyOptions) validate() error {
	if o.Rate < 100 || min(o.For, o.Warmup) < time.Second || o.Memory < 32<<20 {
		return errors.New("steady-rate must be at least 100, steady-for and steady-warmup 1s, and steady-memory 32 MiB")
	}
	return nil
}

func (r *runner) runSteady(ctx context.Context) error {
	if !r.wanted["steady"] {
		return nil
	}

	r.note("the steady measure has one round, and covers the systems default, default-batch and kafka")
	for _, s := range r.systems {
		if original, hasChild := s.(*system.Default); hasChild {
			d := *original
			d.Settings = append(slices.Clip(d.Settings), fmt.Sprint("--korvet.redis.child-maxmemory=", r.Steady.Memory))
			s = &d
		} else if !isKafka(s) {
			continue
		}

		syscall.Sync() // or this system would wait for the writes of the previous one
		if err := r.withSystem(ctx, s, true, workload{"steady", steadyShape, (*measurement).steady}.in); err != nil {
			return err
		}
	}
	return nil
}

func (m *measurement) steady(ctx context.Context) error {
	return m.withTopic(ctx, func(topic string) error {
		if _, err := startClient(ctx, kafkaJob(m.steadySpec(topic, m.Steady.Warmup))); err != nil {
			return err
		}

		before, err := written(m.processes())
		if err != nil {
			return err
		}
		result, err := m.observe(ctx, "steady", kafkaJob(m.steadySpec(topic, m.Steady.For)))
		if err != nil {
			return err
		}
		after, err := written(m.processes())
		if err != nil {
			return err
		}

		m.add("steady.rate", result.ProducedPerSecond)
		m.add("steady.p50", result.Acknowledged.P50)
		m.add("steady.p99", result.Acknowledged.P99)
		m.add("steady.p99.9", result.Acknowledged.P999)
		m.add("steady.written", float64(after-before)/float64(result.Records*m.shape.Size))
		return m.addRedisWork(ctx)
	})
}

func (m *measurement) steadySpec(topic string, duration time.Duration) load.Spec {
	spec := m.trafficSpec("produce", topic)
	spec.Rate = float64(m.Steady.Rate)
	spec.Records = int(spec.Rate * duration.Seconds())
	spec.BatchBytes = javaBatchBytes
	spec.Linger = javaLinger
	spec.Buffered = javaBufferBytes / spec.RecordSize
	spec.StampEvery = 10
	spec.FromSchedule = true
	return spec
}

// written adds up the bytes that processes have written to disk. Like cpuOf, it includes the children of Redis.
func written(processes map[string]int) (total int64, err error) {
	for role, pid := range processes {
		read := proc.Written
		if role == "redis" {
			read = proc.WrittenWithChildren
		}
		bytes, err := read(pid)
		if err != nil {
			return 0, err
		}
		total += bytes
	}
	return total, nil
}

// addRedisWork records how often Redis has rewritten its file, and warns if the load was too short.
func (m *measurement) addRedisWork(ctx context.Context) error {
	d, hasChild := m.system.(*system.Default)
	if !hasChild {
		return nil
	}

	overflows, err := readCounter(ctx, d.URL("/metrics"), "korvet_storage_overflows_total")
	if err != nil && !errors.Is(err, errNoMetric) {
		return err
	}
	rewrites := countRewrites(d.DataDir())
	m.add("steady.rewrites", float64(rewrites))

	if overflows == 0 {
		m.note("%s: the steady load ended before Redis overflowed (-steady-for)", m.name)
	}
	if rewrites == 0 {
		m.note("%s: the steady load ended before Redis rewrote its file (-steady-for)", m.name)
	}
	return nil
}

// countRewrites reads the number of Redis's base file, which begins at 1 and rises with each rewrite.
func countRewrites(dir string) (rewrites int) {
	_ = filepath.WalkDir(dir, func(path string, _ fs.DirEntry, _ error) error { // it skips files that are deleted meanwhile
		var number int
		if _, err := fmt.Sscanf(filepath.Base(path), "appendonly.aof.%d.base", &number); err == nil {
			rewrites = max(rewrites, number-1)
		}
		return nil
	})
	return rewrites
}

func steadyMetrics() []metric {
	return append(rateMetrics("steady", "steady load, records acknowledged"),
		metric{"steady.p50", "steady load: acknowledgement p50", milliseconds, false},
		metric{"steady.p99", "steady load: acknowledgement p99", milliseconds, false},
		metric{"steady.p99.9", "steady load: acknowledgement p99.9", milliseconds, false},
		metric{"steady.written", "steady load: bytes written to disk for each one sent", count, false},
		metric{"steady.rewrites", "steady load: rewrites of Redis's file, with the warm-up", count, false},
	)
}

func (j *targetSet) steady() {
	kafka, _ := j.median("kafka", "steady.p99", steadyShape)
	for _, name := range []string{"default", "default-batch"} {
		if ours, measured := j.median(name, "steady.p99", steadyShape); measured && kafka > 0 {
			j.add(name+": p99 under a steady load", ours/kafka, 2, false, "of kafka")
		}
	}
}
