package tablescmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/korvet-io/korvet/internal/admin/direct"
	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/progress"
	"github.com/korvet-io/korvet/internal/cli/settings"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/operations/tiermove"
)

type moveFlags struct {
	settings                            settings.Flags
	to                                  settings.OtherStore
	finish, cancel, assumeStopped, json bool
}

func newMove(e *process.Env) *cobra.Command {
	var f moveFlags
	cmd := &cobra.Command{
		Use:   "move --to LOCATION | --to-config FILE",
		Short: "Move the whole remote tier to another directory or bucket",
		Long: `Copy all tables with their snapshots and tags, the recovery files, the schemas and the L0 objects to an empty
target, while the cluster runs. Every file is read back. The command can be interrupted, and a later run copies what has
changed.

With --finish it then waits until you have stopped all brokers and workers, copies the last changes, and makes the target
the cluster's store. Start them with the new korvet.storage.remote.path. The old store is never deleted.

Run it as the brokers' user, with their present settings. See 'korvet docs guides/moving-tables'.` + settings.Help,
		Example: `  korvet tables move --to file:///mnt/tier
  korvet tables move --config korvet.yml --to-config bucket.yml --finish`,
		Args:        usage.NoArgs,
		Annotations: settings.Annotation,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := f.validate(); err != nil {
				return usage.Error(err)
			}
			return f.run(cmd.Context(), e)
		},
	}

	flags := cmd.Flags()
	f.settings.Define(flags)
	flags.StringVar(&f.to.Location, "to", "",
		"the new korvet.storage.remote.path, a `location` that the present S3 settings reach")
	flags.StringVar(&f.to.File, "to-config", "",
		"YAML `file` with the target's korvet.storage.remote.path and S3 settings; variables and flags do not override it")
	flags.BoolVar(&f.finish, "finish", false, "wait until the cluster has stopped, and switch to the target")
	flags.BoolVar(&f.assumeStopped, "assume-stopped", false,
		"let --finish go on if it cannot reach Redis or the members; a broker that still runs would lose records")
	flags.BoolVar(&f.cancel, "cancel", false, "give an unfinished move up, and delete its copy")
	flags.BoolVar(&f.json, "json", false, "print JSON")
	return cmd
}

func (f *moveFlags) validate() error {
	switch {
	case !f.to.IsNamedOnce():
		return errors.New("give the target with either --to or --to-config")
	case f.cancel && (f.finish || f.json):
		return errors.New("--cancel cannot be combined with --finish or --json")
	case f.assumeStopped && !f.finish:
		return errors.New("--assume-stopped needs --finish")
	}
	return nil
}

// target returns the settings of the store to move to.
func (f *moveFlags) target(e *process.Env, present *config.Config) (*config.Remote, error) {
	c, err := f.to.Load(e, present)
	if err != nil {
		return nil, err
	}

	if c.Namespace != present.Namespace && c.Namespace != config.Defaults().Namespace {
		return nil, fmt.Errorf("a move cannot change korvet.namespace from %s to %s", present.Namespace, c.Namespace)
	}
	return &c.Storage.Remote, nil
}

func (f *moveFlags) run(ctx context.Context, e *process.Env) error {
	c, err := f.settings.Load(e)
	if err != nil {
		return err
	}
	target, err := f.target(e, c)
	if err != nil {
		return err
	}
	mover, err := direct.NewMover(ctx, c, target, direct.MoveOptions{Cancel: f.cancel, AssumeStopped: f.assumeStopped})
	if err != nil {
		return err
	}

	if f.cancel {
		err := mover.Cancel(ctx)
		direct.Audit(ctx, c, direct.Change("cancel-move", "tier", c.Storage.Remote.Path).With("to", target.Path), err)
		if err != nil {
			return err
		}
		fmt.Fprintf(e.Out, "No move is under way. The tier stays in %s.\n", c.Storage.Remote.Path)
		return nil
	}

	change := direct.Change("move", "tier", c.Storage.Remote.Path).With("to", target.Path).
		With("finish", strconv.FormatBool(f.finish))
	direct.AuditStart(ctx, c, change)
	result, err := f.move(ctx, e, mover)
	direct.Audit(ctx, c, change, err)
	if err != nil {
		return err
	}
	return printMove(e.Out, result, f.json)
}

func (f *moveFlags) move(ctx context.Context, e *process.Env, mover *tiermove.Mover) (tiermove.Result, error) {
	defer progress.ShowCopy(ctx, e, &mover.Progress)()
	if !f.finish {
		return mover.Copy(ctx)
	}

	mover.AskToStop = func(running string) {
		fmt.Fprintf(e.Err, "The copy is up to date. Now stop %s.\n", running)
	}
	return mover.Finish(ctx)
}

func printMove(out io.Writer, r tiermove.Result, asJSON bool) error {
	if asJSON {
		return output.JSON(out, r)
	}

	if r.Files > 0 {
		fmt.Fprintf(out, "%s has %s in %s, with %s. This run copied %s.\n", r.To, output.Count(r.Tables, "table"),
			output.Count(int(r.Files), "file"), output.Size(r.Bytes), output.Size(r.CopiedBytes))
	}
	if !r.Finished {
		fmt.Fprintf(out, "The cluster still uses %s. To switch, repeat the command with --finish.\n", r.From)
		return nil
	}

	fmt.Fprintf(out, "The tier has moved. Start all brokers and workers with %s=%s.\n", backend.RemotePathSetting, r.To)
	fmt.Fprintf(out, "Then delete %s, which retention and erasures no longer reach.\n", r.FormerFolder)
	return nil
}
