// Package migratecmd implements korvet migrate, which copies a topic or moves topics from another cluster.
package migratecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/cli/cmdline"
	"github.com/korvet-io/korvet/internal/cli/connection"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/progress"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/config/units"
	"github.com/korvet-io/korvet/internal/migrate"
	"github.com/korvet-io/korvet/internal/migrate/topiccopy"
)

// migrateFlags are the flags of korvet migrate.
type migrateFlags struct {
	source                             connection.Flags
	target                             connection.Flags
	mirror                             mirrorFlags
	plan, run, cutover, status, verify bool
	topic, to                          string
	partitions                         int32
	configs                            []string
	appendTime                         bool
	quick                              bool
	stopWhenCaughtUp                   bool
	quiet                              time.Duration
	skipActive                         bool
	json                               bool
	timeout                            time.Duration
}

// New returns korvet migrate.
func New(e *process.Env) *cobra.Command {
	var f migrateFlags
	cmd := &cobra.Command{
		Use:   "migrate --plan|--run|--cutover|--status|--verify",
		Short: "Move topics from another cluster, or copy a topic to a new one",
		Example: `  korvet migrate --run --keep-offsets --topics 'shop.*' -b kafka:9092 --to-bootstrap-server korvet:9092
  korvet migrate --plan --topic orders --to orders-v2 --partitions 12 --config storage.compression.type=zstd
  korvet migrate --run --topic orders --to orders-v2 --partitions 12 --config storage.compression.type=zstd
  korvet migrate --status --to orders-v2
  korvet migrate --cutover --topic orders --to orders-v2`,
		Args: usage.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			configs, err := f.validate(cmd.Flags().Changed, e.Warn)
			if err != nil {
				return usage.Error(err)
			}
			line := progress.Start(e, "migration to "+cmp.Or(f.to, f.target.Bootstrap))
			defer line.Stop()
			return f.start(cmd.Context(), e, configs, printer{out: e.Out, err: e.Err, json: f.json, line: line})
		},
	}
	f.define(cmd)
	return cmd
}

func (f *migrateFlags) define(cmd *cobra.Command) {
	flags := cmd.Flags()
	f.source.Define(flags)
	flags.StringVar(&f.target.Bootstrap, "to-bootstrap-server", "",
		"comma-separated `host:port` list of the target's brokers, if it is in another cluster")
	f.target.DefineSecurity(flags, "to-", "for the target: ")
	f.mirror.define(flags)
	flags.BoolVar(&f.plan, "plan", false,
		"show what --run would do and any problems; reads all of --topic unless --quick is set")
	flags.BoolVar(&f.run, "run", false, "create the target and keep copying until --cutover; run it again to resume")
	flags.BoolVar(&f.cutover, "cutover", false,
		"copy the rest, verify, and commit the groups' offsets in the target; producers must stop")
	flags.BoolVar(&f.status, "status", false, "show a migration's progress")
	flags.BoolVar(&f.verify, "verify", false, "compare what was copied with the source")
	flags.StringVar(&f.topic, "topic", "", "`name` of the source topic, which is not changed")
	flags.StringVar(&f.to, "to", "", "`name` of the topic to copy to")
	flags.Int32Var(&f.partitions, "partitions", 0, "`number` of partitions of the target (default the source's)")
	flags.StringArrayVar(&f.configs, "config", nil,
		"target setting as `name=value`, overriding the source's; repeatable")
	flags.BoolVar(&f.appendTime, "allow-log-append-time", false,
		"allow a target with message.timestamp.type=LogAppendTime, which loses the timestamps")
	flags.BoolVar(&f.quick, "quick", false,
		"with --plan: do not read the source; with --keep-offsets and --cutover: do not verify all records")
	flags.BoolVar(&f.stopWhenCaughtUp, "stop-when-caught-up", false, "with --run: exit when everything is copied")
	flags.DurationVar(&f.quiet, "quiet", 5*time.Second,
		"with --cutover, or --status --keep-offsets: how long the source must be idle")
	flags.BoolVar(&f.skipActive, "skip-active-groups", false,
		"with --cutover, or --status --keep-offsets: skip groups that have members")
	flags.BoolVar(&f.json, "json", false, "print JSON")
	flags.DurationVar(&f.timeout, "timeout", 5*time.Minute,
		"with --cutover: how long to wait until the producers have stopped; 0 means one check")
}

// validate checks the flags and returns the settings to change.
func (f *migrateFlags) validate(changed func(string) bool, warn func(string)) (map[string]*string, error) {
	f.topic, f.to = units.Trim(f.topic), units.Trim(f.to)
	actions := 0
	for _, wanted := range []bool{f.plan, f.run, f.cutover, f.status, f.verify} {
		if wanted {
			actions++
		}
	}
	if actions != 1 {
		return nil, errors.New("migrate needs one of --plan, --run, --cutover, --status and --verify")
	}
	check := f.checkCopyFlags
	if f.mirror.keepOffsets {
		check = f.checkMirrorFlags
	}
	foreseesCutover := f.status && f.mirror.keepOffsets
	switch err := check(changed); {
	case err != nil:
		return nil, err
	case f.target.Invalid != nil:
		return nil, f.target.Invalid
	case f.target.HasSecurity() && f.target.Bootstrap == "":
		return nil, errors.New("--to-command-config, --to-tls and --to-sasl flags need --to-bootstrap-server")
	case f.stopWhenCaughtUp && !f.run:
		return nil, errors.New("--stop-when-caught-up applies only to --run")
	case changed("timeout") && !f.cutover:
		return nil, errors.New("--timeout applies only to --cutover")
	case (changed("quiet") || f.skipActive) && !f.cutover && !foreseesCutover:
		return nil, errors.New("--quiet and --skip-active-groups apply only to --cutover, and to --status with " +
			"--keep-offsets")
	case f.quiet < 0:
		return nil, errors.New("--quiet must not be negative")
	}
	return cmdline.ParseTopicConfigs(f.configs, warn)
}

// start connects to the clusters and runs the chosen action.
func (f *migrateFlags) start(ctx context.Context, e *process.Env, configs map[string]*string, p printer) error {
	from, err := f.source.Connect(ctx, "korvet-migrate", kgo.WithHooks(p.line))
	if err != nil {
		return err
	}
	defer from.Close()
	source := migrate.NewCluster(from)
	source.Name = f.source.Bootstrap
	target := source
	if f.target.Bootstrap != "" {
		to, err := f.target.Connect(ctx, "korvet-migrate")
		if err != nil {
			return err
		}
		defer to.Close()
		target = migrate.NewCluster(to)
		target.Name = f.target.Bootstrap
	}
	if f.cutover && f.target.Bootstrap != "" {
		f.target.Announce(e)
	} else if f.cutover {
		f.source.Announce(e)
	}
	job := migrateJob{flags: f, print: p, options: topiccopy.Options{
		From: source, To: target, Source: f.topic, Target: f.to, Partitions: f.partitions, Configs: configs,
		AppendTime: f.appendTime,
		Follow:     500 * time.Millisecond, ReportEvery: 5 * time.Second, OnProgress: p.progress,
	}}
	switch {
	case f.mirror.keepOffsets:
		return job.runMirror(ctx, e)
	case f.plan:
		return job.plan(ctx)
	case f.run:
		return job.run(ctx)
	case f.cutover:
		return job.cutover(ctx)
	case f.status:
		return job.status(ctx)
	default:
		return job.verify(ctx)
	}
}

// migrateJob runs one action of korvet migrate.
type migrateJob struct {
	flags   *migrateFlags
	options topiccopy.Options
	print   printer
}

func (j migrateJob) sayCaughtUp(leavesHistory bool) {
	done := "everything is copied"
	if leavesHistory {
		done = "the records are copied, but not the history that only a table has"
	}
	j.print.say(done + "; finish with --cutover, or keep copying with --run")
}

// cutoverOptions returns the options of --cutover. source names what the producers must stop writing to.
func (j migrateJob) cutoverOptions(source string) migrate.CutoverOptions {
	done := "copied and verified"
	if j.flags.quick {
		done = "copied"
	}
	return migrate.CutoverOptions{
		Quiet: j.flags.quiet, Timeout: j.flags.timeout, SkipActive: j.flags.skipActive,
		Ready: func() {
			j.print.say(fmt.Sprintf("all records so far are %s; waiting up to %v until nothing is written to %s for %v",
				done, j.flags.timeout, source, j.flags.quiet))
		},
	}
}
