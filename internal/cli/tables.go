package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/korvet-io/korvet/internal/admin/direct"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/health/inspect"
	"github.com/korvet-io/korvet/internal/kafka/reportwire"
)

// tablesFlags are the flags that the subcommands of korvet tables share.
type tablesFlags struct {
	redisFlags
	broker        connectionFlags // of list, describe and misfits
	noRedis, json bool
	timeout       time.Duration
	status        *progress
}

func newTables(e *env) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "tables list|describe|misfits|convert|verify|repair|erase|move",
		Aliases: []string{"table"},
		Short:   "List, describe, convert, verify, repair, rewrite and move Iceberg tables, and erase deleted rows",
		Args:    noArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(newTablesList(e), newTablesDescribe(e), newTablesMisfits(e), newTablesConvert(e),
		newTablesVerify(e), newTablesRepair(e), newTablesRewrite(e), newTablesErase(e), newTablesMove(e))
	return cmd
}

const tablesHelp = `

The command reads the object store and Redis directly, with a broker's settings. No broker has to be running.`

// subcommand adds the common flags.
func (f *tablesFlags) subcommand(cmd *cobra.Command, timeout time.Duration) *cobra.Command {
	cmd.Annotations = settingsAnnotation
	flags := cmd.Flags()
	f.define(flags)
	flags.BoolVar(&f.noRedis, "no-redis", false, "read only the object store")
	flags.BoolVar(&f.json, "json", false, "print JSON")
	flags.DurationVar(&f.timeout, "timeout", timeout, "time limit of the command; 0 means none")
	return cmd
}

// reportCommand completes a subcommand that can also ask a broker.
func (f *tablesFlags) reportCommand(cmd *cobra.Command) *cobra.Command {
	cmd.Long += tablesHelp + reportHelp + settingsHelp
	f.broker.define(cmd.Flags())
	return f.subcommand(cmd, reportwire.Timeout)
}

func newTablesList(e *env) *cobra.Command {
	var f tablesFlags
	return f.reportCommand(&cobra.Command{
		Use:   "list",
		Short: "List tables with their location, size and backlog",
		Long:  "List tables with their location, their size and the records that are not yet copied.",
		Example: `  korvet tables list -b broker:9092
  korvet tables list --config korvet.yml
  korvet tables list --korvet.storage.remote.path=s3://bucket/prefix --no-redis --json`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			list, err := readTables(cmd.Context(), e, &f, reportwire.Tables,
				func(ctx context.Context, s *inspect.Source) ([]*inspect.Table, error) { return s.All(ctx) })
			if err != nil {
				return err
			}
			return tablesPrinter{out: e.out, json: f.json}.list(list)
		},
	})
}

func newTablesDescribe(e *env) *cobra.Command {
	var f tablesFlags
	return f.reportCommand(&cobra.Command{
		Use:   "describe TOPIC",
		Short: "Describe a topic's table: partitions, snapshots and files",
		Long: "Show a table's columns, offsets, snapshots and files, and why it is stale if it is.\n" +
			"Give the name of the topic or of the table.",
		Example: `  korvet tables describe orders --config korvet.yml`,
		Args:    oneTopic,
		RunE: func(cmd *cobra.Command, args []string) error {
			list, err := readTables(cmd.Context(), e, &f, reportwire.TablePrefix+args[0],
				func(ctx context.Context, s *inspect.Source) ([]inspect.Description, error) {
					return s.Describe(ctx, args[0])
				})
			if err != nil {
				return err
			}
			return tablesPrinter{out: e.out, json: f.json}.describe(list)
		},
	})
}

func newTablesVerify(e *env) *cobra.Command {
	var f tablesFlags
	return f.subcommand(&cobra.Command{
		Use:   "verify TOPIC",
		Short: "Check a topic's table for damaged or missing records",
		Long: `Read every data file of a topic's table. Check it against the table's metadata, look for missing offsets, and compare
the records that are still in Redis byte for byte. The exit code is 1 if it finds a problem.
In a table of latest rows, it also warns of keys that have rows in several partitions.` + tablesHelp + settingsHelp,
		Example: `  korvet tables verify orders --config korvet.yml --json`,
		Args:    oneTopic,
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := f.loadToInspect(e)
			if err != nil {
				return err
			}
			return f.with(cmd.Context(), e, c, func(ctx context.Context, s *inspect.Source) error {
				return f.verify(ctx, e, s, args[0])
			})
		},
	}, 0)
}

// readTables gets the report of this name from a broker, or makes it with read.
func readTables[T any](
	ctx context.Context, e *env, f *tablesFlags, name string, read func(context.Context, *inspect.Source) (T, error),
) (result T, _ error) {
	r := report[T]{name: name, needsTier: true, timeout: f.timeout, settings: &f.redisFlags, broker: &f.broker}
	r.direct = func(c *config.Config) (T, error) {
		err := f.with(ctx, e, c, func(ctx context.Context, s *inspect.Source) (err error) {
			result, err = read(ctx, s)
			return err
		})
		return result, err
	}
	if !f.noRedis {
		return r.read(ctx, e)
	}

	if r.namesBroker() {
		return result, usageError{errors.New("--no-redis reads the store itself, so give its settings instead of a broker")}
	}
	c, err := f.loadToInspect(e)
	if err != nil {
		return result, err
	}
	return r.direct(c)
}

// with opens Redis and the store for the duration of do.
func (f *tablesFlags) with(
	ctx context.Context, e *env, c *config.Config, do func(context.Context, *inspect.Source) error,
) error {
	ctx, cancel := withOptionalTimeout(ctx, f.timeout)
	defer cancel()
	if err := direct.CheckDirectory(ctx, c); err != nil {
		e.warn(err.Error())
	}

	f.status = e.startProgress("reading tables")
	defer f.status.stop()
	source, closeAll, err := direct.Inspector(ctx, c, version(), !f.noRedis)
	if err != nil {
		return err
	}
	defer closeAll()
	return do(ctx, source)
}

func (f *tablesFlags) verify(ctx context.Context, e *env, s *inspect.Source, name string) error {
	list, err := s.Find(ctx, name)
	if err != nil {
		return err
	}
	reports := []*inspect.Report{}
	problems := 0
	for _, t := range list {
		if t.State == inspect.StateNone {
			return fmt.Errorf("topic %s has no table yet: check that a storage worker is running, and try again later",
				t.Topic)
		}
		report, err := s.Verify(ctx, t, func(files, of int, bytes int64) {
			f.status.set(fmt.Sprintf("%s: %d of %s, %s", t.Name, files, count(of, "file"), sizeText(bytes)))
		})
		if err != nil {
			return fmt.Errorf("verify table %s: %w", t.Name, err)
		}
		reports = append(reports, report)
		problems += len(report.Problems)
	}
	if err := (tablesPrinter{out: e.out, json: f.json}).verified(reports); err != nil {
		return err
	}
	if problems > 0 {
		return fmt.Errorf("found %s: see the report, and restore damaged or missing files from a backup, "+
			"or run 'korvet tables repair'",
			count(problems, "problem"))
	}
	return nil
}
