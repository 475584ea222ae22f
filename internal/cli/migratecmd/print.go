package migratecmd

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/korvet-io/korvet/internal/cli/escape"
	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/cli/progress"
	"github.com/korvet-io/korvet/internal/migrate"
	"github.com/korvet-io/korvet/internal/migrate/topiccopy"
)

// printer prints the results of korvet migrate as text or JSON. Progress goes to err.
type printer struct {
	out, err io.Writer
	json     bool
	line     *progress.Line
}

// table prints rows in right-aligned columns.
func (p printer) table(rows [][]string) error {
	w := tabwriter.NewWriter(p.out, 0, 0, 2, ' ', tabwriter.AlignRight)
	for _, row := range rows {
		fmt.Fprintln(w, escape.Row(row)+"\t")
	}
	return w.Flush()
}

func (p printer) say(text string) { fmt.Fprintln(p.err, escape.Line(text)) }

func (p printer) progress(n migrate.Progress) {
	p.say(fmt.Sprintf("copied %d records, %d bytes; %d to go", n.Records, n.Bytes, n.Behind))
}

// copied prints the result of a run as JSON. Text output has already reported it as progress.
func (p printer) copied(progress any) error {
	if p.json {
		return output.JSON(p.out, progress)
	}
	return nil
}

func (p printer) plan(plan *topiccopy.Plan) error {
	if p.json {
		return output.JSON(p.out, plan)
	}
	fmt.Fprintf(p.out, "from topic %s, %s\n", plan.Source, output.Count(len(plan.From), "partition"))
	records := "records"
	if !plan.Read { // compaction leaves fewer records
		records = "offsets"
	}
	rows := [][]string{{"partition", "log start", "log end", records, "bytes"}}
	for _, s := range plan.From {
		bytes := &s.Bytes
		if s.Bytes < 0 { // not every broker reports sizes
			bytes = nil
		}
		rows = append(rows, []string{output.Number(&s.Partition), output.Number(&s.Start), output.Number(&s.End),
			output.Number(&s.Records), output.Number(bytes)})
	}
	if err := p.table(rows); err != nil {
		return err
	}
	what := "will be created"
	if plan.Exists {
		what = "exists"
	}
	fmt.Fprintf(p.out, "\nto topic %s, %s, which %s\n", plan.Target, output.Count(int(plan.Partitions), "partition"), what)
	for _, name := range slices.Sorted(maps.Keys(plan.Configs)) {
		changed := ""
		if slices.Contains(plan.Changed, name) {
			changed = "  (differs from the source)"
		}
		fmt.Fprintf(p.out, "  %s=%s%s\n", name, escape.Line(plan.Configs[name]), changed)
	}
	if len(plan.Groups) > 0 {
		fmt.Fprintln(p.out)
	}
	for _, g := range plan.Groups {
		fmt.Fprintf(p.out, "group %s (%s)\n", escape.Line(g.Name), output.OrDash(g.State))
		for _, o := range g.Offsets {
			fmt.Fprintf(p.out, "  partition %d at %d\n", o.Partition, o.Offset)
		}
	}
	for _, note := range plan.Notes {
		fmt.Fprintf(p.out, "\nnote: %s\n", escape.Line(note))
	}
	for _, problem := range plan.Problems {
		fmt.Fprintf(p.out, "\nproblem: %s\n", escape.Line(problem))
	}
	return nil
}

func (p printer) status(s *topiccopy.Status) error {
	if p.json {
		return output.JSON(p.out, s)
	}
	fmt.Fprintf(p.out, "topic %s to %s: %s, the last one since %s; %s\n", s.Source, s.Target, output.Count(s.Runs, "run"),
		s.LastRun.Format(time.RFC3339), output.Count(int(s.Rounds), "round"))
	rows := [][]string{{"partition", "from", "copied to", "log end", "behind"}}
	behind := int64(0)
	for _, one := range s.Copied {
		behind += one.Behind
		rows = append(rows, []string{output.Number(&one.Partition), output.Number(&one.From), output.Number(&one.Copied),
			output.Number(&one.End), output.Number(&one.Behind)})
	}
	if err := p.table(rows); err != nil {
		return err
	}
	if s.Cutover == nil {
		fmt.Fprintln(p.out, "not cut over")
		return nil
	}
	fmt.Fprintf(p.out, "cut over on %s; groups migrated: %s\n", s.Cutover.Format(time.RFC3339),
		output.OrDash(strings.Join(s.Groups, ", ")))
	if behind > 0 {
		fmt.Fprintf(p.out, "%d offsets of %s were written after the cutover and are not in %s\n", behind,
			s.Source, s.Target)
	}
	return nil
}

func (p printer) checked(checked []topiccopy.Checked) error {
	if p.json {
		return output.JSON(p.out, checked)
	}
	rows := [][]string{{"partition", "compared", "gone from source", "gone from target", "wrong", "source sha256",
		"target sha256"}}
	for _, c := range checked {
		rows = append(rows, []string{output.Number(&c.Partition), output.Number(&c.Records), output.Number(&c.SourceGone),
			output.Number(&c.TargetGone), output.Number(&c.Wrong), c.Source[:16], c.Target[:16]})
	}
	return p.table(rows)
}

func (p printer) cutover(r *topiccopy.CutoverResult, from, to string) error {
	if p.json {
		return output.JSON(p.out, r)
	}
	if len(r.Checked) > 0 {
		if err := p.checked(r.Checked); err != nil {
			return err
		}
	}
	if r.At.IsZero() {
		return nil
	}
	rows := [][]string{{"group", "partition", "offset", "read again"}}
	for _, g := range r.Groups {
		if len(g.Offsets) == 0 {
			rows = append(rows, []string{g.Name, "-", "-", "-"})
		}
		for _, o := range g.Offsets {
			rows = append(rows, []string{g.Name, output.Number(&o.Partition), output.Number(&o.Offset),
				output.Number(&o.Again)})
		}
	}
	if len(rows) > 1 {
		fmt.Fprintln(p.out)
		if err := p.table(rows); err != nil {
			return err
		}
	}
	for _, g := range r.Groups {
		if g.Done != "translated" {
			fmt.Fprintf(p.out, "group %s: %s\n", escape.Line(g.Name), g.Done)
		}
	}
	source, target := r.Source, r.Target
	if from != to {
		source, target = source+" at "+from, target+" at "+to
	}
	fmt.Fprintf(p.out, "\ncut over on %s: switch producers and consumers to %s; %s stays until it is deleted\n",
		r.At.Format(time.RFC3339), target, source)
	return nil
}
