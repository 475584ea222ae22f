package main

import (
	"strings"
	"testing"
)

func TestQueriesAreComparedWithTheirBaselineInEitherOrder(t *testing.T) {
	m := &measurement{runner: &runner{options: &options{Rounds: 2}, samples: newSamples()}, name: "default", counted: true}
	var timings []timing
	for _, sql := range m.statements("duckdb", queryTable{kind: "live", name: "korvet_live.clicks"}) {
		took := timing{Rows: "1", CPU: 14, Elapsed: 20}
		if strings.Contains(sql, "baseline.") {
			took = timing{Rows: "1", CPU: 10, Elapsed: 10}
		}
		timings = append(timings, took)
	}

	if err := m.addTimings("duckdb", "live", timings); err != nil {
		t.Fatal(err)
	}
	got := judge(m.samples)
	if len(got) != 2 || got[0].Measured != 1.4 || !got[0].Met || got[1].Measured != 2 || got[1].Met {
		t.Errorf("got %+v, want 1.4 met and 2 missed", got)
	}

	timings[len(timings)-1].Rows = "2"
	if err := m.addTimings("duckdb", "live", timings); err == nil {
		t.Error("different results were accepted")
	}
}
