// Package certificatescmd implements korvet certificates, which renews those that korvet init has created.
package certificatescmd

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/setup"
)

// New returns korvet certificates.
func New(e *process.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "certificates renew",
		Aliases: []string{"certificate"},
		Short:   "Renew the certificates that 'korvet init' has created",
		Args:    usage.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(newRenew(e))
	return cmd
}

type renewFlags struct {
	dir   string
	hosts []string
	json  bool
}

func newRenew(e *process.Env) *cobra.Command {
	var f renewFlags
	cmd := &cobra.Command{
		Use:   "renew",
		Short: "Give each broker a certificate for two more years",
		Long: `Give each broker a certificate for two more years, from the authority that 'korvet init' has put into the folder
admin. A running broker takes the new file within a second. Its key stays, and clients need no change.

For a cluster, run it where you ran 'korvet init cluster', and copy each machine's new certificate to that machine.`,
		Example: `  sudo korvet certificates renew
  korvet certificates renew --dir cluster --add-host kafka.example.com`,
		Args: usage.NoArgs,
		RunE: func(*cobra.Command, []string) error { return f.run(e) },
	}
	cmd.Flags().StringVar(&f.dir, "dir", "", "`directory` of 'korvet init' (default: the working directory, or the service's)")
	cmd.Flags().StringArrayVar(&f.hosts, "add-host", nil, "further `names` or IP addresses for every certificate")
	cmd.Flags().BoolVar(&f.json, "json", false, "print JSON")
	return cmd
}

func (f *renewFlags) run(e *process.Env) (err error) {
	var hosts []string
	if len(f.hosts) > 0 {
		hosts, err = setup.ParseHosts(strings.Join(f.hosts, ","))
	}
	if err != nil {
		return usage.Errorf("--add-host: %w", err)
	}

	renewed, err := setup.Renew(f.chooseDir(e), hosts, time.Now(), e.Warn)
	switch {
	case errors.Is(err, setup.ErrNoAuthority):
		return fmt.Errorf("%w; run it where 'korvet init' has written its files, or replace your own certificate's files yourself", err)
	case errors.Is(err, os.ErrPermission) && len(renewed) == 0:
		return fmt.Errorf("%w; run it as the user who ran 'korvet init', or with sudo", err)
	case len(renewed) == 0:
		return err
	case f.json:
		return errors.Join(output.JSON(e.Out, renewed), err)
	}

	for _, r := range renewed {
		fmt.Fprintf(e.Out, "Renewed %s until %s.\n", r.File, r.Expires.Format(time.DateOnly))
	}
	if renewed[0].Machine != "" {
		fmt.Fprintln(e.Out, "Copy each file over tls/broker.pem beside its machine's korvet.yml. No broker needs a restart.")
	}
	return err
}

func (f *renewFlags) chooseDir(e *process.Env) string {
	if f.dir != "" || setup.HasAuthority(".") {
		return filepath.Clean(f.dir)
	}
	if service := e.Service(); service != nil {
		return service.Dir
	}
	return "."
}
