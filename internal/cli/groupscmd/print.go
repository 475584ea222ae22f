package groupscmd

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/korvet-io/korvet/internal/admin/groups"
	"github.com/korvet-io/korvet/internal/cli/escape"
	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/config/units"
)

// printer prints JSON, or text with the columns of kafka-consumer-groups, which scripts rely on.
type printer struct {
	out, err      io.Writer
	export        io.Writer // for CSV
	json, verbose bool
}

// table prints rows in aligned columns.
func (p printer) table(rows [][]string) error {
	w := tabwriter.NewWriter(p.out, 0, 0, 2, ' ', 0)
	for _, row := range rows {
		fmt.Fprintln(w, escape.Row(row))
	}
	return w.Flush()
}

// done prints the results of an operation and returns its failures.
func (p printer) done(all []groups.Result, failures error) error {
	if all == nil {
		return failures
	}
	if p.json {
		return errors.Join(failures, output.JSON(p.out, all))
	}
	for _, d := range all {
		if d.Error == "" {
			fmt.Fprintf(p.out, "group %s %s\n", escape.Line(d.Group), d.Done)
		}
	}
	return failures
}

func (p printer) list(listed []kadm.ListedGroup, kinds, states bool) error {
	if p.json {
		list := []map[string]any{}
		for _, g := range listed {
			list = append(list, map[string]any{"group": g.Group, "type": strings.ToLower(g.GroupType), "state": g.State,
				"protocol_type": g.ProtocolType, "coordinator_id": g.Coordinator})
		}
		return output.JSON(p.out, list)
	}
	row := func(group, kind, state string) []string {
		cells := []string{group}
		if kinds {
			cells = append(cells, kind)
		}
		if states {
			cells = append(cells, state)
		}
		return cells
	}
	var rows [][]string
	if kinds || states {
		rows = append(rows, row("GROUP", "TYPE", "STATE"))
	}
	for _, g := range listed {
		kind := canonicalWord(g.GroupType, groupTypes)
		if kind == "" {
			kind = output.OrDash(g.GroupType)
		}
		rows = append(rows, row(g.Group, kind, output.OrDash(g.State)))
	}
	return p.table(rows)
}

// reset prints the planned or committed offsets. For several groups, the CSV has a group column.
func (p printer) reset(offsets []groups.NewOffset, job groups.ResetOptions, f *resetFlags, several bool) error {
	if p.json {
		result := map[string]any{"executed": f.execute, "offsets": offsets}
		if job.Strategy == groups.ToDatetime {
			result["time"] = job.Time
		}
		return output.JSON(p.out, result)
	}

	if f.toDatetime != "" && !f.execute && len(offsets) > 0 {
		fmt.Fprintln(p.err, "the offsets are those of the first records from", units.FormatTime(job.Time))
	}
	for _, o := range offsets {
		if o.Note != "" {
			fmt.Fprintf(p.err, "group %s, %s-%d: offset %d, %s\n", escape.Line(o.Group), o.Topic, o.Partition,
				o.Offset, o.Note)
		}
	}
	switch {
	case len(offsets) == 0:
		return nil
	case f.export:
		return groups.WritePlan(p.export, offsets, several)
	}
	rows := [][]string{{"GROUP", "TOPIC", "PARTITION", "NEW-OFFSET"}}
	for _, o := range offsets {
		rows = append(rows, []string{o.Group, o.Topic, output.Number(&o.Partition), output.Number(&o.Offset)})
	}
	if err := p.table(rows); err != nil {
		return err
	}
	if !f.execute && !f.dryRun {
		fmt.Fprintln(p.err, "nothing was changed: --execute resets the offsets")
	}
	return nil
}

func (p printer) deletedOffsets(deleted []groups.OffsetDeletion) error {
	if p.json {
		return output.JSON(p.out, deleted)
	}
	rows := [][]string{{"TOPIC", "PARTITION", "STATUS"}}
	for _, d := range deleted {
		status := "Successful"
		if d.Error != "" {
			status = "Error: " + d.Error
		}
		rows = append(rows, []string{d.Topic, output.Number(&d.Partition), status})
	}
	return p.table(rows)
}
