package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/korvet-io/korvet/internal/admin/direct"
	"github.com/korvet-io/korvet/internal/cli/escape"
	"github.com/korvet-io/korvet/internal/operations/tablerepair"
)

type repairFlags struct {
	redisFlags
	options direct.RepairOptions
	json    bool
	timeout time.Duration
}

func newTablesRepair(e *env) *cobra.Command {
	var f repairFlags
	cmd := &cobra.Command{
		Use:   "repair [TOPIC...]",
		Short: "Repair tables that lack records, as after a file copy was restored",
		Long: `Find the records that the store should have and lacks, in all tables or those of some topics. Recover them from other
files in the store, have them copied from Redis again, and list those that are lost. A table with lost records is
changed only with --accept-data-loss. Consumers then skip the lost offsets.

Brokers may keep running, and the command can be interrupted and run again. The exit code is 1 if a table still needs
a repair. See docs/guides/recovering.md.` + settingsHelp,
		Example: `  korvet tables repair --config korvet.yml --dry-run
  korvet tables repair orders --config korvet.yml --accept-data-loss`,
		Args:        cobra.ArbitraryArgs,
		Annotations: settingsAnnotation,
		RunE:        func(cmd *cobra.Command, args []string) error { return f.run(cmd.Context(), e, args) },
	}

	flags := cmd.Flags()
	f.define(flags)
	flags.BoolVar(&f.options.DryRun, "dry-run", false, "only show what would be done")
	flags.BoolVar(&f.options.AcceptLoss, "accept-data-loss", false, "give up the records and deletions that are lost")
	flags.BoolVar(&f.json, "json", false, "print JSON")
	flags.DurationVar(&f.timeout, "timeout", 0, "time limit of the command; 0 means none")
	return cmd
}

func (f *repairFlags) run(ctx context.Context, e *env, names []string) error {
	c, err := f.load(e)
	if err != nil {
		return err
	}
	ctx, cancel := withOptionalTimeout(ctx, f.timeout)
	defer cancel()

	f.options.Version = version()
	f.options.Names = names
	f.options.Out = e.err
	defer e.startProgress("comparing the tables with the store and Redis").stop()
	reports, err := direct.RepairTables(ctx, c, f.options)
	if err != nil {
		return err
	}

	if f.json {
		return errors.Join(printJSON(e.out, reports), unrepaired(reports))
	}
	if len(reports) == 0 {
		fmt.Fprintln(e.out, "no table needs a repair")
	}
	printRepairs(e.out, reports)
	return unrepaired(reports)
}

// maxPrintedFaults bounds the files that are named for one table. The JSON output has all.
const maxPrintedFaults = 10

func printRepairs(out io.Writer, reports []*tablerepair.Report) {
	for _, r := range reports {
		for _, fault := range r.Faults[:min(len(r.Faults), maxPrintedFaults)] {
			fmt.Fprintf(out, "%s: %s\n", r.Topic, escape.Line(fault.String()))
		}
		if hidden := len(r.Faults) - maxPrintedFaults; hidden > 0 {
			fmt.Fprintf(out, "%s: and %s\n", r.Topic, count(hidden, "more file"))
		}
		for _, p := range r.Partitions {
			fmt.Fprintf(out, "%s, partition %d: %s\n", r.Topic, p.Partition, tablerepair.Describe(p))
		}

		switch {
		case r.Error != "":
			fmt.Fprintf(out, "%s: failed: %s\n", r.Topic, escape.Line(r.Error))
		case r.Repaired:
			fmt.Fprintf(out, "%s: repaired; a storage worker continues to copy at its next tick\n", r.Topic)
		default:
			fmt.Fprintf(out, "%s: not repaired\n", r.Topic)
		}
	}
}

// unrepaired returns an error with the next step, unless all tables are whole now.
func unrepaired(reports []*tablerepair.Report) error {
	var failed, lossy, others int
	for _, r := range reports {
		switch {
		case r.Error != "":
			failed++
		case r.Repaired:
		case r.NeedsConsent():
			lossy++
		default:
			others++
		}
	}

	switch {
	case failed > 0:
		return fmt.Errorf("could not check or repair %s: remove the cause, and run 'korvet tables repair'", count(failed, "table"))
	case lossy > 0:
		return fmt.Errorf("the store has lost data of %s: restore a later copy of the store, "+
			"or give the data up with 'korvet tables repair --accept-data-loss'", count(lossy, "table"))
	case others > 0:
		return fmt.Errorf("%s can be repaired without a loss: run 'korvet tables repair'", count(others, "table"))
	}
	return nil
}
