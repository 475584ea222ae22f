package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/korvet-io/korvet/test/bench/load"
)

// jsonPartitions is more than a worker copies at once.
const jsonPartitions = 12

// tierLoad is what the tier does while acknowledgement latency is measured.
type tierLoad struct {
	name     string
	copied   bool    // the records are copied, and leave Redis
	json     bool    // they are JSON in jsonPartitions, and get typed columns if they are copied
	reader   bool    // a consumer reads another topic's table
	readRate float64 // its records per second; 0: no limit
}

// latencyWithTier measures acknowledgement latency at a fraction of the broker's capacity, with and without the remote
// tier. old is a log that is in its table.
func (m *measurement) latencyWithTier(ctx context.Context, old load.Spec, round int) error {
	capacity, err := m.storedCapacity(ctx)
	if err != nil {
		return err
	}

	rate := capacityFraction * capacity
	loads := []tierLoad{
		{name: "quiet"},
		{name: "copied", copied: true},
		{name: "busy", copied: true, reader: true, readRate: rate},
		{name: "flatout", copied: true, reader: true},
		{name: "json", json: true},
		{name: "typed", json: true, copied: true},
	}
	p99 := map[string]float64{}
	for _, work := range rotated(loads, round) {
		result, err := m.paceBesideTier(ctx, work, rate, old)
		if err != nil {
			return err
		}

		m.add("tier."+work.name+".ack.p50", result.Acknowledged.P50)
		m.add("tier."+work.name+".ack.p99", result.Acknowledged.P99)
		p99[work.name] = result.Acknowledged.P99
	}

	m.add("tier.copied.ratio", p99["copied"]/p99["quiet"])
	m.add("tier.p99.ratio", p99["busy"]/p99["quiet"])
	m.add("tier.flatout.ratio", p99["flatout"]/p99["quiet"])
	m.add("tier.typed.ratio", p99["typed"]/p99["json"])
	return nil
}

// paceBesideTier produces rate records per second to a new topic.
func (m *measurement) paceBesideTier(
	ctx context.Context, work tierLoad, rate float64, old load.Spec,
) (result load.Result, err error) {
	spec := m.pacedSpec(rate)
	settings := []string{"segment.bytes", "4194304"}
	if work.copied {
		settings = append(settings, "remote.storage.enable", "true", "local.retention.ms", "1")
	}
	if work.json {
		spec.JSON = true
		spec.Partitions = jsonPartitions
		settings = append(settings, "remote.storage.iceberg.value.format", "json")
	}

	err = m.withPartitions(ctx, spec.Partitions, func(topic string) (err error) {
		stop := func() error { return nil }
		if work.reader {
			stop = readRepeatedly(ctx, old, work.readRate)
		}

		spec.Topic = topic
		result, err = m.client(ctx, fmt.Sprintf("tier: %.0f records/s, %s", rate, work.name), spec)
		return errors.Join(err, stop())
	}, settings...)
	return result, err
}

// readRepeatedly reads a log repeatedly until stop is called, at rate records per second, or unthrottled if rate is 0.
func readRepeatedly(ctx context.Context, spec load.Spec, rate float64) (stop func() error) {
	reading, cancel := context.WithCancel(ctx)
	spec.Role, spec.Rate = "consume", rate
	done := make(chan error, 1)
	go func() {
		var err error
		for err == nil {
			_, err = load.Run(reading, spec)
		}
		if reading.Err() != nil {
			err = nil
		}
		done <- err
	}()
	return func() error {
		cancel()
		return <-done
	}
}
