package topicscmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/admin/topics"
	"github.com/korvet-io/korvet/internal/cli/connection"
	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/progress"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/config/units"
)

// trimFlags are the flags of korvet topics trim.
type trimFlags struct {
	broker       connection.Flags
	keep         int64
	before       string
	beforeOffset int64
	partitions   []int32
	dryRun, json bool
	timeout      time.Duration
}

func newTrim(e *process.Env) *cobra.Command {
	var f trimFlags
	cmd := &cobra.Command{
		Use:   "trim TOPIC --keep N|--before TIME|--before-offset OFFSET",
		Short: "Remove a topic's oldest records, by count, time or offset",
		Long: `Remove a topic's oldest records by raising the log start offset of each partition. --keep counts records back from
the end, which it reads for that. --before-offset keeps OFFSET and the records after it, in one partition. --before
keeps everything from the first record whose timestamp is at or after TIME. TIME is one of
  2026-01-31T08:00:00+01:00   a time as in RFC 3339
  2026-01-31                  the start of a day in UTC
  7d, 36h, 1d12h, PT1H        an age
  1769842800000               milliseconds since 1970`,
		Example: `  korvet topics trim orders --keep 1000000
  korvet topics trim orders --before 7d --partition 0,1 --dry-run
  korvet topics trim orders --before-offset 5000 --partition 2`,
		Args: usage.OneTopic,
		RunE: func(cmd *cobra.Command, args []string) error {
			job, err := f.job(args[0], cmd.Flags().Changed, time.Now())
			if err != nil {
				return usage.Error(err)
			}
			if !f.dryRun {
				f.broker.Announce(e)
			}
			defer progress.Start(e, "trimming "+args[0]).Stop()
			return f.broker.WithClient(cmd.Context(), "korvet-topics", f.timeout,
				func(ctx context.Context, client *kgo.Client) error {
					return f.run(ctx, client, job, e)
				})
		},
	}
	flags := cmd.Flags()
	f.broker.Define(flags)
	flags.Int64Var(&f.keep, "keep", 0, "number of `records` to keep in each partition")
	flags.StringVar(&f.before, "before", "", "remove records older than this `time`")
	flags.Int64Var(&f.beforeOffset, "before-offset", 0, "remove records below this `offset`; needs one --partition")
	flags.Int32SliceVar(&f.partitions, "partition", nil, "comma-separated partition `numbers` (default all)")
	flags.BoolVar(&f.dryRun, "dry-run", false, "only show what would be removed")
	flags.BoolVar(&f.json, "json", false, "print JSON")
	flags.DurationVar(&f.timeout, "timeout", time.Minute, "time limit of the command")
	return cmd
}

// job validates the flags. changed reports whether a flag was given.
func (f *trimFlags) job(topic string, changed func(string) bool, now time.Time) (topics.TrimOptions, error) {
	job := topics.TrimOptions{Selection: kafkaadmin.Selection{Topic: topic, Partitions: f.partitions},
		Keep: f.keep, DryRun: f.dryRun}
	rules := slices.DeleteFunc([]string{"keep", "before", "before-offset"}, func(name string) bool { return !changed(name) })
	switch {
	case len(rules) != 1:
		return job, errors.New("trim needs one of --keep, --before and --before-offset")
	case f.keep < 0:
		return job, fmt.Errorf("--keep must not be negative: %d", f.keep)
	case f.beforeOffset < 0:
		return job, fmt.Errorf("--before-offset must not be negative: %d", f.beforeOffset)
	case changed("before-offset") && len(f.partitions) != 1:
		return job, errors.New("--before-offset needs one --partition, because each partition has its own offsets")
	}
	for _, p := range f.partitions {
		if p < 0 {
			return job, fmt.Errorf("--partition must not be negative: %d", p)
		}
	}

	switch {
	case changed("before"):
		before, err := units.ParseTime(f.before, now)
		if err != nil {
			return job, fmt.Errorf("--before: %q %w", f.before, err)
		}
		job.Rule = topics.ByTime
		job.Before = before
	case changed("before-offset"):
		job.Rule = topics.ByOffset
		job.Before = f.beforeOffset
	}
	return job, nil
}

func (f *trimFlags) run(ctx context.Context, client *kgo.Client, job topics.TrimOptions, e *process.Env) error {
	result, err := topics.Trim(ctx, client, job)
	if result == nil {
		return err
	}
	if job.Rule == topics.ByTime && job.DryRun && !f.json {
		fmt.Fprintln(e.Err, "--before means", units.FormatTime(job.Before))
	}
	if result.Warning != "" {
		e.Warn(result.Warning)
	}
	if result.TableHistory != nil {
		e.Warn(result.TableHistory.Warning(result.Topic))
	}
	return errors.Join(printTrim(e.Out, result, f.json), err)
}

func printTrim(out io.Writer, o *topics.TrimResult, asJSON bool) error {
	if asJSON {
		return output.JSON(out, o)
	}
	head := "removed"
	if o.DryRun {
		head = "would remove"
	}
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintf(w, "partition\tfrom\tto\tlog end\t%s\t\n", head)
	for _, p := range o.Partitions {
		fmt.Fprintf(w, "%d\t%d\t%d\t%d\t%d\t%s\n", p.Partition, p.From, p.To, p.LogEnd, p.Removed, p.Error)
	}
	return w.Flush()
}
