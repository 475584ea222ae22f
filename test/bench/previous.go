package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/korvet-io/korvet/test/bench/system"
	"github.com/korvet-io/korvet/test/harness"
)

// The system "previous" is the last release. It is measured in each layout of the run, in turns with today's korvet.

// noticeable is the factor by which a median must be worse than the last release's to be reported.
const noticeable = 1.1

// addPrevious adds the last release beside each korvet, if it is among the systems.
func (r *runner) addPrevious() error {
	if !slices.Contains(r.Systems, "previous") {
		return nil
	}

	program := r.previous
	if program == "" {
		r.progress("building the last release, unless it is cached")
		var err error
		program, err = harness.BuildRelease(harness.LastRelease)
		if err != nil {
			return fmt.Errorf("system previous: %w", err)
		}
	}
	var systems []system.System
	for _, s := range r.systems {
		systems = append(systems, s)
		switch s := s.(type) {
		case *system.Korvet:
			released := *s
			released.Program = program
			released.Previous = true
			systems = append(systems, &released)
		case *system.Default:
			released := *s
			released.Program = program
			released.Previous = true
			systems = append(systems, &released)
		case *system.Peers:
			released := *s
			released.Program = program
			released.Previous = true
			systems = append(systems, &released)
		}
	}
	r.systems = systems
	return nil
}

// regression is a figure that is worse than the last release's.
type regression struct {
	subject
	Previous float64 `json:"previous"` // medians
	Now      float64 `json:"now"`
	Factor   float64 `json:"factor"` // by which it is worse
	// WorseRounds tells a regression from noise, which spoils only some rounds.
	WorseRounds int `json:"worse_rounds"`
	Rounds      int `json:"rounds"`
	metric      metric
}

// worseBy returns the factor by which a value is worse than another. It is 1 for ratios and counts, which have no
// better direction in common.
func (u unit) worseBy(now, previous float64) float64 {
	switch {
	case u == count || now <= 0 || previous <= 0:
		return 1
	case u == perSecond:
		return previous / now
	}
	return now / previous
}

// regressions compares every figure with the last release's, and returns the worst first.
func regressions(s *samples) []regression {
	var all []regression
	for _, of := range s.order {
		released := subject{of.Metric, of.System + system.PreviousSuffix, of.Scenario}
		previous, measured := s.summary(released)
		i := slices.IndexFunc(metrics, func(m metric) bool { return m.name == of.Metric })
		if !measured || i < 0 || metrics[i].detail {
			continue
		}
		now, _ := s.summary(of)
		unit := metrics[i].unit
		found := regression{
			subject: of, metric: metrics[i], Previous: previous.Median, Now: now.Median,
			Factor: unit.worseBy(now.Median, previous.Median), Rounds: min(now.Rounds, previous.Rounds),
		}
		for round := range found.Rounds {
			if unit.worseBy(s.values[of][round], s.values[released][round]) > 1 {
				found.WorseRounds++
			}
		}
		if found.Factor >= noticeable {
			all = append(all, found)
		}
	}
	slices.SortStableFunc(all, func(a, b regression) int { return cmp.Compare(b.Factor, a.Factor) })
	return all
}

func printRegressions(out io.Writer, all []regression) {
	limit := fmt.Sprintf("%.0f %% worse than in the last release", (noticeable-1)*100)
	if len(all) == 0 {
		fmt.Fprintln(out, "\nno rate, time or memory is", limit)
		return
	}
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', tabwriter.Debug)
	defer table.Flush()
	fmt.Fprintf(table, "\nat least %s\tsystem\tscenario\tprevious\tnow\tfactor\tworse in\t\n", limit)
	for _, r := range all {
		fmt.Fprintln(table, strings.Join([]string{
			r.metric.label, r.System, r.Scenario.String(), r.metric.unit.format(r.Previous), r.metric.unit.format(r.Now),
			fmt.Sprintf("%.2f", r.Factor), fmt.Sprintf("%d of %s", r.WorseRounds, counted(r.Rounds, "round")), "",
		}, "\t"))
	}
}
