// Package cli is the root of the korvet command. It joins the commands, applies the rules that hold for all flags, and
// turns an error into advice and an exit code.
//
// Each family of commands has a package below it whose name ends in cmd, with its flags and its output. Those packages
// do not import each other. What they share is in the other packages below cli, and most operations are in
// internal/admin.
package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/korvet-io/korvet/internal/admin/direct"
	"github.com/korvet-io/korvet/internal/cli/aclscmd"
	"github.com/korvet-io/korvet/internal/cli/backupcmd"
	"github.com/korvet-io/korvet/internal/cli/certificatescmd"
	"github.com/korvet-io/korvet/internal/cli/clustercmd"
	"github.com/korvet-io/korvet/internal/cli/completion"
	"github.com/korvet-io/korvet/internal/cli/configcmd"
	"github.com/korvet-io/korvet/internal/cli/connection"
	"github.com/korvet-io/korvet/internal/cli/consumecmd"
	"github.com/korvet-io/korvet/internal/cli/democmd"
	"github.com/korvet-io/korvet/internal/cli/docscmd"
	"github.com/korvet-io/korvet/internal/cli/doctorcmd"
	"github.com/korvet-io/korvet/internal/cli/duckdbcmd"
	"github.com/korvet-io/korvet/internal/cli/escape"
	"github.com/korvet-io/korvet/internal/cli/groupscmd"
	"github.com/korvet-io/korvet/internal/cli/initcmd"
	"github.com/korvet-io/korvet/internal/cli/migratecmd"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/producecmd"
	"github.com/korvet-io/korvet/internal/cli/profilecmd"
	"github.com/korvet-io/korvet/internal/cli/recovercmd"
	"github.com/korvet-io/korvet/internal/cli/rediscmd"
	"github.com/korvet-io/korvet/internal/cli/schemascmd"
	"github.com/korvet-io/korvet/internal/cli/servercmd"
	"github.com/korvet-io/korvet/internal/cli/settings"
	"github.com/korvet-io/korvet/internal/cli/sqlcmd"
	"github.com/korvet-io/korvet/internal/cli/tablescmd"
	"github.com/korvet-io/korvet/internal/cli/topicscmd"
	"github.com/korvet-io/korvet/internal/cli/upgradecmd"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/cli/userscmd"
	"github.com/korvet-io/korvet/internal/cli/version"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/setup"
)

// Exit codes.
const (
	exitOK    = 0
	exitError = 1
	exitUsage = 2
	// exitIncomplete means that korvet tables erase has worked, and something remains.
	exitIncomplete = 3
)

// Run executes a command line and returns the exit code. The first SIGINT, SIGTERM or SIGHUP cancels the command's
// context. Further signals are ignored, so that everything, including child processes, shuts down in order.
func Run(args, vars []string, in io.Reader, out, stderr io.Writer) int {
	settingFlags, args := config.SplitFlags(args)
	checked := &checkedWriter{out: out}
	e := &process.Env{Vars: vars, Settings: settingFlags, In: in, Out: escape.Writer(checked), RawOut: out, Err: stderr,
		ServiceFile: settings.ServiceFile, Service: setup.FindService, HTTPPort: "8080"}
	root := newRoot(e)
	e.Args = sqlcmd.ProtectComments(root, args)
	root.SetArgs(e.Args)

	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, stopSignals()...)
	defer signal.Stop(signals)
	go func() {
		select {
		case <-signals:
			cancel()
		case <-ctx.Done():
		}
	}()
	command, err := root.ExecuteContextC(ctx)
	if err = cmp.Or(err, checked.failure()); err == nil {
		return exitOK
	}
	if status, ok := errors.AsType[sqlcmd.ChildStatus](err); ok {
		return int(status)
	}
	printError(stderr, err)
	if advice := nextStep(command, err); advice != "" {
		fmt.Fprintln(stderr, advice)
	}
	if usage.IsError(err) {
		return exitUsage
	}
	if errors.Is(err, tablescmd.ErrIncomplete) {
		return exitIncomplete
	}
	return exitError
}

// stopSignals returns the signals that end a command. SIGHUP stays ignored if the parent ignored it (nohup). SIGINT
// does not, because shells ignore it for the background jobs of scripts.
func stopSignals() []os.Signal {
	if signal.Ignored(syscall.SIGHUP) {
		return []os.Signal{syscall.SIGINT, syscall.SIGTERM}
	}
	return []os.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP}
}

func newRoot(e *process.Env) *cobra.Command {
	root := &cobra.Command{
		Use:   "korvet",
		Short: "A Kafka broker that stores records in Redis Streams and Iceberg tables",
		Example: `  korvet init laptop
  korvet server &
  echo hello | korvet produce greetings
  korvet consume greetings --from-beginning
  korvet docs getting-started`,
		Version:       version.String(),
		SilenceErrors: true,
		SilenceUsage:  true,
		Args:          usage.NoArgs,
		PersistentPreRunE: func(cmd *cobra.Command, _ []string) error {
			if len(e.Settings) > 0 && cmd.Annotations[settings.AnnotationKey] == "" {
				name, _, _ := strings.Cut(e.Settings[0], "=") // the value may be a password
				return usage.Errorf("%s takes no settings: remove %s", cmd.CommandPath(), name)
			}
			if err := checkTimeout(cmd.Flags()); err != nil {
				return err
			}

			warnOfRepeatedFlags(e, cmd.Flags())
			connection.ResolveAll(e, cmd.Flags())

			command := direct.Command{Name: cmd.CommandPath(), SudoUser: e.Variable("SUDO_USER"), Warn: e.Warn}
			cmd.SetContext(direct.WithCommand(cmd.Context(), command))
			return nil
		},
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	root.SetIn(e.In)
	root.SetOut(e.RawOut)
	root.SetErr(e.Err)
	root.SetFlagErrorFunc(flagError)
	addCommands(root, e)
	root.SetVersionTemplate(version.Line())
	useCommonParsers(root)
	completion.Add(e, root)
	return root
}

func addCommands(root *cobra.Command, e *process.Env) {
	topics := topicscmd.New(e)
	topics.AddCommand(producecmd.New(e), consumecmd.New(e)) // rpk has them here

	addGroup(root, "Start and run",
		democmd.New(e), initcmd.New(e), servercmd.New(e), servercmd.NewWorker(e), servercmd.NewHealthcheck(e),
		configcmd.New(e))
	addGroup(root, "Topics and records",
		topics, producecmd.New(e), consumecmd.New(e), consumecmd.NewGet(e), groupscmd.New(e), schemascmd.New(e),
		migratecmd.New(e))
	addGroup(root, "Tables and SQL", sqlcmd.New(e), tablescmd.New(e), duckdbcmd.New(e))
	addGroup(root, "Access", profilecmd.New(e), userscmd.New(e), aclscmd.New(e), certificatescmd.New(e))
	addGroup(root, "Operation",
		doctorcmd.New(e), clustercmd.New(e), rediscmd.New(e), backupcmd.New(e), recovercmd.New(e), upgradecmd.New(e))

	const help = "Help"
	addGroup(root, help, docscmd.New(e), newVersion(e))
	root.SetHelpCommandGroupID(help)
	root.SetCompletionCommandGroupID(help)
	addCompletionCommand(root)
}

// addGroup adds commands that the help lists under one title.
func addGroup(root *cobra.Command, title string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: title, Title: title + ":"})
	for _, cmd := range commands {
		cmd.GroupID = title
		root.AddCommand(cmd)
	}
}

// addCompletionCommand adds cobra's own command, which has no examples.
func addCompletionCommand(root *cobra.Command) {
	root.InitDefaultCompletionCmd()
	for shell, example := range map[string]string{
		"bash":       "source <(korvet completion bash)",
		"zsh":        "source <(korvet completion zsh)",
		"fish":       "korvet completion fish | source",
		"powershell": "korvet completion powershell | Out-String | Invoke-Expression",
	} {
		cmd, _, _ := root.Find([]string{"completion", shell}) // It was just added.
		cmd.Example = "  " + example
	}
}

// flagError reports a mistyped subcommand instead of the flag after it, which is unknown only for that reason.
func flagError(cmd *cobra.Command, err error) error {
	if cmd.HasSubCommands() && cmd.Flags().NArg() > 0 {
		err = cmp.Or(cmd.ValidateArgs(cmd.Flags().Args()), err)
	}
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok && !usage.IsError(err) {
		err = fmt.Errorf("%w%s", err, flagHint(cmd, unknown.GetSpecifiedName()))
	}
	return usage.Error(err)
}

// flagHint suggests what to write instead of an unknown flag, which often comes from kcat or Kafka's tools.
func flagHint(cmd *cobra.Command, name string) string {
	if (name == "t" || name == "topic") && strings.Contains(cmd.Use, "TOPIC") {
		return "; give the topic as an argument: " + cmd.CommandPath() + " TOPIC"
	}
	var similar []string
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if len(name) > 2 && !f.Hidden && (strings.Contains(f.Name, name) || strings.HasPrefix(name, f.Name)) {
			similar = append(similar, "--"+f.Name)
		}
	})
	if len(similar) == 0 {
		return ""
	}
	return "; did you mean " + strings.Join(similar, " or ") + "?"
}

func newVersion(e *process.Env) *cobra.Command {
	return &cobra.Command{
		Use:     "version",
		Short:   "Print the version",
		Example: "  korvet version",
		Args:    usage.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			_, err := fmt.Fprint(e.Out, version.Line())
			return err
		},
	}
}
