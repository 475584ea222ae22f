// Package backupcmd implements korvet backup, which creates, lists, verifies and restores backups.
package backupcmd

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/korvet-io/korvet/internal/admin/direct"
	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/progress"
	"github.com/korvet-io/korvet/internal/cli/settings"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/cli/version"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/operations/backup"
	"github.com/korvet-io/korvet/internal/operations/backup/repository"
	"github.com/korvet-io/korvet/internal/operations/tablecopy"
)

var errInterrupted = errors.New("the command was interrupted: repeat it to continue")

// backupFlags are the flags that the subcommands of korvet backup share.
type backupFlags struct {
	settings    settings.Flags
	store       settings.OtherStore
	json, quiet bool
}

// New returns korvet backup.
func New(e *process.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "backup create|list|verify|restore",
		Aliases: []string{"backups"},
		Short:   "Back up a running installation with all its records, and restore it",
		Args:    usage.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(newCreate(e), newList(e), newVerify(e), newRestore(e))
	return cmd
}

// subcommand adds the common flags, and the argument that names the backups' location.
func (f *backupFlags) subcommand(cmd *cobra.Command) *cobra.Command {
	cmd.Long += "\n\nLOCATION is a directory, or a URL such as s3://bucket/prefix. See 'korvet docs guides/backup'." + settings.Help
	cmd.Annotations = settings.Annotation
	cmd.Args = func(_ *cobra.Command, args []string) error {
		f.store.Location = strings.Join(args, " ")
		if len(args) > 1 || !f.store.IsNamedOnce() {
			return usage.Errorf("give either one directory or bucket, or --location-config")
		}
		return nil
	}

	flags := cmd.Flags()
	f.settings.Define(flags)
	flags.StringVar(&f.store.File, "location-config", "",
		"YAML `file` whose korvet.storage.remote.path and S3 settings take the place of LOCATION")
	flags.BoolVar(&f.json, "json", false, "print JSON")
	return cmd
}

// location returns the settings of the store that holds the backups. A directory may have any name.
func (f *backupFlags) location(e *process.Env, present *config.Config) (*config.Remote, error) {
	first, _, _ := strings.Cut(f.store.Location, "/")
	if f.store.File == "" && !strings.HasSuffix(first, ":") {
		dir, err := filepath.Abs(f.store.Location)
		return &config.Remote{Path: objstore.FileLocation(dir)}, err
	}

	c, err := f.store.Load(e, present)
	if err != nil {
		return nil, err
	}
	return &c.Storage.Remote, nil
}

// open reads the settings, and opens the backups without needing a cluster.
func (f *backupFlags) open(ctx context.Context, e *process.Env) (*config.Config, *repository.Repository, error) {
	c, err := f.settings.LoadUnchecked(e)
	if err != nil {
		return nil, nil, err
	}
	store, err := f.location(e, c)
	if err != nil {
		return nil, nil, err
	}

	repo, err := repository.Open(ctx, store.Path, backend.StoreOptions(store))
	return c, repo, err
}

func (f *backupFlags) showProgress(ctx context.Context, e *process.Env) (p *tablecopy.Progress, stop func()) {
	p = new(tablecopy.Progress)
	if f.quiet {
		return p, func() {}
	}
	return p, progress.ShowCopy(ctx, e, p)
}

const quietHelp = "print only warnings and errors, as for cron"

func newCreate(e *process.Env) *cobra.Command {
	var f backupFlags
	var o backup.CreateOptions
	cmd := f.subcommand(&cobra.Command{
		Use:   "create LOCATION",
		Short: "Copy the running installation to a directory or bucket",
		Long: `Copy all records, tables, offsets, transactions, schemas, users and dynamic settings, as of one moment.
A repeated backup copies Redis's data and the new table files. Earlier backups are deleted only once it is whole.

Run it as the broker's user, with its settings. In a replicated cluster, run it on any one member.`,
		Example: `  korvet backup create /mnt/backups
  korvet backup create s3://backups/korvet --keep 7 --quiet`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if cmd.Flags().Changed("keep") && o.Keep < 1 {
				return usage.Errorf("--keep must be at least 1")
			}
			return f.create(cmd.Context(), e, o)
		},
	})

	flags := cmd.Flags()
	flags.IntVar(&o.Keep, "keep", 0,
		"the `number` of backups that the location keeps from now on; at first it is 2, and 1 applies only to this run")
	flags.BoolVar(&o.TakeOver, "take-over", false,
		"use a location whose backups are of another cluster, or from before a restore or recovery")
	flags.BoolVarP(&f.quiet, "quiet", "q", false, quietHelp)
	return cmd
}

func (f *backupFlags) create(ctx context.Context, e *process.Env, o backup.CreateOptions) error {
	c, err := f.settings.Load(e)
	if err != nil {
		return err
	}
	target, err := f.location(e, c)
	if err != nil {
		return err
	}

	copying, stop := f.showProgress(ctx, e)
	defer stop()
	o.Progress = copying
	o.Warn = e.Warn
	o.CreatedBy = "korvet " + version.String()
	created, err := direct.CreateBackup(ctx, c, f.settings.Values.All(), target, o)
	switch {
	case err != nil && ctx.Err() != nil:
		return errInterrupted
	case err != nil:
		return err
	case f.json:
		return output.JSON(e.Out, created)
	case f.quiet:
		return nil
	}

	fmt.Fprintf(e.Out, "Backup %s is in %s: %s. This run copied %s.\n", created.ID, created.Location,
		backupContent(created.Summary), output.Size(created.CopiedBytes))
	if len(created.Removed) > 0 {
		fmt.Fprintf(e.Out, "It replaces %s. To keep more backups, give --keep.\n", strings.Join(created.Removed, ", "))
	}
	return nil
}

func backupContent(s repository.Summary) string {
	return fmt.Sprintf("Redis and %s, %s in %s", output.Count(s.Tables, "table"), output.Size(s.Bytes),
		output.Count(s.Files, "file"))
}
