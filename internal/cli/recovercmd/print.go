package recovercmd

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/korvet-io/korvet/internal/cli/escape"
	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/cli/repairreport"
	"github.com/korvet-io/korvet/internal/operations/recovery"
	"github.com/korvet-io/korvet/internal/operations/recovery/recoveryfile"
	"github.com/korvet-io/korvet/internal/operations/tablerepair"
)

// recovered is the output of korvet recover.
type recovered struct {
	*recovery.Plan

	DryRun bool `json:"dry_run"`
	Done   bool `json:"done"`
	// Damaged has the tables that need korvet tables repair.
	Damaged []*tablerepair.Report `json:"damaged,omitempty"`
}

func (r *recovered) print(out io.Writer) error {
	if b := r.Backup; b != nil {
		fmt.Fprintf(out, "recovery file: %s, %v old; its offsets were read at %s\n",
			b.Location, time.Duration(b.AgeSeconds)*time.Second, b.OffsetsTime.Format(time.RFC3339))
		if b.Outdated {
			fmt.Fprintln(out, "the recovery file is outdated: check the settings, ACLs, quotas and views")
		}
	}
	topics, partitions, err := r.printTopics(out)
	if err != nil {
		return err
	}
	for _, l := range r.Left {
		fmt.Fprintf(out, "left alone: %s (%s): %s\n", l.Location, l.Topic, l.Why)
	}
	r.printState(out)
	for _, what := range r.NotRestored {
		fmt.Fprintln(out, "not restored:", what)
	}
	r.printSuspended(out)
	repairreport.Print(out, r.Damaged)
	what := "not done"
	switch {
	case r.Done:
		what = "restored"
	case r.DryRun:
		what = "would be restored"
	}
	_, err = fmt.Fprintf(out, "%s and %s: %s\n", output.Count(topics, "topic"), output.Count(partitions, "partition"), what)
	return err
}

// printTopics returns how many topics and partitions are to be restored.
func (r *recovered) printTopics(out io.Writer) (topics, partitions int, err error) {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	if len(r.Topics) > 0 {
		fmt.Fprintln(w, "topic\tpartition\tstart\tend\trecords\taction\t")
	}
	for _, t := range r.Topics {
		source := "no table"
		if t.HasTable() {
			source = t.Table.Location + ", changed " + time.UnixMilli(t.UpdatedMs).UTC().Format(time.RFC3339)
		}
		fmt.Fprintf(w, "%s\t\t\t\t\t%s\tid %s, %s\n", t.Name, t.Action, t.ID, source)
		if t.Why != "" {
			fmt.Fprintf(w, "\t\t\t\t\t\t  %s\n", t.Why)
		}
		if t.Action == recovery.Restore {
			topics++
		}
		for _, l := range t.Logs {
			fmt.Fprintf(w, "\t%d\t%d\t%d\t%d\t%s\t%s\n", l.Partition, l.Start, l.End, l.Records, l.Action, l.Why)
			if l.Action == recovery.Restore {
				partitions++
			}
		}
	}
	return topics, partitions, w.Flush()
}

func (r *recovered) printState(out io.Writer) {
	names := map[string]string{
		recoveryfile.Configs: "resources with dynamic settings", recoveryfile.ACLs: "ACLs", recoveryfile.Quotas: "quotas", recoveryfile.Users: "users",
		recoveryfile.Schemas: "schemas", recoveryfile.Views: "views",
	}
	for _, h := range r.Hashes {
		fmt.Fprintf(out, "%s: %d in the recovery file, %s\n", names[h.Name], h.Entries, h.Action)
	}
	for _, g := range r.Groups {
		moved := 0
		for _, o := range g.Offsets {
			if o.Offset != o.Committed {
				moved++
			}
		}
		fmt.Fprintf(out, "group %s: %s; %s written, %d of them moved to the start or the end of the log\n",
			escape.Line(g.Name), g.Action, output.Count(len(g.Offsets), "offset"), moved)
	}
}

func (r *recovered) printSuspended(out io.Writer) {
	const heading = "retention is suspended for these topics, because its former value is unknown. Check the " +
		"defaults, then resume it:\n"
	var commands strings.Builder
	for _, t := range r.Topics {
		if len(t.Suspended) == 0 {
			continue
		}
		commands.WriteString("  " + t.ResumeCommand() + "\n")
	}
	if commands.Len() > 0 {
		fmt.Fprint(out, heading, commands.String())
	}
}
