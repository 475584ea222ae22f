package migratecmd

import (
	"context"
	"errors"
	"fmt"

	"github.com/korvet-io/korvet/internal/admin/topics"
	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/migrate/topiccopy"
)

// checkCopyFlags checks what differs without --keep-offsets.
func (f *migrateFlags) checkCopyFlags(changed func(string) bool) error {
	for _, name := range []string{
		"topics", "acls", "quotas", "from-schema-registry", "to-schema-registry", "skip-expired", "subjects",
		"skip-records",
	} {
		if changed(name) {
			return fmt.Errorf("--%s needs --keep-offsets", name)
		}
	}
	creating := f.plan || f.run
	switch {
	case f.to == "":
		return errors.New("--to is missing")
	case f.topic == "" && (creating || f.cutover):
		return errors.New("--topic is missing")
	case f.topic == f.to && f.target.Bootstrap == "" && f.target.Invalid == nil && !f.target.HasSecurity():
		return errors.New("--to must be another topic")
	case (changed("partitions") || len(f.configs) > 0) && !creating:
		return errors.New("--partitions and --config apply only to --plan and --run")
	case changed("partitions") && f.partitions < 1:
		return fmt.Errorf("--partitions must be at least 1, not %d", f.partitions)
	case f.quick && !f.plan:
		return errors.New("--quick applies only to --plan")
	}
	return nil
}

func (j migrateJob) plan(ctx context.Context) error {
	plan, err := topiccopy.MakePlan(ctx, j.options, !j.flags.quick)
	if err != nil {
		return err
	}
	if err := j.print.plan(plan); err != nil {
		return err
	}
	j.warnOfHistory(ctx)
	if len(plan.Problems) > 0 {
		return fmt.Errorf("found %s in the plan to migrate %s to %s: resolve each before --run",
			output.Count(len(plan.Problems), "problem"), plan.Source, plan.Target)
	}
	return nil
}

// warnOfHistory warns if the source's table has rows that have left the log, and reports whether it has.
func (j migrateJob) warnOfHistory(ctx context.Context) bool {
	source := j.options.Source
	loss := topics.HistoryLostByDelete(ctx, j.options.From.Client, []string{source})[source]
	if loss != nil {
		output.Warning(j.print.err, loss.NotCopied(source))
	}
	return loss != nil
}

// run copies records. A signal is not an error, because the next run resumes.
func (j migrateJob) run(ctx context.Context) error {
	m, err := topiccopy.Open(ctx, j.options)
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
	case errors.Is(err, topiccopy.ErrTakenOver):
		j.print.say("stopped: a --cutover or a newer --run has taken over this migration; --status shows its progress")
	default:
		return err
	}
	return j.print.copied(m.Progress())
}

func (j migrateJob) cutover(ctx context.Context) error {
	if _, err := topiccopy.ReadStatus(ctx, j.options.From, j.options.To, j.flags.to); err != nil {
		return err
	}
	m, err := topiccopy.Open(ctx, j.options)
	if err != nil {
		return err
	}
	j.warnOfHistory(ctx)
	result, err := m.Cutover(ctx, j.cutoverOptions(j.flags.topic))
	if result == nil {
		return err
	}
	return errors.Join(j.print.cutover(result, j.options.From.Name, j.options.To.Name), err)
}

func (j migrateJob) status(ctx context.Context) error {
	status, err := topiccopy.ReadStatus(ctx, j.options.From, j.options.To, j.flags.to)
	if err != nil {
		return err
	}
	return j.print.status(status)
}

func (j migrateJob) verify(ctx context.Context) error {
	checked, err := topiccopy.Verify(ctx, j.options.From, j.options.To, j.flags.to)
	if checked == nil {
		return err
	}
	return errors.Join(j.print.checked(checked), err)
}
