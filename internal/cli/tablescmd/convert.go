package tablescmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/topics"
	"github.com/korvet-io/korvet/internal/cli/connection"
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
		Short: "Give a topic's table typed columns and a prefix, and list the columns that change",
		Long: `Give a topic's table typed columns, and Kafka's columns a prefix. The command first lists the columns that change.
The storage worker then fills the new ones. Run the command with --dry-run first, and update your queries.`,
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

	// The prefix is named, so that it is the one that was listed.
	topic := tablecheck.Topic{Name: name, Settings: tablecheck.SettingValues(settings)}
	prefix := cmp.Or(topic.Settings[topicconfig.ColumnPrefixName], topicconfig.AutoPrefix)
	wanted := map[string]string{topicconfig.ValueFormatName: topicconfig.AutoFormat, topicconfig.ColumnPrefixName: prefix}
	change := topics.AlterOptions{DryRun: f.dryRun}
	for setting, value := range wanted {
		if topic.Settings[setting] != value {
			change.Configs = append(change.Configs, kadm.AlterConfig{Name: setting, Value: &value})
		}
	}
	if len(change.Configs) == 0 {
		unchanged := &tablecheck.Conversion{Topic: name, Changes: []tablecheck.ColumnChange{}}
		return f.printOutcome(e, unchanged, false, "the table has typed columns and a prefix already")
	}

	maps.Copy(topic.Settings, wanted)
	conversion, err := preview(ctx, client, topic)
	if err != nil {
		return err
	}
	if err := f.printChanges(e, conversion); err != nil {
		return err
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

func preview(ctx context.Context, client *kgo.Client, topic tablecheck.Topic) (*tablecheck.Conversion, error) {
	stored, err := tablecheck.ReadStored(ctx, client, topic.Name)
	if errors.Is(err, tablecheck.ErrNoTable) {
		return nil, fmt.Errorf("the topic %s has no table yet: give it one with 'korvet topics alter %[1]s --table auto'", topic.Name)
	}
	if err == nil {
		err = stored.ReadRecords(ctx, client, topic.Name)
	}
	if err != nil {
		return nil, err
	}
	return stored.Preview(ctx, topic)
}

func (f *convertFlags) printChanges(e *process.Env, c *tablecheck.Conversion) error {
	if caveat := c.Caveat(); caveat != "" {
		e.Warn(caveat)
	}
	if f.json {
		return nil
	}
	return c.Print(e.Out)
}

func (f *convertFlags) printOutcome(e *process.Env, c *tablecheck.Conversion, converted bool, text string) error {
	if f.json {
		return output.JSON(e.Out, convertedTable{c, converted})
	}
	_, err := fmt.Fprintln(e.Out, text)
	return err
}
