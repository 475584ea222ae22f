package tablescmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/topics"
	"github.com/korvet-io/korvet/internal/cli/connection"
	"github.com/korvet-io/korvet/internal/cli/escape"
	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/tablecheck"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
)

type convertFlags struct {
	broker       connection.Flags
	dryRun, json bool
	timeout      time.Duration
}

// convertedTable is the JSON output of korvet tables convert.
type convertedTable struct {
	*tablecheck.Conversion
	Converted bool `json:"converted"`
}

func newConvert(e *process.Env) *cobra.Command {
	var f convertFlags
	cmd := &cobra.Command{
		Use:   "convert TOPIC",
		Short: "Make a topic's table an auto table, and list the columns that change",
		Long: `Make a topic's table an auto table: dates, times, objects and arrays get their types, fields get their own names,
and Kafka's columns get a prefix. The command first lists the columns that change. The storage worker then rewrites the
table. This cannot be undone, so run the command with --dry-run first, and update your queries.`,
		Example: `  korvet tables convert trips --dry-run
  korvet tables convert trips`,
		Args: usage.OneTopic,
		RunE: func(cmd *cobra.Command, args []string) error {
			if !f.dryRun {
				f.broker.Announce(e)
			}
			return f.broker.WithClient(cmd.Context(), "korvet-tables", f.timeout,
				func(ctx context.Context, client *kgo.Client) error {
					return f.convert(ctx, e, client, args[0])
				})
		},
	}

	flags := cmd.Flags()
	f.broker.Define(flags)
	flags.BoolVar(&f.dryRun, "dry-run", false, "only list the columns that would change")
	flags.BoolVar(&f.json, "json", false, "print JSON")
	flags.DurationVar(&f.timeout, "timeout", 2*time.Minute, "time limit of the command")
	return cmd
}

func (f *convertFlags) convert(ctx context.Context, e *process.Env, client *kgo.Client, name string) error {
	admin := kadm.NewClient(client)
	settings, err := topics.Settings(ctx, admin, name)
	if err != nil {
		return err
	}
	topic := tablecheck.Topic{Name: name, Settings: map[string]string{}}
	for _, s := range settings {
		topic.Settings[s.Name] = s.Value
	}

	conversion, err := tablecheck.PreviewConversion(ctx, client, topic)
	if errors.Is(err, tablecheck.ErrAlreadyAuto) {
		return f.printOutcome(e, &tablecheck.Conversion{Topic: name, Changes: []tablecheck.ColumnChange{}}, false, err.Error())
	}
	if err != nil {
		return err
	}
	if err := f.printChanges(e, conversion); err != nil {
		return err
	}

	// The prefix is named, so that it is the one that was listed.
	change := topics.AlterOptions{DryRun: f.dryRun, Configs: []kadm.AlterConfig{
		{Name: topicconfig.ValueFormatName, Value: new(topicconfig.AutoFormat)},
		{Name: topicconfig.ColumnPrefixName, Value: new(topic.AutoPrefix())},
	}}
	if column := conversion.NewName(topicconfig.ClusterBy(topic.Settings)); column != "" {
		change.Configs = append(change.Configs, kadm.AlterConfig{Name: topicconfig.ClusterByName, Value: &column})
	}
	if _, err := topics.Alter(ctx, admin, []string{name}, change); err != nil {
		return err
	}
	if f.dryRun {
		return f.printOutcome(e, conversion, false, "nothing was changed: run the command without --dry-run to convert the table")
	}
	return f.printOutcome(e, conversion, true,
		fmt.Sprintf("converted the table of %s: 'korvet tables describe %[1]s' shows the rewrite of its files", name))
}

func (f *convertFlags) printChanges(e *process.Env, c *tablecheck.Conversion) error {
	if !c.Complete {
		e.Warn(fmt.Sprintf("the new types follow from %d of the first and last records, and others may change them",
			c.Records))
	}
	if f.json {
		return nil
	}

	w := tabwriter.NewWriter(e.Out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "COLUMN\tTYPE\tNEW NAME\tNEW TYPE")
	for _, change := range c.Changes {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", escape.Line(cmp.Or(change.Name, "-")), escape.Line(cmp.Or(change.Type, "-")),
			ifChanged(change.Name, change.NewName), ifChanged(change.Type, change.NewType))
	}
	return w.Flush()
}

func ifChanged(before, after string) string {
	if before == after {
		return "-"
	}
	return escape.Line(after)
}

func (f *convertFlags) printOutcome(e *process.Env, c *tablecheck.Conversion, converted bool, text string) error {
	if f.json {
		return output.JSON(e.Out, convertedTable{c, converted})
	}
	_, err := fmt.Fprintln(e.Out, text)
	return err
}
