package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/korvet-io/korvet/test/bench/system"
)

// The http measure writes the same JSON events to one broker in two ways: with idempotent Kafka producers, and in HTTP
// requests of 1,000 events. Both wait for acks=all.

var httpShape = scenario{Size: 200, Partitions: 12, Producers: 4}

// httpSystem is a system with an HTTP port.
type httpSystem interface {
	system.System
	URL(path string) string
}

func (r *runner) runHTTP(ctx context.Context) error {
	if !r.wanted["http"] {
		return nil
	}

	for _, s := range r.systems {
		broker, hasPort := s.(httpSystem)
		// In the shared layout each request waits for an upload, so its rate depends only on the number of clients.
		if !hasPort || s.Name() == "shared" || strings.HasSuffix(s.Name(), system.PreviousSuffix) {
			continue
		}
		for round := -r.Warmup; round < r.Rounds; round++ {
			measure := func(m *measurement, ctx context.Context) error { return m.compareHTTP(ctx, broker, round+r.Warmup) }
			if err := r.withSystem(ctx, s, round >= 0, measure); err != nil {
				return fmt.Errorf("round %d, %s, http: %w", round, s.Name(), err)
			}
		}
	}
	return nil
}

func (m *measurement) compareHTTP(ctx context.Context, broker httpSystem, turn int) error {
	m.shape = httpShape
	rates := map[string]float64{}
	for _, way := range rotated([]string{"http.kafka", "http"}, turn) {
		err := m.withTopic(ctx, func(topic string) error {
			spec := m.spec("produce", topic)
			spec.JSON, spec.Acks, spec.Codec = true, "all", "none"
			if spec.Records == 0 {
				spec.Records = defaultVolume / spec.RecordSize
			}
			if way == "http" {
				spec.Role = "post"
				spec.Address = broker.URL("/api/v1/topics/" + topic + "/records")
			}

			result, err := m.observe(ctx, way, kafkaJob(spec))
			rates[way] = result.ProducedPerSecond
			return err
		})
		if err != nil {
			return err
		}
		m.add(way+".rate", rates[way])
	}

	m.add("http.ratio", rates["http"]/rates["http.kafka"])
	return nil
}

func httpMetrics() []metric {
	return []metric{
		{"http.rate", "JSON events over HTTP, 1,000 in a request", perSecond, false},
		{"http.kafka.rate", "the same events over Kafka's protocol", perSecond, false},
		{"http.ratio", "HTTP, of Kafka's protocol", percent, false},
	}
}

func (j *targetSet) httpEvents() {
	for _, of := range j.samples.order {
		if of.Metric == "http.ratio" {
			ratio, _ := j.median(of.System, of.Metric, of.Scenario)
			j.add(fmt.Sprintf("%s: events over HTTP, %s", of.System, of.Scenario), ratio, 0.5, true, "of Kafka's protocol")
		}
	}
}
