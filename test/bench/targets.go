package main

import (
	"fmt"
	"strings"
)

// target is a performance goal and its measured value.
type target struct {
	Name     string  `json:"name"`
	Wanted   float64 `json:"wanted"`
	AtLeast  bool    `json:"at_least"` // else at most
	Measured float64 `json:"measured"`
	Unit     string  `json:"unit"` // s, ms, MB, or "of <system>" for a ratio
	Met      bool    `json:"met"`
}

// verdict says whether the target is met, or by what percentage it is missed.
func (t target) verdict() string {
	if t.Met {
		return "met"
	}
	off := t.Measured/t.Wanted - 1
	if t.AtLeast {
		off = -off
	}
	return fmt.Sprintf("missed by %.1f %%", off*100)
}

// targetSet collects the targets that this run measured.
type targetSet struct {
	samples *samples
	targets []target
}

// median returns a system's median.
func (j *targetSet) median(system, metric string, shape scenario) (float64, bool) {
	summary, ok := j.samples.summary(subject{metric, system, shape})
	return summary.Median, ok
}

func (j *targetSet) add(name string, measured, wanted float64, atLeast bool, unit string) {
	met := measured <= wanted
	if atLeast {
		met = measured >= wanted
	}
	j.targets = append(j.targets, target{name, wanted, atLeast, measured, unit, met})
}

// atMost checks one of korvet's figures against an upper bound. scale converts it to the target's unit.
func (j *targetSet) atMost(name, metric string, shape scenario, scale, wanted float64, unit string) {
	if value, ok := j.median("korvet", metric, shape); ok {
		j.add(name, value*scale, wanted, false, unit)
	}
}

// ratio judges one of korvet's figures against another system's.
func (j *targetSet) ratio(name, metric, other string, shape scenario, wanted float64, atLeast bool) {
	ours, ok := j.median("korvet", metric, shape)
	theirs, okToo := j.median(other, metric, shape)
	if ok && okToo && theirs > 0 {
		j.add(name, ours/theirs, wanted, atLeast, "of "+other)
	}
}

// perSize holds the targets that depend on the record size.
var perSize = map[int]struct{ produceCPU, catchUpCPU, produceRate float64 }{
	100:  {0.6, 0.4, 0.6},
	1024: {1.5, 1.0, 0.7},
}

// judge compares the run with the targets, which assume one partition and one producer.
func judge(s *samples) []target {
	j := &targetSet{samples: s}
	for _, size := range []int{100, 1024} {
		shape, wanted := scenario{Size: size, Partitions: 1, Producers: 1}, perSize[size]
		at := fmt.Sprintf(", %d B", size)
		j.atMost("produce: broker's CPU per million records"+at, "produce.cpu.broker", shape, 1, wanted.produceCPU, "s")
		j.atMost("catch-up: broker's CPU per million records"+at, "catchup.cpu.broker",
			shape, 1, wanted.catchUpCPU, "s")
		j.ratio("produce: Redis's CPU per million records"+at, "produce.cpu.redis", "raw", shape, 1.15, false)
		j.ratio("produce: rate"+at, "produce.rate", "raw", shape, wanted.produceRate, true)
		j.ratio("consume what was just produced"+at, "cached.rate", "kafka", shape, 0.9, true)
		j.ratio("catch-up: rate"+at, "catchup.rate", "raw", shape, 0.6, true)
		// If both keep up with the producer, the remaining difference is only the timing of the last records.
		j.ratio("tail consume beside a producer at an equal rate"+at, "paced.rate", "kafka", shape, 0.99, true)
		j.atMost("acknowledgement p50 at a low rate"+at, "latency.ack.p50", shape, 1, 1, "ms")
		j.atMost("tail read p50 at a low rate, from the producer's call"+at, "latency.e2e.p50", shape, 1, 1, "ms")
		j.ratio("end-to-end p99 at a low rate"+at, "latency.e2e.p99", "kafka", shape, 0.5, false)
	}
	j.batch()
	j.traffic()
	j.initialized()
	j.table()
	j.queries()
	j.restarts()
	j.overflow()
	j.lookups()
	j.sql()
	j.postgres()
	j.views()
	j.steady()
	j.compressing()
	j.machines()
	j.kcat()
	j.groups()
	j.transactions()
	j.httpEvents()
	j.storage()
	j.tier()
	j.atMost("resident memory, idle", "start.resident.broker", scenario{}, 1e-6, 40, "MB")
	j.atMost("start to first accepted produce", "start.first", scenario{}, 1, 0.2, "s")
	return j.targets
}

// batch compares the batch layout with Kafka in every scenario.
func (j *targetSet) batch() {
	for _, metric := range []string{
		"produce.rate", "tail.rate", "cached.rate", "catchup.rate", "stock.rate", "stock.consume.rate", "half.e2e.p99",
		"kcat.produce.rate", "kcat.read1.rate", "kcat.read4.rate", "kcat.cold1.rate", "share.rate", "share.ack.p99",
	} {
		wanted := 1.0
		if metric == "catchup.rate" || metric == "kcat.cold1.rate" { // Kafka reads its page cache, korvet a socket
			wanted = 0.8
		}
		for _, of := range j.samples.order {
			if kafka, _ := j.median("kafka", metric, of.Scenario); of.Metric == metric && of.System == "batch" &&
				kafka > 0 {
				ours, _ := j.median("batch", metric, of.Scenario)
				j.add(fmt.Sprintf("batch layout: %s, %s", metric, of.Scenario), ours/kafka, wanted,
					strings.HasSuffix(metric, "rate"), "of kafka")
			}
		}
	}
}

// groups checks the consumer group targets: 500 members join in one rebalance, 2,000 idle groups cost almost nothing,
// and 20,000 commits per second have low latency.
func (j *targetSet) groups() {
	j.atMost("500 members join at once: generations", "joins.classic.generations", scenario{Members: 500}, 1, 1, "")
	idle := scenario{Groups: 2000}
	for _, load := range []struct{ name, metric string }{{"say nothing", "idle.silent"}, {"heartbeat", "idle.groups"}} {
		about := "2,000 groups whose members " + load.name + ": "
		none, ok := j.median("korvet", "idle.none.commands", idle)
		some, okToo := j.median("korvet", load.metric+".commands", idle)
		if ok && okToo {
			j.add(about+"more commands of Redis a second than without", some-none, 1, false, "")
		}
	}
	j.atMost("2,000 groups whose members say nothing: broker's CPU", "idle.silent.cpu.broker",
		idle, 100, 0.5, "% of a core")
	for _, n := range []int{100, 2000} {
		for _, partitions := range []int{1, 10} {
			shape := scenario{Groups: n, Partitions: partitions}
			about := "20,000 commits a second, " + shape.String()
			if rate, ok := j.median("korvet", "commits.paced.rate", shape); ok {
				j.add(about+": answered in time", rate, 0.99*20_000, true, "/s")
			}
			j.atMost(about+": p99", "commits.paced.p99", shape, 1, 20, "ms")
		}
	}
}

// storage checks the targets for segments, value compression and the storage worker.
func (j *targetSet) storage() {
	j.atMost("p99 at 30 % of capacity while the worker is busy", "storage.p99.ratio", scenario{}, 1, 2, "of idle")
	j.atMost("longest command of Redis meanwhile, appends aside", "storage.slowest", scenario{}, 1, 5, "ms")
	for _, t := range []struct {
		name, metric, unit string
		wanted             float64
	}{
		{"produce 1 KiB of JSON, zstd with a dictionary", "storage.json.produce.ratio", "of plain", 0.7},
		{"catch-up of 1 KiB of JSON, zstd with a dictionary", "storage.json.catchup.ratio", "of plain", 0.8},
		{"compaction: records a second", "storage.compaction.rate", "/s", 200_000},
	} {
		if value, ok := j.median("korvet", t.metric, scenario{}); ok {
			j.add(t.name, value, t.wanted, true, t.unit)
		}
	}
}

// tier checks the targets for copying to tables and reading from them.
func (j *targetSet) tier() {
	if value, ok := j.median("korvet", "tier.copy", scenario{}); ok {
		j.add("copying 100 B of one partition", value, 500_000, true, "/s")
	}
	if value, ok := j.median("korvet", "tier.read.ratio", scenario{}); ok {
		j.add("cold sequential consume", value, 0.7, true, "of tail")
	}
	j.atMost("cold seek, p99", "tier.seek.first.p99", scenario{}, 1, 10, "ms")
	j.atMost("p99 at 30 % of capacity while copying", "tier.copied.ratio", scenario{}, 1, 1.5, "of none")
	j.atMost("p99 at 30 % of capacity while copying into columns", "tier.typed.ratio", scenario{}, 1, 1.5, "of none")
	j.atMost("p99 at 30 % of capacity while copying and with a cold reader", "tier.p99.ratio",
		scenario{}, 1, 2, "of none")
}
