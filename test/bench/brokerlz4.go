package main

import (
	"errors"
	"fmt"
	"slices"

	"github.com/korvet-io/korvet/test/bench/system"
)

// codecSettings has the topic setting that makes a system's brokers compress batches.
var codecSettings = map[string]string{
	"batch": "storage.compression.type", "default-batch": "storage.compression.type", "kafka": "compression.type",
}

func (o *options) validateLZ4() error {
	hasTraffic := slices.ContainsFunc(o.Measures, func(measure string) bool { return slices.Contains(trafficMeasures, measure) })
	if o.BrokerLZ4 && !hasTraffic {
		return errors.New("-broker-lz4 needs a traffic measure, such as large")
	}
	return nil
}

// trafficSystems returns the systems, and with -broker-lz4 their compressing variants.
func (r *runner) trafficSystems() []system.System {
	var all []system.System
	for _, s := range r.systems {
		all = append(all, s)
		if setting, ok := codecSettings[s.Name()]; ok && r.BrokerLZ4 {
			all = append(all, system.LZ4{System: s, Setting: setting})
		}
	}
	return all
}

// compressing compares the batch layout with lz4 at rest with the faster of Kafka's two variants.
func (j *targetSet) compressing() {
	for _, of := range j.samples.order {
		if of.System != "batch-lz4" || of.Metric != "large.rate" && of.Metric != "random.rate" {
			continue
		}

		ours, _ := j.median(of.System, of.Metric, of.Scenario)
		plain, _ := j.median("kafka", of.Metric, of.Scenario)
		compressed, measured := j.median("kafka-lz4", of.Metric, of.Scenario)
		if measured {
			j.add(fmt.Sprintf("%s: %s, %s", of.System, of.Metric, of.Scenario), ours/max(plain, compressed), 1, true, "of the faster kafka")
		}
	}
}
