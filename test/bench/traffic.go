package main

import (
	"context"
	"fmt"
	"slices"

	"github.com/korvet-io/korvet/test/bench/load"
)

// trafficMeasures are the shapes of traffic that applications have, all but random with JSON events.
// "-measures traffic" selects them together.
var trafficMeasures = []string{"lz4", "encoded", "small", "waiting", "large", "random", "backlog"}

const (
	javaBatchBytes   = 16 << 10 // the default batch.size of Java's producer
	waitingProducers = 64
	// waitingBytes scales the waiting measure: it sends one record for this many bytes of the other loads, and then
	// takes about as long as they do.
	waitingBytes = 8 << 10
)

// producerShapes change a load of large uncompressed batches into that of a measure.
var producerShapes = map[string]func(*load.Spec){
	"large": func(*load.Spec) {},
	"lz4":   func(s *load.Spec) { s.Codec = "lz4" },
	"small": func(s *load.Spec) { s.BatchBytes = javaBatchBytes },
	"encoded": func(s *load.Spec) {
		s.Role = "encoded"
		s.Records *= 2 // It is faster, and would end too soon.
	},
	"random": func(s *load.Spec) {
		s.JSON = false
		s.Compressible = 0
	},
	"waiting": func(s *load.Spec) {
		s.Synchronous = true
		s.Linger = 0
		s.Records = max(s.Records*s.RecordSize/waitingBytes, 2*s.Producers)
	},
}

// trafficLoads returns the wanted traffic measures for every size and number of partitions.
func (r *runner) trafficLoads() []workload {
	var loads []workload
	for _, shape := range r.scenarios() {
		for _, measure := range trafficMeasures {
			if !r.wanted[measure] || shape.Producers != r.Producers[0] {
				continue
			}

			w := workload{measure, shape, func(m *measurement, ctx context.Context) error { return m.produceAs(ctx, measure) }}
			switch measure {
			case "waiting":
				w.shape.Producers = waitingProducers
			case "backlog":
				w.run = (*measurement).backlog
			}
			loads = append(loads, w)
		}
	}
	return loads
}

func (m *measurement) trafficSpec(role, topic string) load.Spec {
	spec := m.spec(role, topic)
	spec.JSON = true
	spec.Codec = "none"
	return spec
}

func (m *measurement) produceAs(ctx context.Context, measure string) error {
	if m.name == "shared" && measure == "waiting" {
		m.note("the waiting measure leaves out the shared layout, in which a record may wait for an upload")
		return nil
	}

	return m.withTopic(ctx, func(topic string) error {
		spec := m.trafficSpec("produce", topic)
		producerShapes[measure](&spec)

		// A new korvet takes a page fault for each byte until its cache has grown, unlike one that has run for a while.
		if !isKafka(m.system) {
			if _, err := startClient(ctx, kafkaJob(spec)); err != nil {
				return err
			}
		}

		result, err := m.observe(ctx, measure, kafkaJob(spec))
		m.add(measure+".rate", result.ProducedPerSecond)
		return err
	})
}

// backlog reads a topic from its start and deletes it. It then reads a second one, before and after a restart.
func (m *measurement) backlog(ctx context.Context) error {
	err := m.withBacklog(ctx, func(topic string) error { return m.readBacklog(ctx, "backlog.first", topic) })
	if err != nil {
		return err
	}

	return m.withBacklog(ctx, func(topic string) error {
		if err := m.readBacklog(ctx, "backlog.second", topic); err != nil {
			return err
		}

		if err := m.system.Cold(ctx); err != nil {
			return err
		}
		if err := m.admin().AwaitLeaders(ctx, m.system.Address(), topic, int32(m.shape.Partitions)); err != nil {
			return err
		}
		return m.readBacklog(ctx, "backlog", topic)
	})
}

// withBacklog calls do with a new topic that holds one load.
func (m *measurement) withBacklog(ctx context.Context, do func(topic string) error) error {
	return m.withTopic(ctx, func(topic string) error {
		if _, err := startClient(ctx, kafkaJob(m.trafficSpec("produce", topic))); err != nil {
			return err
		}
		return do(topic)
	})
}

func (m *measurement) readBacklog(ctx context.Context, measure, topic string) error {
	result, err := m.observe(ctx, measure, kafkaJob(m.trafficSpec("consume", topic)))
	m.add(measure+".rate", result.ConsumedPerSecond)
	return err
}

func trafficMetrics() []metric {
	return slices.Concat(
		rateMetrics("lz4", "lz4 from the producer, records acknowledged"),
		rateMetrics("encoded", "lz4 batches that were encoded beforehand, records acknowledged"),
		rateMetrics("small", "batches of 16 KiB, records acknowledged"),
		rateMetrics("waiting", "producers that wait for each record, records acknowledged"),
		rateMetrics("large", "large uncompressed batches, records acknowledged"),
		rateMetrics("random", "large batches of incompressible values, records acknowledged"),
		rateMetrics("backlog.first", "catching up, records read"),
		rateMetrics("backlog.second", "catching up after a topic was read and deleted, records read"),
		rateMetrics("backlog", "catching up after a restart, records read"),
	)
}

// traffic compares one machine's rates in the batch layout with Kafka's.
func (j *targetSet) traffic() {
	targets := map[string]float64{
		"lz4.rate": 1.4, "small.rate": 1, "waiting.rate": 1.2, "large.rate": 0.8,
		"backlog.first.rate": 1, "backlog.second.rate": 1, "backlog.rate": 1,
	}
	for _, of := range j.samples.order {
		if wanted, ok := targets[of.Metric]; ok && of.System == "default-batch" {
			j.overKafka(of, wanted)
		}
	}
}

// overKafka checks that a figure is at least a multiple of Kafka's.
func (j *targetSet) overKafka(of subject, wanted float64) {
	ours, measured := j.median(of.System, of.Metric, of.Scenario)
	kafka, _ := j.median("kafka", of.Metric, of.Scenario)
	if measured && kafka > 0 {
		j.add(fmt.Sprintf("%s: %s, %s", of.System, of.Metric, of.Scenario), ours/kafka, wanted, true, "of kafka")
	}
}
