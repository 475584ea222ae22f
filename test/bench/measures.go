package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/korvet-io/korvet/test/bench/load"
	"github.com/korvet-io/korvet/test/bench/stats"
	"github.com/korvet-io/korvet/test/bench/system"
)

// sampleEvery is the latency sampling interval, in records, of loads that measure throughput.
const sampleEvery = 100

// visit measures one system in one scenario.
func (r *runner) visit(ctx context.Context, s system.System, shape scenario, counted bool) (err error) {
	if err := s.Open(ctx); err != nil {
		return err
	}
	defer func() {
		if closeErr := s.Close(); err == nil {
			err = closeErr
		}
	}()
	m := &measurement{runner: r, system: s, name: s.Name(), processes: s.Processes, shape: shape, counted: counted}
	// Measures that hardly depend on the number of producers run only with the first number.
	first := shape.Producers == r.Producers[0]
	if r.wanted["produce"] || (r.wanted["cached"] || r.wanted["catchup"]) && first {
		if err := m.produceAndCatchUp(ctx, first); err != nil {
			return err
		}
	}
	if r.wanted["tail"] && first {
		if err := m.tail(ctx); err != nil {
			return err
		}
	}
	if r.wanted["paced"] && first {
		if err := m.paced(ctx); err != nil {
			return err
		}
	}
	if r.wanted["half"] && first {
		if err := m.halfCapacity(ctx); err != nil {
			return err
		}
	}
	if r.wanted["latency"] && first && shape.Partitions == r.Partitions[0] {
		if err := m.latency(ctx); err != nil {
			return err
		}
	}
	if r.wanted["stock"] && first {
		return m.stock(ctx)
	}
	return nil
}

// measurement is the measuring of one system in one scenario and round.
type measurement struct {
	*runner
	system    system.System // nil for the bare client
	name      string
	processes func() map[string]int // pid by role
	shape     scenario
	counted   bool
}

func (m *measurement) add(metric string, value float64) {
	if m.counted {
		m.samples.add(subject{metric, m.name, m.shape}, value)
	}
}

func (m *measurement) spec(role, topic string) load.Spec {
	var buffered int
	if m.name == "shared" { // its acknowledgements take long, so producers must have more in flight
		buffered = 32 << 20 / m.shape.Size
	}
	return load.Spec{
		Role: role, Address: m.system.LoadAddress(), Access: m.application(), Buffered: buffered, Topic: topic,
		Partitions: int32(m.shape.Partitions), Producers: m.shape.Producers,
		Records: m.Records[m.shape.Size], RecordSize: m.shape.Size,
		Compressible: m.Compressible, Codec: m.Codec, Acks: m.Acks, Linger: 10 * time.Millisecond,
	}
}

// withTopic calls do with a new topic and deletes it afterwards.
func (m *measurement) withTopic(ctx context.Context, do func(topic string) error) error {
	m.topics++
	topic := fmt.Sprintf("bench-%d", m.topics)
	if err := m.admin().CreateTopic(ctx, m.system.Address(), topic, int32(m.shape.Partitions), m.replicas(),
		m.system.TopicSettings()); err != nil {
		return err
	}
	if err := do(topic); err != nil {
		return err
	}
	return m.admin().DeleteTopic(ctx, m.system.Address(), topic)
}

func (m *measurement) produceAndCatchUp(ctx context.Context, catchUp bool) error {
	return m.withTopic(ctx, func(topic string) error {
		result, err := m.observe(ctx, "produce", kafkaJob(m.spec("produce", topic)))
		if err != nil {
			return err
		}
		m.add("produce.rate", result.ProducedPerSecond)
		if m.wanted["cached"] && catchUp {
			if result, err = m.observe(ctx, "cached", kafkaJob(m.spec("consume", topic))); err != nil {
				return err
			}
			m.add("cached.rate", result.ConsumedPerSecond)
		}
		if !m.wanted["catchup"] || !catchUp {
			return nil
		}
		if err := m.system.Cold(ctx); err != nil {
			return err
		}
		result, err = m.observe(ctx, "catchup", kafkaJob(m.spec("consume", topic)))
		if err != nil {
			return err
		}
		m.add("catchup.rate", result.ConsumedPerSecond)
		return nil
	})
}

// tail consumes while producers write as fast as they can.
func (m *measurement) tail(ctx context.Context) error {
	return m.withTopic(ctx, func(topic string) error {
		result, err := m.observe(ctx, "tail", kafkaJob(m.spec("tail", topic)))
		m.add("tail.rate", result.ConsumedPerSecond)
		if m.name == "kafka" && !m.counted {
			m.kafkaCapacity[m.shape] = result.ConsumedPerSecond
		}
		return err
	})
}

// paced consumes while producers write at the same rate for every system, so that latencies are comparable.
func (m *measurement) paced(ctx context.Context) error {
	rate := m.TailRate[m.shape.Size]
	if rate == 0 {
		m.note("no paced tail measure for records of %d B: -tail-rate has none", m.shape.Size)
		return nil
	}
	return m.atRate(ctx, "paced", rate, m.Records[m.shape.Size])
}

// halfCapacity measures latency for three seconds at half of Kafka's rate in the tail measure.
func (m *measurement) halfCapacity(ctx context.Context) error {
	rate := int(m.kafkaCapacity[m.shape] / 2)
	switch {
	case !m.counted || m.name != "kafka" && !strings.HasPrefix(m.name, "batch"): // the other layouts do not sustain that rate
		return nil
	case rate == 0:
		m.note("the half measure needs Kafka and a warm-up round")
		return nil
	}
	return m.atRate(ctx, "half", rate, 3*rate)
}

func (m *measurement) atRate(ctx context.Context, measure string, rate, records int) error {
	return m.withTopic(ctx, func(topic string) error {
		spec := m.spec("tail", topic)
		spec.Records, spec.Rate, spec.Linger, spec.StampEvery = records, float64(rate), time.Millisecond, sampleEvery
		spec.Unmeasured = rate / sampleEvery / spec.Producers / 2 // skip the first half second
		result, err := m.observe(ctx, measure, kafkaJob(spec))
		m.add(measure+".rate", result.ConsumedPerSecond)
		m.addQuantiles(measure, result)
		return err
	})
}

// latency measures every record's latency at a low rate, with one producer that does not linger.
func (m *measurement) latency(ctx context.Context) error {
	return m.withTopic(ctx, func(topic string) error {
		spec := m.spec("tail", topic)
		spec.Producers, spec.Linger, spec.StampEvery = 1, 0, 1
		spec.Rate, spec.Unmeasured = float64(m.LatencyRate), m.LatencyRate
		spec.Records = m.LatencyRate + int(m.LatencyDuration.Seconds()*spec.Rate)
		result, err := m.observe(ctx, "latency", kafkaJob(spec))
		m.addQuantiles("latency", result)
		return err
	})
}

func (m *measurement) addQuantiles(measure string, result load.Result) {
	for kind, q := range map[string]stats.Quantiles{"ack": result.Acknowledged, "e2e": result.EndToEnd} {
		m.add(measure+"."+kind+".p50", q.P50)
		m.add(measure+"."+kind+".p99", q.P99)
		m.add(measure+"."+kind+".p99.9", q.P999)
	}
}

// observe runs a client process and records what the load cost the system's processes.
func (m *measurement) observe(ctx context.Context, measure string, j job) (load.Result, error) {
	m.progress("%-7s %-8s %s", m.name, measure, m.shape)
	cost, err := watch(m.processes())
	if err != nil {
		return load.Result{}, err
	}
	before := m.allocations(ctx)
	profiled := m.startProfile(ctx, measure, measure)
	result, err := startClient(ctx, j)
	if profileErr := profiled(); err == nil {
		err = profileErr
	}
	if err != nil {
		cost.abandon()
		return result, err
	}
	if after := m.allocations(ctx); after > before {
		m.add(measure+".allocs", (after-before)/float64(result.Records))
	}
	million := float64(result.Records) / 1e6
	m.add(measure+".cpu.client", result.ClientCPU/million)

	total := 0.0
	err = cost.stop(func(part string, cpu float64, peak int64) {
		total += cpu
		m.add(measure+".cpu."+part, cpu/million)
		m.add(measure+".resident."+part, float64(peak))
	})
	if gigabytes := float64(result.Records) * float64(m.shape.Size) / 1e9; gigabytes > 0 {
		m.add(measure+".cpu.gb", total/gigabytes)
	}
	return result, err
}
