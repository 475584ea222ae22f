package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/korvet-io/korvet/internal/admin/direct"
)

type upgradeFlags struct {
	redisFlags
	dryRun, json bool
	timeout      time.Duration
}

func newUpgrade(e *env) *cobra.Command {
	var f upgradeFlags
	cmd := &cobra.Command{
		Use:   "upgrade",
		Short: "Raise the storage format, which enables the features of this version",
		Long: `Raise the storage format of an existing installation. Update all brokers and workers first; they may keep running.
No records are rewritten. Older versions cannot start afterwards, and there is no way back: docs/guides/upgrading.md.
The command may be repeated. Exit code 1: a broker or worker is too old.` + settingsHelp,
		Example: `  korvet upgrade --config korvet.yml --dry-run
  korvet upgrade --config korvet.yml`,
		Args:        noArgs,
		Annotations: settingsAnnotation,
		RunE:        func(cmd *cobra.Command, _ []string) error { return f.run(cmd.Context(), e) },
	}
	flags := cmd.Flags()
	f.define(flags)
	flags.BoolVar(&f.dryRun, "dry-run", false, "only check that the upgrade is possible")
	flags.BoolVar(&f.json, "json", false, "print JSON")
	flags.DurationVar(&f.timeout, "timeout", time.Minute, "time limit")
	return cmd
}

func (f *upgradeFlags) run(ctx context.Context, e *env) error {
	c, err := f.load(e)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, f.timeout)
	defer cancel()
	if !f.dryRun {
		e.announceRedis(c.Redis)
	}
	defer e.startProgress("waiting for brokers and workers").stop()
	result, err := direct.Upgrade(ctx, c, f.dryRun)
	switch {
	case err != nil:
	case f.json:
		err = printJSON(e.out, result)
	case result.From == result.To:
		_, err = fmt.Fprintf(e.out, "The storage format is already %d.\n", result.To)
	case f.dryRun:
		_, err = fmt.Fprintf(e.out, "The storage format can be upgraded from %d to %d. Nothing was changed.\n",
			result.From, result.To)
	default:
		_, err = fmt.Fprintf(e.out, "Upgraded the storage format from %d to %d.\n", result.From, result.To)
	}
	return err
}
