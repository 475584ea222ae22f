// Package provision writes the installation that package setup has planned, checks it, saves the administrator's
// profile and prepares the machine. See docs/adr/init.md.
package provision

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/setup"
)

// Installation is one run of korvet init.
type Installation struct {
	Env                        *process.Env
	Target                     setup.Target
	Kind                       setup.Kind // empty for InstallMachine
	From                       string     // the folder for InstallMachine
	ProfileName                string     // of the administrator's profile: empty for the default, or profiles.None
	SkipStoreCheck, NoDownload bool

	// The rest is the result.
	Plan     *setup.Plan
	Written  *setup.Written
	Settings *config.Config // of the first machine, as it will read them
	Profile  *AdminProfile  // nil after InstallMachine
}

// Create writes a new installation with its administrator's profile, and prepares this machine for it.
func (i *Installation) Create(ctx context.Context, options setup.Options) (err error) {
	options.Service = i.Target.Service != nil
	options.Now = time.Now()

	i.Profile, err = i.newAdminProfile(options)
	if err != nil {
		return err
	}
	i.Plan, err = setup.NewPlan(options)
	if err != nil {
		return err
	}
	if err := i.write(ctx, i.Profile.save); err != nil {
		return err
	}

	i.prepareMachine(ctx)
	return nil
}

// InstallMachine installs one of the folders of a cluster on its machine.
func (i *Installation) InstallMachine(ctx context.Context) (err error) {
	i.Plan, err = setup.ReadMachine(i.From, i.Target.Service != nil)
	if err != nil {
		return err
	}
	if err := i.write(ctx, func() error { return nil }); err != nil {
		return err
	}

	i.prepareMachine(ctx)
	return nil
}

// write creates the files, checks them and calls finish. After a failure none is left, so the user can run the command
// again.
func (i *Installation) write(ctx context.Context, finish func() error) (err error) {
	i.Written, err = i.Target.Write(i.Plan.Files)
	if err != nil {
		return err
	}

	err = i.check(ctx)
	if err == nil {
		err = finish()
	}
	if err != nil {
		return errors.Join(fmt.Errorf("nothing was written: %w", err), i.Written.Undo())
	}
	return nil
}
