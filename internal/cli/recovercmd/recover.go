// Package recovercmd implements korvet recover, which rebuilds a cluster after its Redis was lost.
package recovercmd

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"github.com/korvet-io/korvet/internal/admin/direct"
	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/progress"
	"github.com/korvet-io/korvet/internal/cli/repairreport"
	"github.com/korvet-io/korvet/internal/cli/settings"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/cli/version"
	"github.com/korvet-io/korvet/internal/operations/recovery"
)

type recoverFlags struct {
	settings     settings.Flags
	dryRun, json bool
	backup       string
	timeout      time.Duration
}

// New returns korvet recover.
func New(e *process.Env) *cobra.Command {
	var f recoverFlags
	cmd := &cobra.Command{
		Use:   "recover",
		Short: "Rebuild the cluster from its tables and recovery file after Redis was lost",
		Long: `Restore topics, offset ranges, consumer groups, dynamic settings, ACLs, quotas and views from the Iceberg tables and the
recovery file into an empty Redis. The records stay in the tables. Brokers and workers that noticed the loss may keep
running, and resume afterwards; stop all others first. The command can be interrupted and run again. If Redis has
conflicting data, it changes nothing and exits with 1.

Records that were not copied to a table cannot be restored. See 'korvet docs guides/recovering'.` + settings.Help,
		Example: `  korvet recover --config korvet.yml --dry-run
  korvet recover --config korvet.yml`,
		Args:        usage.NoArgs,
		Annotations: settings.Annotation,
		RunE:        func(cmd *cobra.Command, _ []string) error { return f.run(cmd.Context(), e) },
	}
	flags := cmd.Flags()
	f.settings.Define(flags)
	flags.BoolVar(&f.dryRun, "dry-run", false, "only show what would be done")
	flags.StringVar(&f.backup, "recovery-file", "",
		"`URL` of the recovery file to use, also if Redis is not empty (default: the newest)")
	flags.BoolVar(&f.json, "json", false, "print JSON")
	flags.DurationVar(&f.timeout, "timeout", 10*time.Minute, "time limit of the command")
	return cmd
}

func (f *recoverFlags) run(ctx context.Context, e *process.Env) error {
	c, err := f.settings.Load(e)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, f.timeout)
	defer cancel()

	advice := backend.SnapshotAdvice(ctx, c)
	if advice != "" {
		e.Warn(advice)
	}

	defer progress.Start(e, "recovering topics from their tables").Stop()
	options := direct.RecoverOptions{Version: version.String(), DryRun: f.dryRun, Backup: f.backup, Out: e.Err}
	plan, damaged, err := direct.Recover(ctx, c, options)
	failed := err != nil && !errors.Is(err, recovery.ErrRefused)
	if plan == nil || failed {
		return errors.Join(err, repairreport.Err(damaged))
	}
	out := recovered{Plan: plan, DryRun: f.dryRun, Done: err == nil && !f.dryRun, Damaged: damaged}
	err = errors.Join(err, repairreport.Err(damaged))
	if f.json {
		return errors.Join(err, output.JSON(e.Out, out))
	}
	return errors.Join(err, out.print(e.Out))
}
