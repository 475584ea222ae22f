// Package initcmd has the flags, the questions and the summary of korvet init. Package provision does the work.
package initcmd

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/prompt"
	"github.com/korvet-io/korvet/internal/cli/provision"
	"github.com/korvet-io/korvet/internal/cli/settings"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/setup"
)

const initHelp = `Write korvet.yml and the files that it names, and print the next command. No file is overwritten. In a terminal, the
command asks for what the flags leave open.

  laptop    Loopback only, with korvet's own Redis, the PostgreSQL port, and a table for each new topic.
  server    For other machines too: with TLS, logins, ACLs and the batch layout. It saves the administrator's login as a
            profile. Topics must be created before they are used.
  cluster   Three such servers that survive the loss of one. Each gets a folder: copy it there, and install it with --from.

Run by root where the package is installed, it sets up the service in /etc/korvet. A setting that is given as a flag,
such as --korvet.http.port=8081, goes into the file, and a secret into a file of its own.`

// New returns korvet init.
func New(e *process.Env) *cobra.Command {
	var f initFlags
	cmd := &cobra.Command{
		Use:   "init laptop|server|cluster",
		Short: "Set up a fast and safe installation",
		Long:  initHelp,
		Example: `  korvet init laptop
  sudo korvet init server --host kafka.example.com --keep-rows forever
  korvet init cluster --machines a,b,c --store s3://bucket/korvet
  sudo korvet init --from b`,
		ValidArgs:   []string{string(setup.Laptop), string(setup.Server), string(setup.Cluster)},
		Annotations: settings.Annotation,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := f.checkUsage(e, cmd.Flags(), args); err != nil {
				return usage.Error(err)
			}
			if f.from != "" {
				return f.installMachine(cmd.Context(), e)
			}
			return f.create(cmd.Context(), e)
		},
	}
	f.define(cmd.Flags())
	return cmd
}

func (f *initFlags) newInstallation(e *process.Env, target setup.Target) *provision.Installation {
	return &provision.Installation{
		Env: e, Target: target, Kind: f.kind, From: f.from, ProfileName: f.profile,
		SkipStoreCheck: f.skipStoreCheck, NoDownload: f.noDownload,
	}
}

// create sets up a new installation.
func (f *initFlags) create(ctx context.Context, e *process.Env) error {
	questions := prompt.New(ctx, e, !f.yes)
	if err := f.askKind(questions); err != nil {
		return err
	}

	// The user should learn of a taken folder before the other questions.
	i := f.newInstallation(e, f.chooseTarget(e, f.kind != setup.Cluster))
	if f.kind != setup.Cluster {
		if err := i.Target.CheckFree(setup.SettingsFile); err != nil {
			return err
		}
	}
	options, err := f.options(e, questions)
	if err != nil {
		return err
	}

	if err := i.Create(ctx, options); err != nil {
		return err
	}
	printer{i}.printSummary(options)
	return nil
}

func (f *initFlags) installMachine(ctx context.Context, e *process.Env) error {
	i := f.newInstallation(e, f.chooseTarget(e, true))
	if err := i.InstallMachine(ctx); err != nil {
		return err
	}
	printer{i}.printMachine()
	return nil
}

// chooseTarget prefers the package's service, if this machine is to run the broker and the user may set it up.
func (f *initFlags) chooseTarget(e *process.Env, runsHere bool) setup.Target {
	service := e.Service()
	switch {
	case service == nil || !runsHere:
	case filepath.Clean(f.dir) == service.Dir, f.dir == "" && os.Geteuid() == 0:
		return setup.Target{Dir: service.Dir, Service: service}
	case f.dir == "":
		fmt.Fprintln(e.Err, "korvet: setting up a broker in this folder; for the package's service, run the command with sudo")
	}
	return setup.Target{Dir: filepath.Clean(f.dir)}
}
