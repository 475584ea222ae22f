// Package tablescmd implements korvet tables, which inspects and changes the Iceberg tables of topics.
package tablescmd

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/direct"
	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/cli/connection"
	"github.com/korvet-io/korvet/internal/cli/eitherway"
	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/progress"
	"github.com/korvet-io/korvet/internal/cli/settings"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/cli/version"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/health/inspect"
	"github.com/korvet-io/korvet/internal/kafka/reportwire"
	"github.com/korvet-io/korvet/internal/util/wait"
)

// tablesFlags are the flags that the subcommands of korvet tables share.
type tablesFlags struct {
	settings      settings.Flags
	broker        connection.Flags
	noRedis, json bool
	timeout       time.Duration
	status        *progress.Line
}

// New returns korvet tables.
func New(e *process.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "tables list|describe|misfits|convert|verify|repair|erase|move",
		Aliases: []string{"table"},
		Short:   "List, describe, convert, verify, repair, rewrite and move Iceberg tables, and erase deleted rows",
		Args:    usage.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(newList(e), newDescribe(e), newMisfits(e), newConvert(e),
		newVerify(e), newRepair(e), newRewrite(e), newErase(e), newMove(e))
	return cmd
}

// subcommand adds the common flags and help.
func (f *tablesFlags) subcommand(cmd *cobra.Command, timeout time.Duration) *cobra.Command {
	cmd.Annotations = settings.Annotation
	cmd.Long += eitherway.Help + settings.Help

	flags := cmd.Flags()
	f.settings.Define(flags)
	f.broker.Define(flags)
	flags.BoolVar(&f.noRedis, "no-redis", false, "read only the object store")
	flags.BoolVar(&f.json, "json", false, "print JSON")
	flags.DurationVar(&f.timeout, "timeout", timeout, "time limit of the command; 0 means none")
	return cmd
}

// reportCommand is subcommand with the time limit of a broker's report.
func (f *tablesFlags) reportCommand(cmd *cobra.Command) *cobra.Command {
	return f.subcommand(cmd, reportwire.Timeout)
}

func newList(e *process.Env) *cobra.Command {
	var f tablesFlags
	return f.reportCommand(&cobra.Command{
		Use:   "list",
		Short: "List tables with their rows, size, backlog and location",
		Long: `List tables with their rows, their size, the records that are not yet copied and their location.

LIVE ROWS is what a query counts, with the records that are not yet copied. It begins with <= if a query may count
fewer, as in a compacted topic. SIZE is that of all the table's files, including those of older snapshots.`,
		Example: `  korvet tables list -b broker:9092
  korvet tables list --config korvet.yml
  korvet tables list --korvet.storage.remote.path=s3://bucket/prefix --no-redis --json`,
		Args: usage.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			list, err := readTables(cmd.Context(), e, &f, reportwire.Tables,
				func(ctx context.Context, s *inspect.Source) ([]*inspect.Table, error) { return s.All(ctx) })
			if err != nil {
				return err
			}
			return printer{out: e.Out, json: f.json}.list(list)
		},
	})
}

func newDescribe(e *process.Env) *cobra.Command {
	var f tablesFlags
	return f.reportCommand(&cobra.Command{
		Use:   "describe TOPIC",
		Short: "Describe a topic's table: partitions, snapshots and files",
		Long: "Show a table's columns, offsets, snapshots and files, and why it is stale if it is.\n" +
			"Give the name of the topic or of the table.",
		Example: `  korvet tables describe orders --config korvet.yml`,
		Args:    usage.OneTopic,
		RunE: func(cmd *cobra.Command, args []string) error {
			list, err := readTables(cmd.Context(), e, &f, reportwire.TablePrefix+args[0],
				func(ctx context.Context, s *inspect.Source) ([]inspect.Description, error) {
					return s.Describe(ctx, args[0])
				})
			if err != nil {
				return err
			}
			return printer{out: e.Out, json: f.json}.describe(list)
		},
	})
}

func newVerify(e *process.Env) *cobra.Command {
	var f tablesFlags
	cmd := &cobra.Command{
		Use:   "verify TOPIC",
		Short: "Check a topic's table for damaged or missing records",
		Long: `Read every data file of a topic's table. Check it against the table's metadata, look for missing offsets, and compare
the records that are still in Redis byte for byte. The exit code is 1 if it finds a problem.
In a table of latest rows, it also counts the keys that have copied rows in several partitions.`,
		Example: `  korvet tables verify orders
  korvet tables verify orders --config korvet.yml --json`,
		Args: usage.OneTopic,
		RunE: func(cmd *cobra.Command, args []string) error { return f.verify(cmd.Context(), e, args[0]) },
	}
	return f.subcommand(cmd, 0)
}

// readTables gets the report of this name from a broker, or makes it with read.
func readTables[T any](
	ctx context.Context, e *process.Env, f *tablesFlags, name string, read func(context.Context, *inspect.Source) (T, error),
) (T, error) {
	return inspectTables(ctx, e, f, eitherway.AskFor[T](name), read)
}

// inspectTables calls either ask or read.
func inspectTables[T any](
	ctx context.Context, e *process.Env, f *tablesFlags,
	ask func(context.Context, *kgo.Client) (T, error), read func(context.Context, *inspect.Source) (T, error),
) (result T, _ error) {
	f.status = progress.Start(e, "reading tables")
	defer f.status.Stop()

	r := eitherway.Work[T]{Ask: ask, NeedsTier: true, Timeout: f.timeout, Settings: &f.settings, Broker: &f.broker}
	r.Direct = func(c *config.Config) (T, error) {
		err := f.with(ctx, e, c, func(ctx context.Context, s *inspect.Source) (err error) {
			result, err = read(ctx, s)
			return err
		})
		return result, err
	}
	if !f.noRedis {
		return r.Run(ctx, e)
	}

	if f.broker.InFlags() {
		return result, usage.Errorf("--no-redis reads the store itself, so give its settings instead of a broker")
	}
	c, err := f.settings.LoadToInspect(e)
	if err != nil {
		return result, err
	}
	return r.Direct(c)
}

// with opens Redis and the store for the duration of do.
func (f *tablesFlags) with(
	ctx context.Context, e *process.Env, c *config.Config, do func(context.Context, *inspect.Source) error,
) error {
	ctx, cancel := wait.WithOptionalTimeout(ctx, f.timeout)
	defer cancel()
	if err := direct.CheckDirectory(ctx, c); err != nil {
		e.Warn(err.Error())
	}

	source, closeAll, err := direct.Inspector(ctx, c, version.String(), !f.noRedis)
	if err != nil {
		return err
	}
	defer closeAll()
	return do(ctx, source)
}

func (f *tablesFlags) verify(ctx context.Context, e *process.Env, name string) error {
	reports, err := inspectTables(ctx, e, f,
		func(ctx context.Context, client *kgo.Client) (reports []*inspect.Report, _ error) {
			err := kafkaadmin.FollowJob(ctx, client, reportwire.VerifyPrefix+name, &reports, f.showProgress)
			return reports, err
		},
		func(ctx context.Context, s *inspect.Source) ([]*inspect.Report, error) {
			return s.VerifyNamed(ctx, name, f.showProgress)
		})
	if err != nil {
		return err
	}

	problems := 0
	for _, report := range reports {
		problems += len(report.Problems)
	}
	if err := (printer{out: e.Out, json: f.json}).verified(reports); err != nil {
		return err
	}
	if problems > 0 {
		return fmt.Errorf("found %s: see the report, and restore damaged or missing files from a backup, "+
			"or run 'korvet tables repair'",
			output.Count(problems, "problem"))
	}
	return nil
}

func (f *tablesFlags) showProgress(p inspect.Progress) {
	switch {
	case p.Queued:
		f.status.Set("waiting for the broker to finish another verification")
	case p.Files == 0:
		f.status.Set("reading tables")
	default:
		f.status.Set(fmt.Sprintf("%s: %d of %s, %s", p.Table, p.Files, output.Count(p.Total, "file"), output.Size(p.Bytes)))
	}
}
