package main

import (
	"fmt"
	"strings"
)

// allQueries names the sum of a round's queries.
const allQueries = "all queries"

// timing is one run of a query.
type timing struct {
	Rows         string
	CPU, Elapsed float64 // ms; the CPU time is the engine's
}

func (t timing) plus(other timing) timing {
	return timing{CPU: t.CPU + other.CPU, Elapsed: t.Elapsed + other.Elapsed}
}

// addTimings records the timings of measurement.statements. It fails if the two sides' results differ or are empty.
func (m *measurement) addTimings(engine, table string, timings []timing) error {
	for round := 1; round <= m.Rounds; round++ {
		var ourTotal, baselineTotal timing
		for i, query := range queries {
			first := 2 * (round*len(queries) + i)
			sides := rotated(timings[first:first+2], round)
			ours, baseline := sides[0], sides[1]

			shape := scenario{Engine: engine, Table: table, Query: query.name}
			if ours.Rows != baseline.Rows || ours.Rows == "" {
				return fmt.Errorf("%s: korvet's table gives %q, and the baseline %q", shape, ours.Rows, baseline.Rows)
			}

			m.addSides(shape, ours, baseline)
			ourTotal = ourTotal.plus(ours)
			baselineTotal = baselineTotal.plus(baseline)
		}
		m.addSides(scenario{Engine: engine, Table: table, Query: allQueries}, ourTotal, baselineTotal)
	}
	return nil
}

func (m *measurement) addSides(shape scenario, ours, baseline timing) {
	m.shape = shape
	add := func(metric string, ours, baseline float64) {
		m.add(metric, ours)
		m.add(metric+".baseline", baseline)
		m.add(metric+".ratio", ours/baseline)
	}
	add("queries.cpu", ours.CPU, baseline.CPU)
	add("queries.elapsed", ours.Elapsed, baseline.Elapsed)
}

var queryMetrics = []metric{
	{"queries.cpu", "queries: engine's CPU time", milliseconds, false},
	{"queries.cpu.baseline", "queries: engine's CPU time on DuckDB's files", milliseconds, true},
	{"queries.cpu.ratio", "queries: CPU time over that on DuckDB's files", count, false},
	{"queries.elapsed", "queries: elapsed time", milliseconds, false},
	{"queries.elapsed.baseline", "queries: elapsed time on DuckDB's files", milliseconds, true},
	{"queries.elapsed.ratio", "queries: elapsed time over that on DuckDB's files", count, true},
}

// queries compares the total time of the queries with that on the baseline.
func (j *targetSet) queries() {
	targets := map[string]float64{"copied": 1.3, "compacted": 1.3, "live": 1.5}
	for _, of := range j.samples.order {
		name, isRatio := strings.CutSuffix(of.Metric, ".ratio")
		if isRatio && of.Scenario.Query == allQueries {
			ratio, _ := j.median(of.System, of.Metric, of.Scenario)
			j.add(fmt.Sprintf("%s: %s, %s", of.System, name, of.Scenario), ratio, targets[of.Scenario.Table], false, "of DuckDB's files")
		}
	}
}
