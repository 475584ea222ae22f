package topicscmd

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"text/tabwriter"

	"github.com/korvet-io/korvet/internal/admin/topics"
	"github.com/korvet-io/korvet/internal/cli/escape"
	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/config/units"
)

// printer prints the results of korvet topics as text or JSON.
type printer struct {
	out, err io.Writer
	json     bool
}

// done prints the results of an operation and returns its failures.
func (p printer) done(all []topics.Result, failures error) error {
	if all == nil {
		return failures
	}
	for _, d := range all {
		if d.Warning != "" {
			output.Warning(p.err, "topic "+d.Topic+": "+d.Warning)
		}
	}

	if p.json {
		return errors.Join(failures, output.JSON(p.out, all))
	}
	for _, d := range all {
		if d.Error != "" {
			continue
		}
		fmt.Fprintf(p.out, "topic %s %s", d.Topic, d.Done)
		if d.Done == "created" && d.Partitions > 0 {
			fmt.Fprintf(p.out, ", %s, id %s", output.Count(int(d.Partitions), "partition"), d.ID)
		}
		fmt.Fprintln(p.out)
	}
	return failures
}

func (p printer) list(list []topics.Summary, long bool) error {
	if p.json {
		return output.JSON(p.out, list)
	}
	if !long {
		for _, t := range list {
			fmt.Fprintln(p.out, t.Topic)
		}
		return nil
	}
	w := tabwriter.NewWriter(p.out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "TOPIC\tPARTITIONS\tLOCAL-SIZE")
	for _, t := range list {
		size := "-"
		if t.Bytes != nil {
			size = output.Size(*t.Bytes)
		}
		fmt.Fprintf(w, "%s\t%d\t%s\n", t.Topic, t.Partitions, size)
	}
	return w.Flush()
}

type describedTopic struct {
	topics.Description
	Settings []topics.Setting `json:"settings,omitempty"` // with --all
}

func (p printer) settings(t describedTopic) {
	for _, s := range t.Settings {
		note := s.Source
		if s.NoEffect != "" {
			note += ", without effect"
		}
		fmt.Fprintf(p.out, "  %-64s # %s\n", escape.Line(s.Name+"="+s.Value), note)
	}
	if t.Warning != "" {
		fmt.Fprintf(p.out, "  (%s)\n", t.Warning)
	}
	if t.Settings == nil {
		for _, name := range slices.Sorted(maps.Keys(t.Configs)) {
			fmt.Fprintf(p.out, "  %s=%s\n", name, escape.Line(t.Configs[name]))
		}
	}
}

func describeRetention(r topicconfig.Retention) string {
	text := units.FormatRetention(r.Ms)
	switch {
	case r.Bytes >= 0 && r.Ms < 0:
		text = output.Size(r.Bytes) + " for each partition"
	case r.Bytes >= 0:
		text += " or " + output.Size(r.Bytes) + " for each partition"
	}

	if r.TableMs == nil {
		return text
	}
	return text + " in the log, " + units.FormatRetention(*r.TableMs) + " in the table"
}

func (p printer) describe(list []describedTopic) error {
	if p.json {
		return output.JSON(p.out, list)
	}
	for i, t := range list {
		if i > 0 {
			fmt.Fprintln(p.out)
		}
		fmt.Fprintf(p.out, "topic %s, %s, id %s\n", t.Topic, output.Count(len(t.Partitions), "partition"), t.ID)
		p.settings(t)
		if t.Retention != nil {
			fmt.Fprintf(p.out, "  retention: %s\n", describeRetention(*t.Retention))
		}
		if err := p.partitions(t.Partitions); err != nil {
			return err
		}
	}
	return nil
}

func (p printer) partitions(list []topics.Partition) error {
	replicated := slices.ContainsFunc(list, func(one topics.Partition) bool { return len(one.Replicas) > 0 })

	w := tabwriter.NewWriter(p.out, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprint(w, "  partition\tleader\tepoch\tlog start\tlog end\toffsets\t")
	if replicated {
		fmt.Fprint(w, "in sync\t")
	}
	fmt.Fprintln(w)

	for _, one := range list {
		fmt.Fprintf(w, "  %d\t%d\t%d\t%d\t%d\t%d\t", one.Partition, one.Leader, one.LeaderEpoch, one.LogStart,
			one.LogEnd, one.LogEnd-one.LogStart)
		if replicated {
			fmt.Fprintf(w, "%d/%d\t", len(one.InSync), len(one.Replicas))
		}
		fmt.Fprintln(w, one.Error)
	}
	return w.Flush()
}
