package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/korvet-io/korvet/test/bench/stats"
	"github.com/korvet-io/korvet/test/bench/system"
)

// A JVM compiles for tens of rounds. It counts as warm once the median CPU time of its last levelWindow rounds is at
// least levelRatio of that of the levelWindow rounds before them. Several brokers share each load, and so get a
// window for each of them.
const (
	levelWindow = 4
	levelRatio  = 0.97
)

// workload is a load that moves the same bytes each time that it runs.
type workload struct {
	name  string
	shape scenario
	run   func(*measurement, context.Context) error
}

// in runs the workload as part of a measurement.
func (w workload) in(m *measurement, ctx context.Context) error {
	m.shape = w.shape
	if err := w.run(m, ctx); err != nil {
		return fmt.Errorf("%s, %s, %s: %w", m.name, w.name, w.shape, err)
	}
	return nil
}

// compare warms Kafka, and then measures the workloads in interleaved rounds. korvet starts anew for each.
func (r *runner) compare(ctx context.Context, systems []system.System, loads ...workload) error {
	if err := r.warmKafka(ctx, systems, loads); err != nil {
		return err
	}

	for round := range r.Rounds {
		for _, w := range loads {
			for _, s := range rotated(systems, round) {
				if err := r.withSystem(ctx, s, true, w.in); err != nil {
					return fmt.Errorf("round %d: %w", round, err)
				}
			}
		}
	}
	return nil
}

func isKafka(s system.System) bool { return strings.HasPrefix(s.Name(), "kafka") }

// warmKafka warms each Kafka among the systems.
func (r *runner) warmKafka(ctx context.Context, systems []system.System, loads []workload) error {
	for _, s := range systems {
		if !isKafka(s) || r.JVMWarmup == 0 {
			continue
		}
		if err := r.warm(ctx, s, loads); err != nil {
			return err
		}
	}
	return nil
}

// warm repeats each workload until Kafka's CPU time levels off. The workloads take turns, because a new one makes the
// JVM discard code that it compiled for the others.
func (r *runner) warm(ctx context.Context, kafka system.System, loads []workload) error {
	window := levelWindow
	if r.Replicated {
		window *= system.Machines
	}

	cpu := make([][]float64, len(loads))
	for range r.JVMWarmup {
		for i, w := range loads {
			if levelled(cpu[i], window) {
				continue
			}
			seconds, err := r.cpuFor(ctx, kafka, w)
			if err != nil {
				return fmt.Errorf("warm up: %w", err)
			}
			cpu[i] = append(cpu[i], seconds)
		}
	}

	for i, w := range loads {
		verdict := "levelled off"
		if !levelled(cpu[i], window) {
			verdict = "had not levelled off (-jvm-warmup)"
		}
		r.note("%s, %s: the CPU time of %s %s after %s: %.2f s", w.name, w.shape, kafka.Name(), verdict,
			counted(len(cpu[i]), "warm-up round"), cpu[i])
	}
	return nil
}

// cpuFor runs a workload without counting it, and returns the CPU seconds of the system's processes.
func (r *runner) cpuFor(ctx context.Context, s system.System, w workload) (seconds float64, err error) {
	err = r.withSystem(ctx, s, false, func(m *measurement, ctx context.Context) error {
		cost, err := watch(m.processes())
		if err != nil {
			return err
		}
		if err := w.in(m, ctx); err != nil {
			cost.abandon()
			return err
		}
		return cost.stop(func(_ string, cpu float64, _ int64) { seconds += cpu })
	})
	return seconds, err
}

// levelled reports whether a series of CPU times has stopped falling.
func levelled(cpu []float64, window int) bool {
	split := len(cpu) - window
	if split < window {
		return false
	}

	earlier := stats.Summarize(cpu[split-window : split])
	latest := stats.Summarize(cpu[split:])
	return latest.Median >= levelRatio*earlier.Median
}
