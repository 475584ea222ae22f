package rediscmd

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os/exec"
	"slices"

	"github.com/spf13/cobra"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/settings"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/datadir"
	"github.com/korvet-io/korvet/internal/redis/redisproc"
)

func newCLI(e *process.Env) *cobra.Command {
	var f settings.Flags
	cmd := &cobra.Command{
		Use:   "cli [COMMAND [ARGUMENT...]]",
		Short: "Run redis-cli on the Redis that korvet runs here",
		Long: `Run redis-cli or valkey-cli on this machine's child Redis, logged in with all rights. Without a command, it opens the
prompt. Put the options of redis-cli after --. On a member of a replicated cluster it reaches that member's copy.
Run it as the broker's user, who alone can read the password.` + settings.Help,
		Example: `  korvet redis cli XRANGE korvet:storage:local:orders:0 - +
  korvet redis cli -- --memkeys`,
		Annotations: settings.Annotation,
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := f.LoadOrDemo(e)
			if err != nil {
				return err
			}
			return runCLI(cmd.Context(), e, c, args)
		},
	}
	f.Define(cmd.Flags())
	cmd.Flags().SetInterspersed(false) // Redis's arguments may begin with a dash.
	return cmd
}

func runCLI(ctx context.Context, e *process.Env, c *config.Config, args []string) error {
	if c.Redis.Configured && !c.Redis.Child && !c.Redis.Peers.Enabled() {
		return errors.New("the settings name your own Redis: run redis-cli with its address and login")
	}
	dir, err := datadir.Dir(c)
	if err != nil {
		return err
	}
	address, running := redisproc.RunningAddr(dir)
	if !running {
		return backend.ErrChildStopped
	}
	password, err := redisproc.Password(dir)
	if err != nil {
		return err
	}

	program, err := exec.LookPath("redis-cli")
	if err != nil {
		program, err = exec.LookPath("valkey-cli")
	}
	if err != nil {
		return errors.New("neither redis-cli nor valkey-cli is in PATH: install one, such as Debian's redis-tools")
	}

	// The password goes into the environment, because every account can see a program's arguments.
	host, port, _ := net.SplitHostPort(address)
	client := exec.CommandContext(ctx, program, append([]string{"-h", host, "-p", port}, args...)...)
	client.Env = append(slices.Clip(e.Vars), "REDISCLI_AUTH="+password)
	client.Stdin = e.In
	client.Stdout = e.Out
	client.Stderr = e.Err
	if err := client.Run(); err != nil {
		return fmt.Errorf("run %s: %w", program, err)
	}
	return nil
}
