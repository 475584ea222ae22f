package tablescmd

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
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/cli/version"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/iceberg/tables/merge"
	"github.com/korvet-io/korvet/internal/kafka/reportwire"
	"github.com/korvet-io/korvet/internal/util/wait"
)

// rewriteStallsAfter is how long a rewrite may replace no file before the command says where to look for the cause.
const rewriteStallsAfter = 5 * time.Minute

const stalledRewriteAdvice = "a rewrite needs a storage worker, and waits while the disk " +
	"is low or merges are paused; the worker's log names a file that it cannot read or a column that it cannot " +
	"cluster by; after 'korvet tables move', repeat the command with the new settings"

type rewriteFlags struct {
	settings             settings.Flags
	broker               connection.Flags
	cancel, noWait, json bool
	timeout              time.Duration
}

// rewriteReport is the command's result. Its counts are of the files that were left when the command began.
type rewriteReport struct {
	Topic string `json:"topic"`
	State string `json:"state"` // requested, done or cancelled
	merge.Unrewritten
}

func newRewrite(e *process.Env) *cobra.Command {
	var f rewriteFlags
	cmd := &cobra.Command{
		Use:   "rewrite TOPIC",
		Short: "Write a table's data files again, for faster queries",
		Long: `Write all of a table's data files again, in the current encoding and without their deleted rows.
That speeds up queries on compacted topics, and on tables with many deleted rows. The rows stay the same.
The store needs room for a second copy of the table until its snapshots expire, by default for six days.

A storage worker does the work, and continues if the command is interrupted. Repeat the command to wait for it.` +
			eitherway.Help + settings.Help,
		Example: `  korvet tables rewrite orders
  korvet tables rewrite orders --config korvet.yml --cancel`,
		Args:        usage.OneTopic,
		Annotations: settings.Annotation,
		RunE:        func(cmd *cobra.Command, args []string) error { return f.run(cmd.Context(), e, args[0]) },
	}

	flags := cmd.Flags()
	f.settings.Define(flags)
	f.broker.Define(flags)
	flags.BoolVar(&f.noWait, "no-wait", false, "only request the rewrite; 'korvet tables describe' shows what is left")
	flags.BoolVar(&f.cancel, "cancel", false, "end a running rewrite")
	flags.BoolVar(&f.json, "json", false, "print JSON")
	flags.DurationVar(&f.timeout, "timeout", 0, "time limit of the command; 0 means none")
	return cmd
}

func (f *rewriteFlags) run(ctx context.Context, e *process.Env, name string) error {
	report, err := eitherway.Work[rewriteReport]{
		Settings: &f.settings, Broker: &f.broker, Timeout: f.timeout, NeedsTier: true, Changes: true,
		Ask: func(ctx context.Context, client *kgo.Client) (rewriteReport, error) {
			// This finds the topic of a table's name, and fails if the broker is too old.
			status, err := brokerRewriter{client, name}.Status(ctx)
			if err != nil {
				return rewriteReport{}, err
			}
			return f.apply(ctx, e, brokerRewriter{client, status.Topic})
		},
		Direct: func(c *config.Config) (rewriteReport, error) { return f.applyDirectly(ctx, e, c, name) },
	}.Run(ctx, e)
	if err != nil {
		return err
	}

	if f.json {
		return output.JSON(e.Out, report)
	}
	fmt.Fprintf(e.Out, "Topic %s: %s.\n", report.Topic, report.outcome())
	return nil
}

// rewriter is a merge.Rewriter, in this process or in a broker.
type rewriter interface {
	Change(ctx context.Context, cancel bool) (merge.RewriteStatus, error)
	Status(ctx context.Context) (merge.RewriteStatus, error)
}

type brokerRewriter struct {
	client *kgo.Client
	name   string
}

func (r brokerRewriter) Change(ctx context.Context, cancel bool) (status merge.RewriteStatus, _ error) {
	err := kafkaadmin.ChangeRewrite(ctx, r.client, r.name, cancel, &status)
	return status, err
}

func (r brokerRewriter) Status(ctx context.Context) (merge.RewriteStatus, error) {
	return eitherway.AskFor[merge.RewriteStatus](reportwire.RewritePrefix+r.name)(ctx, r.client)
}

// directRewriter records its changes in the audit log, as a broker would.
type directRewriter struct {
	merge.Rewriter
	cfg        *config.Config
	wakeWorker func(context.Context)
}

func (r directRewriter) Change(ctx context.Context, cancel bool) (merge.RewriteStatus, error) {
	action := "rewrite"
	if cancel {
		action = "cancel-rewrite"
	}

	status, err := r.Rewriter.Change(ctx, cancel)
	direct.Audit(ctx, r.cfg, direct.Change(action, "table", r.Topic), err)
	if err == nil && !cancel {
		r.wakeWorker(ctx)
	}
	return status, err
}

func (f *rewriteFlags) applyDirectly(
	ctx context.Context, e *process.Env, c *config.Config, name string,
) (rewriteReport, error) {
	ctx, cancel := wait.WithOptionalTimeout(ctx, f.timeout)
	defer cancel()
	storage, err := direct.OpenStorage(ctx, c)
	if err != nil {
		return rewriteReport{}, err
	}
	defer storage.Close()

	table, err := storage.OpenTable(ctx, name, version.String())
	if err != nil {
		return rewriteReport{}, err
	}
	return f.apply(ctx, e, directRewriter{
		Rewriter: merge.Rewriter{Table: table.Table, Topic: table.Topic.Name}, cfg: c,
		wakeWorker: func(ctx context.Context) { storage.WakeWorker(ctx, table.Topic.ID) },
	})
}

func (f *rewriteFlags) apply(ctx context.Context, e *process.Env, table rewriter) (rewriteReport, error) {
	status, err := table.Change(ctx, f.cancel)
	r := rewriteReport{Topic: status.Topic, State: "requested", Unrewritten: status.Unrewritten}
	if f.cancel {
		r.State = "cancelled"
	}
	if err != nil || f.cancel || f.noWait {
		return r, err
	}

	r.State = "done"
	return r, awaitRewrite(ctx, e, table, r.Unrewritten)
}

// awaitRewrite reads the table every second, until no file is left.
func awaitRewrite(ctx context.Context, e *process.Env, table rewriter, left merge.Unrewritten) error {
	status := progress.Start(e, "waiting for the storage worker")
	defer status.Stop()

	progressed := time.Now()
	for left.Files > 0 {
		now, err := table.Status(ctx)
		if ctx.Err() != nil {
			return fmt.Errorf("stopped waiting with %s left, which the storage worker still rewrites", filesText(left))
		}
		if err != nil {
			return err
		}
		if !now.Requested {
			return errors.New("the rewrite was cancelled")
		}

		if now.Unrewritten != left {
			left = now.Unrewritten
			progressed = time.Now()
			status.Set(filesText(left) + " left to rewrite")
			continue
		}
		if time.Since(progressed) > rewriteStallsAfter {
			progressed = time.Now()
			e.Warn("no progress with " + filesText(left) + " left: " + stalledRewriteAdvice)
		}
		wait.Sleep(ctx, time.Second)
	}
	return nil
}

func (r *rewriteReport) outcome() string {
	switch {
	case r.State == "cancelled" && r.Files == 0:
		return "no rewrite is running"
	case r.State == "cancelled":
		return "the rewrite is cancelled, with " + filesText(r.Unrewritten) + " left"
	case r.Files == 0:
		return "the table has no data files"
	case r.State == "requested":
		return "the storage worker will rewrite " + filesText(r.Unrewritten)
	}
	return "rewrote " + filesText(r.Unrewritten)
}

func filesText(left merge.Unrewritten) string {
	return output.Count(left.Files, "file") + " of " + output.Size(left.Bytes)
}

// rewriteLine describes a running rewrite. It is empty if there is none.
func rewriteLine(left merge.Unrewritten) string {
	if left.Files == 0 {
		return ""
	}
	return "korvet tables rewrite has " + filesText(left) + " left\n"
}
