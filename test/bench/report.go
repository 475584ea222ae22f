package main

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/korvet-io/korvet/test/bench/stats"
	"github.com/korvet-io/korvet/test/bench/system"
)

// result is the JSON file of a run.
type result struct {
	At          time.Time    `json:"at"`
	Machine     machine      `json:"machine"`
	Options     *options     `json:"options"`
	Figures     []figure     `json:"figures"`
	Targets     []target     `json:"targets"`
	Regressions []regression `json:"regressions,omitempty"`
	Notes       []string     `json:"notes,omitempty"`
}

type figure struct {
	subject
	stats.Summary
	Values []float64 `json:"values"`
}

// machine describes the machine that ran the benchmark.
type machine struct {
	Cores     int    `json:"cores"`
	Processor string `json:"processor"`
	Kernel    string `json:"kernel"`
	Go        string `json:"go"`
	Redis     string `json:"redis"`
}

// report prints the table and writes the JSON file.
func (r *runner) report(out io.Writer) error {
	res := result{
		At: r.began, Machine: thisMachine(r.options.redis), Options: r.options, Targets: judge(r.samples),
		Regressions: regressions(r.samples), Notes: r.notes,
	}
	for _, of := range r.samples.order {
		summary, _ := r.samples.summary(of)
		res.Figures = append(res.Figures, figure{of, summary, r.samples.values[of]})
	}
	fmt.Fprintf(out, "%d cores (%s), %s, %s\n", res.Machine.Cores, res.Machine.Processor, res.Machine.Go,
		res.Machine.Redis)
	fmt.Fprintf(out, "medians of %s ± half the spread; codec %s, acks %s, AOF %s\n",
		counted(r.Rounds, "round"), r.Codec, r.Acks, r.AOF)
	r.printFigures(out)
	printTargets(out, res.Targets)
	if slices.Contains(r.Systems, "previous") {
		printRegressions(out, res.Regressions)
	}
	for _, note := range r.notes {
		fmt.Fprintln(out, "note:", note)
	}
	if err := r.writeJSON(out, res); err != nil {
		return err
	}
	return r.writeChart(out)
}

func (r *runner) printFigures(out io.Writer) {
	var shapes []scenario
	for _, of := range r.samples.order {
		if !slices.Contains(shapes, of.Scenario) {
			shapes = append(shapes, of.Scenario)
		}
	}

	headings, ratios := r.columns()
	for _, pair := range ratios {
		headings = append(headings, pair[0]+"/"+pair[1])
	}

	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', tabwriter.AlignRight|tabwriter.Debug)
	defer table.Flush()
	for _, metric := range metrics {
		if metric.detail && !r.details {
			continue
		}
		printed := false
		for _, shape := range shapes {
			if row := r.row(metric, shape); row != "" {
				if !printed {
					fmt.Fprintf(table, "\n%s\t%s\t\n", metric.label, strings.Join(headings, "\t"))
					printed = true
				}
				fmt.Fprintln(table, row)
			}
		}
	}
}

// columns returns the systems that were measured, and the pairs of them whose ratios are shown.
func (r *runner) columns() (systems []string, ratios [][2]string) {
	for _, shown := range shownSystems {
		for _, name := range []string{shown, shown + system.LZ4Suffix, shown + system.PreviousSuffix} {
			if slices.ContainsFunc(r.samples.order, func(of subject) bool { return of.System == name }) {
				systems = append(systems, name)
			}
		}
	}

	for _, pair := range [][2]string{
		{"korvet", "raw"}, {"korvet", "kafka"}, {"batch", "kafka"}, {"default", "kafka"}, {"default-batch", "kafka"},
		{"init", "kafka"}, {"batch-lz4", "kafka"}, {"batch-lz4", "kafka-lz4"}, {"default-batch-lz4", "kafka-lz4"},
		{"default-batch", "default-batch" + system.PreviousSuffix},
	} {
		if slices.Contains(systems, pair[0]) && slices.Contains(systems, pair[1]) {
			ratios = append(ratios, pair)
		}
	}
	return systems, ratios
}

// row formats a metric in a scenario, or returns "" if it was not measured.
func (r *runner) row(metric metric, shape scenario) string {
	systems, ratios := r.columns()
	medians := map[string]float64{}
	cells := []string{shape.String()}
	for _, system := range systems {
		summary, ok := r.samples.summary(subject{metric.name, system, shape})
		if !ok {
			cells = append(cells, "-")
			continue
		}
		medians[system] = summary.Median
		cells = append(cells, fmt.Sprintf("%s ±%2.0f%%", metric.unit.format(summary.Median), summary.Spread()*100))
	}
	if len(medians) == 0 {
		return ""
	}
	for _, pair := range ratios {
		if ours, ok := medians[pair[0]]; ok && medians[pair[1]] > 0 {
			cells = append(cells, fmt.Sprintf("%.2f", ours/medians[pair[1]]))
		} else {
			cells = append(cells, "-")
		}
	}
	return strings.Join(cells, "\t") + "\t"
}

func printTargets(out io.Writer, targets []target) {
	if len(targets) == 0 {
		return
	}
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', tabwriter.Debug)
	defer table.Flush()
	fmt.Fprint(table, "\ntarget\twanted\tmeasured\t\n")
	for _, t := range targets {
		bound := "at most"
		if t.AtLeast {
			bound = "at least"
		}
		fmt.Fprintf(table, "%s\t%s %.3g %s\t%.3g\t%s\n", t.Name, bound, t.Wanted, t.Unit, t.Measured, t.verdict())
	}
}

func (r *runner) writeJSON(out io.Writer, res result) error {
	if err := os.MkdirAll(r.out, 0o755); err != nil {
		return fmt.Errorf("make folder of results: %w", err)
	}
	text, err := json.MarshalIndent(res, "", "  ")
	if err != nil {
		return fmt.Errorf("encode results: %w", err)
	}
	path := filepath.Join(r.out, r.began.Format("bench-20060102-150405.json"))
	if err := os.WriteFile(path, append(text, '\n'), 0o644); err != nil {
		return fmt.Errorf("write results: %w", err)
	}
	fmt.Fprintln(out, "\nwritten to", path)
	return nil
}

func thisMachine(redis string) machine {
	m := machine{Cores: runtime.NumCPU(), Go: runtime.Version(), Processor: "unknown processor", Redis: "no Redis"}
	if text, err := os.ReadFile("/proc/cpuinfo"); err == nil {
		for line := range strings.Lines(string(text)) {
			if name, value, ok := strings.Cut(line, ":"); ok && strings.TrimSpace(name) == "model name" {
				m.Processor = strings.TrimSpace(value)
				break
			}
		}
	}
	if text, err := os.ReadFile("/proc/sys/kernel/osrelease"); err == nil {
		m.Kernel = strings.TrimSpace(string(text))
	}
	if redis != "" {
		if text, err := exec.Command(redis, "--version").Output(); err == nil {
			m.Redis = strings.TrimSpace(string(text))
		}
	}
	return m
}
