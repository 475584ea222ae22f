package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/korvet-io/korvet/test/bench/system"
)

// overflowVolume is how many times Redis's maxmemory the overflow measure produces.
const overflowVolume = 3

var overflowShape = scenario{Size: 1024, Partitions: 12, Producers: 1}

func overflowMetrics() []metric {
	return slices.Concat(
		rateMetrics("overflow", "three times Redis's size, records acknowledged"),
		rateMetrics("overflow.none", "the same load in memory, records acknowledged"),
		[]metric{{"overflow.ratio", "rate while overflowing, over that in memory", count, false}},
	)
}

// runOverflow sends the same load to a Redis that overflows and to one that holds it, in turns.
func (r *runner) runOverflow(ctx context.Context) error {
	if !r.wanted["overflow"] {
		return nil
	}

	for round := range r.Rounds {
		for _, s := range rotated(r.systems, round) {
			d, hasChild := s.(*system.Default)
			if !hasChild {
				r.note("the overflow measure needs the system default or default-batch")
				continue
			}

			rates := map[bool]float64{}
			for _, overflows := range rotated([]bool{true, false}, round) {
				rate, err := r.overflowRate(ctx, *d, overflows)
				if err != nil {
					return err
				}
				rates[overflows] = rate
			}
			r.samples.add(subject{"overflow.ratio", s.Name(), overflowShape}, rates[true]/rates[false])
		}
	}
	return nil
}

// overflowRate runs one of the two loads, and checks that the topic has overflowed only if it should.
func (r *runner) overflowRate(ctx context.Context, d system.Default, overflows bool) (rate float64, err error) {
	measure := "overflow"
	memory := r.OverflowMemory
	if !overflows {
		measure = "overflow.none"
		memory *= 3 * overflowVolume
	}
	d.Settings = append(slices.Clip(d.Settings), fmt.Sprint("--korvet.redis.child-maxmemory=", memory))

	produce := func(m *measurement, ctx context.Context) error {
		return m.withTopic(ctx, func(topic string) error {
			spec := m.trafficSpec("produce", topic)
			spec.Records = overflowVolume * r.OverflowMemory / spec.RecordSize
			result, err := m.observe(ctx, measure, kafkaJob(spec))
			if err != nil {
				return err
			}
			rate = result.ProducedPerSecond
			m.add(measure+".rate", rate)

			topics, err := readCounter(ctx, d.URL("/metrics"), "korvet_storage_overflows_total")
			if err != nil && !errors.Is(err, errNoMetric) {
				return err
			}
			if (topics > 0) != overflows {
				return fmt.Errorf("%v topics have overflowed", topics)
			}
			return nil
		})
	}
	err = r.withSystem(ctx, &d, true, workload{measure, overflowShape, produce}.in)
	return rate, err
}

func (j *targetSet) overflow() {
	if ratio, ok := j.median("default-batch", "overflow.ratio", overflowShape); ok {
		j.add("default-batch: producing three times Redis's size", ratio, 0.7, true, "of the rate in memory")
	}
}
