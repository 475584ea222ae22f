// Package userscmd implements korvet users, which manages the users that log in with a password.
package userscmd

import (
	"context"
	"fmt"
	"log/slog"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/korvet-io/korvet/internal/admin/direct"
	"github.com/korvet-io/korvet/internal/admin/useradmin"
	"github.com/korvet-io/korvet/internal/cli/connection"
	"github.com/korvet-io/korvet/internal/cli/escape"
	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/settings"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/security/audit"
	"github.com/korvet-io/korvet/internal/security/users"
)

// New returns korvet users.
func New(e *process.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "users create|create-app|set-password|delete|list",
		Aliases: []string{"user"},
		Short:   "Manage the users that log in with a password",
		Long: `Manage the users that log in with a password.

With --redis-uri, --config or a --korvet.* setting, the commands change Redis directly, which needs neither a broker nor a
login. With --bootstrap-server, --profile or a TLS or SASL flag they go through a broker. Without any of these they use
the Redis or the peers whose address is in korvet.yml or the environment, or else the broker in KORVET_BOOTSTRAP_SERVER
or the current profile, the Redis of this machine's settings, or the broker on localhost:9092. If you are locked out,
give --config on a broker's machine.`,
		Example: `  korvet users create admin --password-stdin --redis-uri redis://localhost:6379 < admin.password
  korvet users list --bootstrap-server broker:9092 --command-config admin.properties`,
		Args: usage.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(newList(e), newCreateApp(e),
		userAction{verb: "create", short: "Create a user", done: "Created user", run: useradmin.Create, password: true, choosesACLs: true,
			example:  "  korvet users create ann --password-stdin < ann.password",
			skipFlag: "if-not-exists", skipError: useradmin.ErrExists}.command(e),
		userAction{verb: "set-password", short: "Replace a user's password", done: "Changed the password of user",
			run: setPassword, password: true,
			example:  "  korvet users set-password ann --password-stdin < ann.password",
			skipFlag: "if-exists", skipError: useradmin.ErrUnknown}.command(e),
		userAction{verb: "delete", short: "Delete a user and close its connections",
			done: "Deleted user", run: deleteUser, choosesACLs: true,
			example:  "  korvet users delete ann --if-exists --acls delete",
			skipFlag: "if-exists", skipError: useradmin.ErrUnknown}.command(e))
	return cmd
}

func setPassword(ctx context.Context, d useradmin.Directory, name string, credentials []users.Change, _ useradmin.Choice) error {
	return useradmin.Replace(ctx, d, name, credentials)
}

func deleteUser(ctx context.Context, d useradmin.Directory, name string, _ []users.Change, choice useradmin.Choice) error {
	return useradmin.Delete(ctx, d, name, choice)
}

// usersFlags select where the users are.
type usersFlags struct {
	redis   settings.Flags
	broker  connection.Flags
	json    bool
	timeout time.Duration

	destructive bool // the command replaces or deletes a user
	// change is what the command changes, or nil. A broker records that itself, if the command goes through one.
	change *audit.Entry
}

func (f *usersFlags) define(cmd *cobra.Command) {
	cmd.Annotations = settings.Annotation
	f.redis.Define(cmd.Flags())
	f.broker.Define(cmd.Flags())
	cmd.Flags().BoolVar(&f.json, "json", false, "print JSON")
	cmd.Flags().DurationVar(&f.timeout, "timeout", 15*time.Second, "time limit of the command")
}

// withDirectory connects to Redis or to a broker for the duration of use.
func (f *usersFlags) withDirectory(
	cmd *cobra.Command, e *process.Env, use func(context.Context, useradmin.Directory) error,
) error {
	ctx, cancel := context.WithTimeout(cmd.Context(), f.timeout)
	defer cancel()
	viaRedis := f.redis != settings.Flags{} || len(e.Settings) > 0
	viaBroker := cmd.Flags().Changed("bootstrap-server") || f.broker.HasSecurity()
	if viaRedis && viaBroker {
		return usage.Errorf(
			"name either Redis (--redis-uri, --config) or a broker (--bootstrap-server, TLS and SASL flags), not both")
	}
	if !viaRedis && (f.broker.Named || f.broker.Invalid != nil) {
		e.ServiceFile = "" // that broker may belong to another cluster
	}
	if !viaBroker {
		c, err := f.redis.LoadUnchecked(e)
		if err != nil {
			return err
		}

		// The first user of a packaged service must be written to its child Redis, because nobody can log in yet.
		fileLeadsToChild := c.Redis.URI != "" && !f.broker.Named && f.redis.FindFile(e) != ""
		if viaRedis || c.Redis.Configured || fileLeadsToChild {
			if err := f.redis.CheckRedis(e, c, &f.broker); err != nil {
				return err
			}
			if f.destructive {
				e.AnnounceRedis(c.Redis)
			}
			store, disconnect, err := direct.OpenUsers(ctx, c, slog.New(slog.NewTextHandler(e.Err, nil)))
			if err != nil {
				return err
			}
			defer disconnect()

			err = use(ctx, store)
			if f.change != nil {
				direct.Audit(ctx, c, *f.change, err)
			}
			return err
		}
	}
	if f.destructive {
		f.broker.Announce(e)
	}
	client, err := f.broker.Connect(ctx, "korvet-users")
	if err != nil {
		return err
	}
	defer client.Close()
	return use(ctx, useradmin.Broker{Client: client})
}

func signOnText(s *users.SignOn) string {
	if s.IsActive {
		return "single sign-on"
	}
	return "single sign-on, inactive"
}

func newList(e *process.Env) *cobra.Command {
	var f usersFlags
	list := func(ctx context.Context, d useradmin.Directory) error {
		all, err := useradmin.List(ctx, d)
		if err != nil {
			return err
		}
		if f.json {
			return output.JSON(e.Out, all)
		}
		w := tabwriter.NewWriter(e.Out, 0, 0, 2, ' ', 0)
		fmt.Fprintln(w, "USER\tMECHANISM\tITERATIONS")
		for _, u := range all {
			if u.SignOn != nil {
				fmt.Fprintf(w, "%s\t%s\t-\n", escape.Line(u.Name), signOnText(u.SignOn))
			}
			for _, c := range u.Credentials {
				fmt.Fprintf(w, "%s\t%s\t%d\n", escape.Line(u.Name), c.Mechanism, c.Iterations)
			}
		}
		return w.Flush()
	}
	cmd := &cobra.Command{
		Use: "list", Short: "List users and their mechanisms", Args: usage.NoArgs,
		Example: "  korvet users list -b broker:9092 --command-config admin.properties",
		RunE:    func(cmd *cobra.Command, _ []string) error { return f.withDirectory(cmd, e, list) },
	}
	f.define(cmd)
	return cmd
}
