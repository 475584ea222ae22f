package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/korvet-io/korvet/internal/admin/topics"
	"github.com/korvet-io/korvet/internal/migrate"
)

// migrateJob runs one action of korvet migrate.
type migrateJob struct {
	flags   *migrateFlags
	options migrate.Options
	print   migratePrinter
}

func (j migrateJob) plan(ctx context.Context) error {
	plan, err := migrate.MakePlan(ctx, j.options, !j.flags.quick)
	if err != nil {
		return err
	}
	if err := j.print.plan(plan); err != nil {
		return err
	}
	j.warnOfHistory(ctx)
	if len(plan.Problems) > 0 {
		return fmt.Errorf("found %s in the plan to migrate %s to %s: resolve each before --run",
			count(len(plan.Problems), "problem"), plan.Source, plan.Target)
	}
	return nil
}

// warnOfHistory warns if the source's table has rows that have left the log, and reports whether it has.
func (j migrateJob) warnOfHistory(ctx context.Context) bool {
	source := j.options.Source
	loss := topics.HistoryLostByDelete(ctx, j.options.From.Client, []string{source})[source]
	if loss != nil {
		printWarning(j.print.err, loss.NotCopied(source))
	}
	return loss != nil
}

func (j migrateJob) sayCaughtUp(leavesHistory bool) {
	done := "everything is copied"
	if leavesHistory {
		done = "the records are copied, but not the history that only a table has"
	}
	j.print.say(done + "; finish with --cutover, or keep copying with --run")
}

// run copies records. A signal is not an error, because the next run resumes.
func (j migrateJob) run(ctx context.Context) error {
	m, err := migrate.Open(ctx, j.options)
	if err != nil {
		return err
	}
	leavesHistory := j.warnOfHistory(ctx)
	err = m.Copy(ctx, !j.flags.stopWhenCaughtUp)
	switch {
	case err == nil:
		j.sayCaughtUp(leavesHistory)
	case ctx.Err() != nil:
		j.print.say("stopped; repeat --run to resume")
	case errors.Is(err, migrate.ErrTakenOver):
		j.print.say("stopped: a --cutover or a newer --run has taken over this migration; --status shows its progress")
	default:
		return err
	}
	return j.print.copied(m.Progress())
}

func (j migrateJob) cutover(ctx context.Context) error {
	if _, err := migrate.ReadStatus(ctx, j.options.From, j.options.To, j.flags.to); err != nil {
		return err
	}
	m, err := migrate.Open(ctx, j.options)
	if err != nil {
		return err
	}
	j.warnOfHistory(ctx)
	result, err := m.Cutover(ctx, migrate.CutoverOptions{
		Quiet: j.flags.quiet, Timeout: j.flags.timeout, SkipActive: j.flags.skipActive,
		Ready: func() {
			j.print.say(fmt.Sprintf("all records so far are copied and verified; waiting up to %v until nothing is "+
				"written to %s for %v", j.flags.timeout, j.flags.topic, j.flags.quiet))
		},
	})
	if result == nil {
		return err
	}
	return errors.Join(j.print.cutover(result, j.options.From.Name, j.options.To.Name), err)
}

func (j migrateJob) status(ctx context.Context) error {
	status, err := migrate.ReadStatus(ctx, j.options.From, j.options.To, j.flags.to)
	if err != nil {
		return err
	}
	return j.print.status(status)
}

func (j migrateJob) verify(ctx context.Context) error {
	checked, err := migrate.Verify(ctx, j.options.From, j.options.To, j.flags.to)
	if checked == nil {
		return err
	}
	return errors.Join(j.print.checked(checked), err)
}
