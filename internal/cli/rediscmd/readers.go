package rediscmd

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/korvet-io/korvet/internal/admin/direct"
	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/cli/escape"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/settings"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/config"
)

// exampleProxy stands for the address of korvet redis proxy in a replicated cluster's URI.
const exampleProxy = "127.0.0.1:6380"

func newCreateReader(e *process.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "create-reader NAME",
		Short: "Create a login for a native reader",
		Long: `Create a login to the Redis that korvet runs, and print its URI. The login can read the streams of all topics and use
consumer groups, whatever the ACLs say, and cannot add entries. Its password is shown only once.
For a replicated cluster, the URI leads to 'korvet redis proxy --listen ` + exampleProxy + `'.`,
		Example: `  korvet redis create-reader shipping`,
	}
	return withName(e, cmd, func(ctx context.Context, c *config.Config, name string) error {
		login, err := direct.CreateReader(ctx, c, name)
		if err != nil {
			return err
		}

		address := exampleProxy
		if !c.Redis.Peers.Enabled() {
			address = backend.RedisAddress(c.Redis)
		}
		fmt.Fprintf(e.Out, "redis://%s:%s@%s\n", login.Username, login.Password, address)
		return nil
	})
}

func newDeleteReader(e *process.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "delete-reader NAME",
		Short:   "Delete a native reader's login",
		Long:    `Delete a login of 'korvet redis create-reader', and close its connections.`,
		Example: `  korvet redis delete-reader shipping`,
	}
	return withName(e, cmd, direct.DeleteReader)
}

func newListReaders(e *process.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "list-readers",
		Short:   "List the native readers that have a login",
		Long:    `List the names that 'korvet redis create-reader' has given a login.`,
		Example: `  korvet redis list-readers`,
	}
	return settings.Command(e, cmd, func(ctx context.Context, c *config.Config) error {
		names, err := direct.ListReaders(ctx, c)
		for _, name := range names {
			fmt.Fprintln(e.Out, escape.Line(name))
		}
		return err
	})
}

// withName is settings.Command for a command whose argument is a reader's name.
func withName(e *process.Env, cmd *cobra.Command, run func(context.Context, *config.Config, string) error) *cobra.Command {
	settings.Command(e, cmd, func(ctx context.Context, c *config.Config) error { return run(ctx, c, cmd.Flags().Arg(0)) })
	cmd.Args = func(_ *cobra.Command, args []string) error {
		if len(args) != 1 {
			return usage.Errorf("give exactly one name for the reader")
		}
		return nil
	}
	return cmd
}
