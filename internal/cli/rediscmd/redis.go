// Package rediscmd implements korvet redis, which checks Redis, lets native readers reach it and recounts its replicas.
package rediscmd

import (
	"context"
	"fmt"
	"io"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/korvet-io/korvet/internal/admin/direct"
	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/settings"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/redis/redischeck"
)

// New returns korvet redis.
func New(e *process.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "redis check|cli|create-reader|list-readers|delete-reader|proxy|recount-replicas",
		Short: "Check the Redis that stores the records, reach it, and count its replicas",
		Args:  usage.NoArgs,
		RunE:  func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(newCheck(e), newCLI(e), newCreateReader(e), newListReaders(e), newDeleteReader(e), newProxy(e), newRecountReplicas(e))
	return cmd
}

type checkFlags struct {
	settings settings.Flags
	json     bool
	timeout  time.Duration
}

func newCheck(e *process.Env) *cobra.Command {
	var f checkFlags
	cmd := &cobra.Command{
		Use:   "check",
		Short: "Check Redis's configuration and health, and suggest fixes",
		Long: `Check the Redis that a broker with these settings would use: eviction, memory, persistence, version, replicas, latency
and users. Each finding says why it matters and how to fix it. The command writes only temporary keys.
The exit code is 1 if it finds an error.` + settings.Help,
		Example: `  korvet redis check --redis-uri redis://user:secret@redis.internal:6379
  korvet redis check --config korvet.yml --json`,
		Args:        usage.NoArgs,
		Annotations: settings.Annotation,
		RunE:        func(cmd *cobra.Command, _ []string) error { return f.run(cmd.Context(), e) },
	}
	flags := cmd.Flags()
	f.settings.Define(flags)
	flags.BoolVar(&f.json, "json", false, "print JSON")
	flags.DurationVar(&f.timeout, "timeout", 15*time.Second, "time limit of the command")
	return cmd
}

func (f *checkFlags) run(ctx context.Context, e *process.Env) error {
	c, err := f.settings.LoadToInspect(e)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, f.timeout)
	defer cancel()
	reports, err := direct.CheckRedis(ctx, c)
	if err != nil {
		return err
	}
	var all []redischeck.Finding
	for _, r := range reports {
		all = append(all, r.Findings...)
	}
	if err := printReports(e.Out, reports, f.json); err != nil {
		return err
	}
	if n := redischeck.Count(all, redischeck.Error); n > 0 {
		return fmt.Errorf("found %s: apply the fixes before storing records in this Redis", output.Count(n, "error"))
	}
	return nil
}

func printReports(out io.Writer, reports []direct.RedisReport, asJSON bool) error {
	if asJSON {
		return output.JSON(out, reports)
	}
	for i, r := range reports {
		if i > 0 {
			fmt.Fprintln(out)
		}
		fmt.Fprintf(out, "Redis at %s, for %s\n", r.Address, r.UsedFor)
		w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
		for _, f := range r.Findings {
			fmt.Fprintf(w, "%s\t%s\t%s\n", f.Level, f.Check, f.Seen)
			for _, line := range details(f) {
				fmt.Fprintf(w, "\t\t  %s\n", line)
			}
		}
		if err := w.Flush(); err != nil {
			return err
		}
		fmt.Fprintf(out, "%s, %s, %d ok\n", output.Count(redischeck.Count(r.Findings, redischeck.Error), "error"),
			output.Count(redischeck.Count(r.Findings, redischeck.Warning), "warning"),
			redischeck.Count(r.Findings, redischeck.OK))
	}
	return nil
}

// details returns the lines below a finding: why it matters and how to fix it.
func details(f redischeck.Finding) []string {
	var lines []string
	if f.Why != "" {
		lines = append(lines, "why: "+f.Why)
	}
	if fix := f.Remedy(); fix != "" {
		lines = append(lines, "fix: "+fix)
	}
	return lines
}
