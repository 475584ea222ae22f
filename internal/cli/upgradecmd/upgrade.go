// Package upgradecmd implements korvet upgrade, which raises the storage format.
package upgradecmd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/direct"
	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/cli/connection"
	"github.com/korvet-io/korvet/internal/cli/eitherway"
	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/progress"
	"github.com/korvet-io/korvet/internal/cli/settings"
	"github.com/korvet-io/korvet/internal/cli/tablecheck"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/kafka/reportwire"
)

type upgradeFlags struct {
	settings     settings.Flags
	broker       connection.Flags
	dryRun, json bool
	timeout      time.Duration
}

// outcome is the JSON output of korvet upgrade.
type outcome struct {
	direct.Upgraded
	Tables []*tablecheck.Conversion `json:"tables,omitempty"`
}

// New returns korvet upgrade.
func New(e *process.Env) *cobra.Command {
	var f upgradeFlags
	cmd := &cobra.Command{
		Use:   "upgrade",
		Short: "Raise the storage format, which enables the features of this version",
		Long: `Raise the storage format of an existing installation. Update all brokers and workers first; they may keep running.
No records are rewritten. Older versions cannot start afterwards, and there is no way back.
See 'korvet docs guides/upgrading'.
The command may be repeated. Exit code 1: a broker or worker is too old.` + eitherway.Help + settings.Help,
		Example: `  korvet upgrade --dry-run
  korvet upgrade -b broker:9092
  korvet upgrade --config korvet.yml`,
		Args:        usage.NoArgs,
		Annotations: settings.Annotation,
		RunE:        func(cmd *cobra.Command, _ []string) error { return f.run(cmd.Context(), e) },
	}
	flags := cmd.Flags()
	f.settings.Define(flags)
	f.broker.Define(flags)
	flags.BoolVar(&f.dryRun, "dry-run", false, "only check that the upgrade is possible, and list the columns that this version will convert")
	flags.BoolVar(&f.json, "json", false, "print JSON")
	flags.DurationVar(&f.timeout, "timeout", time.Minute, "time limit")
	return cmd
}

func (f *upgradeFlags) run(ctx context.Context, e *process.Env) error {
	defer progress.Start(e, "waiting for brokers and workers").Stop()

	result, err := eitherway.Work[outcome]{
		Settings: &f.settings, Broker: &f.broker, Timeout: f.timeout, Changes: true,
		Ask:    func(ctx context.Context, client *kgo.Client) (outcome, error) { return f.ask(ctx, e, client) },
		Direct: func(c *config.Config) (outcome, error) { return f.direct(ctx, e, c) },
	}.Run(ctx, e)

	// The conversions matter most while the former version runs, which is also when the check fails.
	if f.json && (err == nil || len(result.Tables) > 0) {
		return errors.Join(err, output.JSON(e.Out, result))
	}
	err = errors.Join(err, printConversions(e.Out, result.Tables))

	switch {
	case err != nil:
	case result.From == result.To:
		_, err = fmt.Fprintf(e.Out, "The storage format is already %d.\n", result.To)
	case f.dryRun:
		_, err = fmt.Fprintf(e.Out, "The storage format can be upgraded from %d to %d. Nothing was changed.\n",
			result.From, result.To)
	default:
		_, err = fmt.Fprintf(e.Out, "Upgraded the storage format from %d to %d.\n", result.From, result.To)
	}
	return err
}

// ask raises the format to the newest that the broker knows, whatever the version of this command is.
func (f *upgradeFlags) ask(ctx context.Context, e *process.Env, client *kgo.Client) (result outcome, err error) {
	result.Upgraded, err = eitherway.AskFor[direct.Upgraded](reportwire.Upgrade)(ctx, client)
	if f.dryRun && !errors.As(err, new(eitherway.UnservedError)) {
		var listErr error
		result.Tables, listErr = askForConversions(ctx, client)
		warnOfListing(e, listErr)
	}
	if err != nil || f.dryRun {
		return result, err
	}

	f.broker.Announce(e)
	result.DryRun = false
	deadline, _ := ctx.Deadline()
	limit := time.Until(deadline) * 9 / 10 // The broker must give up first, to say whether the format was raised.
	return result, kafkaadmin.Upgrade(ctx, client, result.To, limit)
}

func (f *upgradeFlags) direct(ctx context.Context, e *process.Env, c *config.Config) (result outcome, err error) {
	ctx, cancel := context.WithTimeout(ctx, f.timeout)
	defer cancel()

	if !f.dryRun {
		e.AnnounceRedis(c.Redis)
	}
	result.Upgraded, err = direct.Upgrade(ctx, c, f.dryRun)

	if hasInstallation := result.From > 0; f.dryRun && hasInstallation {
		var listErr error
		result.Tables, listErr = readConversions(ctx, c)
		warnOfListing(e, listErr)
	}
	return result, err
}

// warnOfListing does not fail the command, since the check of the format needs fewer rights than reading records does.
func warnOfListing(e *process.Env, err error) {
	if err != nil {
		e.Warn("the list of the tables that will be converted is incomplete: " + err.Error())
	}
}
