// Package cli implements the korvet command: subcommands, their flags and their output. The operations themselves are
// in internal/admin and internal/app.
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
	"github.com/korvet-io/korvet/internal/cli/escape"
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

// env holds the process's environment and standard streams.
type env struct {
	vars     []string // environment variables
	settings []string // --korvet.* flags
	args     []string // the rest of the command line
	in       io.Reader
	out      io.Writer // standard output, with control characters escaped
	rawOut   io.Writer // standard output as it is
	err      io.Writer

	serviceFile string                // the installed service's settings; empty: none
	serviceVars int                   // how many variables at the end of vars are the service's
	service     func() *setup.Service // finds the installed service, or returns nil
	httpPort    string                // of a broker that cannot say where its HTTP port is
}

// usageError reports an invalid command line.
type usageError struct{ error }

// childStatus is the exit status of a program that the command ran, and that has reported its own failure.
type childStatus int

func (s childStatus) Error() string { return fmt.Sprintf("exit status %d", int(s)) }

// Run executes a command line and returns the exit code. The first SIGINT, SIGTERM or SIGHUP cancels the command's
// context. Further signals are ignored, so that everything, including child processes, shuts down in order.
func Run(args, vars []string, in io.Reader, out, stderr io.Writer) int {
	settings, args := config.SplitFlags(args)
	checked := &checkedWriter{out: out}
	e := &env{vars: vars, settings: settings, in: in, out: escape.Writer(checked), rawOut: out, err: stderr,
		serviceFile: serviceFile, service: setup.FindService, httpPort: "8080"}
	root := newRoot(e)
	e.args = protectComments(root, args)
	root.SetArgs(e.args)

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
	if status, ok := errors.AsType[childStatus](err); ok {
		return int(status)
	}
	printError(stderr, err)
	if advice := nextStep(command, err); advice != "" {
		fmt.Fprintln(stderr, advice)
	}
	if errors.As(err, new(usageError)) {
		return exitUsage
	}
	if errors.Is(err, errIncomplete) {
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

func newRoot(e *env) *cobra.Command {
	root := &cobra.Command{
		Use:   "korvet",
		Short: "A Kafka broker that stores records in Redis Streams and Iceberg tables",
		Example: `  korvet init laptop
  korvet server &
  echo hello | korvet produce greetings
  korvet consume greetings --from-beginning`,
		Version:       version(),
		SilenceErrors: true,
		SilenceUsage:  true,
		Args:          noArgs,
		PersistentPreRunE: func(cmd *cobra.Command, _ []string) error {
			if len(e.settings) > 0 && cmd.Annotations[takesSettings] == "" {
				name, _, _ := strings.Cut(e.settings[0], "=") // the value may be a password
				return usageError{fmt.Errorf("%s takes no settings: remove %s", cmd.CommandPath(), name)}
			}
			e.warnOfRepeatedFlags(cmd.Flags())
			e.resolveConnections(cmd.Flags())

			command := direct.Command{Name: cmd.CommandPath(), SudoUser: variable(e.vars, "SUDO_USER"), Warn: e.warn}
			cmd.SetContext(direct.WithCommand(cmd.Context(), command))
			return nil
		},
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	root.SetIn(e.in)
	root.SetOut(e.rawOut)
	root.SetErr(e.err)
	root.SetFlagErrorFunc(flagError)
	root.AddCommand(newServer(e), newWorker(e), newDemo(e), newConfig(e), newTopics(e), newGroups(e), newACLs(e),
		newUsers(e), newMigrate(e), newRedis(e), newCluster(e), newTables(e), newRecover(e), newUpgrade(e),
		newBackup(e), newVersion(e), newHealthcheck(e))
	root.AddCommand(newProduce(e), newConsume(e), newSQL(e), newDuckDB(e), newSchemas(e), newDoctor(e), newProfile(e))
	root.AddCommand(newGet(e), newInit(e), newCertificates(e))
	root.SetVersionTemplate(versionLine())
	useCommonParsers(root)
	e.addCompletions(root)
	return root
}

// flagError reports a mistyped subcommand instead of the flag after it, which is unknown only for that reason.
func flagError(cmd *cobra.Command, err error) error {
	if cmd.HasSubCommands() && cmd.Flags().NArg() > 0 {
		err = cmp.Or(cmd.ValidateArgs(cmd.Flags().Args()), err)
	}
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok && !errors.As(err, new(usageError)) {
		err = fmt.Errorf("%w%s", err, flagHint(cmd, unknown.GetSpecifiedName()))
	}
	return usageError{err}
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

// takesSettings annotates commands that take --korvet.* flags.
const takesSettings = "korvet.settings"

var settingsAnnotation = map[string]string{takesSettings: "yes"}

const settingsHelp = `

Every setting can also be given as a flag, such as --korvet.broker.port=9093. 'korvet config' lists them, and
docs/reference/settings.md explains them.`
