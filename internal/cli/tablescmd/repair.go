package tablescmd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/korvet-io/korvet/internal/admin/direct"
	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/progress"
	"github.com/korvet-io/korvet/internal/cli/repairreport"
	"github.com/korvet-io/korvet/internal/cli/settings"
	"github.com/korvet-io/korvet/internal/cli/version"
	"github.com/korvet-io/korvet/internal/util/wait"
)

type repairFlags struct {
	settings settings.Flags
	options  direct.RepairOptions
	json     bool
	timeout  time.Duration
}

func newRepair(e *process.Env) *cobra.Command {
	var f repairFlags
	cmd := &cobra.Command{
		Use:   "repair [TOPIC...]",
		Short: "Repair tables that lack records, as after a file copy was restored",
		Long: `Find the records that the store should have and lacks, in all tables or those of some topics. Recover them from other
files in the store, have them copied from Redis again, and list those that are lost. A table with lost records is
changed only with --accept-data-loss. Consumers then skip the lost offsets.

Brokers may keep running, and the command can be interrupted and run again. The exit code is 1 if a table still needs
a repair. See 'korvet docs runbooks/incomplete-store'.` + settings.Help,
		Example: `  korvet tables repair --config korvet.yml --dry-run
  korvet tables repair orders --config korvet.yml --accept-data-loss`,
		Args:        cobra.ArbitraryArgs,
		Annotations: settings.Annotation,
		RunE:        func(cmd *cobra.Command, args []string) error { return f.run(cmd.Context(), e, args) },
	}

	flags := cmd.Flags()
	f.settings.Define(flags)
	flags.BoolVar(&f.options.DryRun, "dry-run", false, "only show what would be done")
	flags.BoolVar(&f.options.AcceptLoss, "accept-data-loss", false, "give up the records and deletions that are lost")
	flags.BoolVar(&f.json, "json", false, "print JSON")
	flags.DurationVar(&f.timeout, "timeout", 0, "time limit of the command; 0 means none")
	return cmd
}

func (f *repairFlags) run(ctx context.Context, e *process.Env, names []string) error {
	c, err := f.settings.Load(e)
	if err != nil {
		return err
	}
	ctx, cancel := wait.WithOptionalTimeout(ctx, f.timeout)
	defer cancel()

	f.options.Version = version.String()
	f.options.Names = names
	f.options.Out = e.Err
	defer progress.Start(e, "comparing the tables with the store and Redis").Stop()
	reports, err := direct.RepairTables(ctx, c, f.options)
	if err != nil {
		return err
	}

	if f.json {
		return errors.Join(output.JSON(e.Out, reports), repairreport.Err(reports))
	}
	if len(reports) == 0 {
		fmt.Fprintln(e.Out, "no table needs a repair")
	}
	repairreport.Print(e.Out, reports)
	return repairreport.Err(reports)
}
