package migratecmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/korvet-io/korvet/internal/cli/connection"
	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/config/units"
	"github.com/korvet-io/korvet/internal/migrate"
	"github.com/korvet-io/korvet/internal/migrate/mirror"
)

// mirrorFlags are the flags of korvet migrate --keep-offsets.
type mirrorFlags struct {
	keepOffsets              bool
	lists                    []string
	topics                   mirror.Patterns
	acls, quotas             bool
	skipExpired              bool
	subjectLists, skipLists  []string
	subjects                 mirror.Patterns
	skips                    []mirror.Skip
	fromRegistry, toRegistry connection.RegistryFlag
}

func (f *mirrorFlags) define(flags *pflag.FlagSet) {
	flags.BoolVar(&f.keepOffsets, "keep-offsets", false,
		"move --topics to the korvet at --to-bootstrap-server under their own names and offsets")
	flags.StringArrayVar(&f.lists, "topics", nil,
		"with --keep-offsets: comma-separated `names` or globs such as 'shop.*'; a leading ! excludes; repeatable")
	flags.BoolVar(&f.acls, "acls", false, "with --keep-offsets: also copy all ACLs")
	flags.BoolVar(&f.quotas, "quotas", false, "with --keep-offsets: also copy all quotas")
	flags.StringVar(&f.fromRegistry.Address, "from-schema-registry", "",
		"with --keep-offsets: also copy the schemas of the registry at this `URL`, with their ids")
	flags.StringVar(&f.toRegistry.Address, "to-schema-registry", "",
		"`URL` of the target's HTTP port, for --from-schema-registry")
	flags.BoolVar(&f.skipExpired, "skip-expired", false,
		"with --keep-offsets: continue a topic whose source has deleted records that were not copied")
	flags.StringArrayVar(&f.subjectLists, "subjects", nil,
		"with --from-schema-registry: the `names` or globs of the subjects to copy, as for --topics (default all)")
	flags.StringArrayVar(&f.skipLists, "skip-records", nil,
		"with --keep-offsets: leave out the records at `topic:partition:first-last`; repeatable")
}

// checkMirrorFlags checks what differs with --keep-offsets.
func (f *migrateFlags) checkMirrorFlags(changed func(string) bool) error {
	m := &f.mirror
	for _, list := range m.lists {
		m.topics = append(m.topics, units.SplitList(list)...)
	}
	for _, name := range []string{"topic", "to", "partitions", "allow-log-append-time"} {
		if changed(name) {
			return fmt.Errorf("--%s does not apply to --keep-offsets, which keeps the names, partitions and "+
				"timestamps of --topics", name)
		}
	}
	switch {
	case len(m.lists) == 0:
		return errors.New("--topics is missing")
	case f.target.Bootstrap == "":
		return errors.New("--keep-offsets needs --to-bootstrap-server")
	case (m.fromRegistry.Address == "") != (m.toRegistry.Address == ""):
		return errors.New("--from-schema-registry and --to-schema-registry need each other")
	case len(m.subjectLists) > 0 && m.fromRegistry.Address == "":
		return errors.New("--subjects needs --from-schema-registry")
	case f.quick && !f.cutover:
		return errors.New("with --keep-offsets, --quick applies only to --cutover")
	}
	if err := m.topics.Check(); err != nil {
		return fmt.Errorf("--topics: %w", err)
	}
	return m.parseExceptions()
}

// parseExceptions reads --subjects and --skip-records.
func (f *mirrorFlags) parseExceptions() error {
	for _, list := range f.subjectLists {
		for pattern := range strings.SplitSeq(list, ",") { // a subject may have spaces and semicolons
			f.subjects = append(f.subjects, units.Trim(pattern))
		}
	}
	if err := f.subjects.CheckGlobs(); err != nil {
		return fmt.Errorf("--subjects: %w", err)
	}
	for _, text := range units.SplitList(strings.Join(f.skipLists, ",")) {
		skip, err := mirror.ParseSkip(text)
		if err != nil {
			return fmt.Errorf("--skip-records: %w", err)
		}
		f.skips = append(f.skips, skip)
	}
	return nil
}

// runMirror runs one action of korvet migrate --keep-offsets.
func (j migrateJob) runMirror(ctx context.Context, e *process.Env) (err error) {
	f := &j.flags.mirror
	o := mirror.Options{
		From: j.options.From, To: j.options.To, Topics: f.topics, Configs: j.options.Configs,
		SkipExpired: f.skipExpired, ACLs: f.acls, Quotas: f.quotas, ReportEvery: j.options.ReportEvery,
		OnProgress: j.print.mirrorProgress, OnNotice: j.print.say, Subjects: f.subjects, Skips: f.skips,
	}
	for name := range o.Configs {
		if strings.HasPrefix(name, "mirror.") {
			return usage.Errorf("--config %s: the move sets that itself", name)
		}
	}
	if f.fromRegistry.Address != "" {
		o.FromRegistry, err = connection.OpenRegistry(ctx, e, f.fromRegistry, j.flags.source)
		if err != nil {
			return err
		}
		o.ToRegistry, err = connection.OpenRegistry(ctx, e, f.toRegistry, j.flags.target)
		if err != nil {
			return err
		}
	}
	m, err := mirror.Open(ctx, o)
	switch {
	case err != nil:
		return err
	case j.flags.plan:
		return j.planMirror(ctx, m)
	case j.flags.run:
		return j.copyMirror(ctx, m)
	case j.flags.cutover:
		return j.cutOverMirror(ctx, m)
	case j.flags.status:
		return j.mirrorStatus(ctx, m)
	}
	checked, err := m.Verify(ctx)
	if checked == nil {
		return err
	}
	return errors.Join(j.print.mirrorChecked(checked), err)
}

func (j migrateJob) planMirror(ctx context.Context, m *mirror.Move) error {
	plan, err := m.Plan(ctx)
	if err == nil {
		err = j.print.mirrorPlan(plan)
	}
	if err == nil && len(plan.Problems) > 0 {
		return fmt.Errorf("found %s in the plan: resolve each before --run", output.Count(len(plan.Problems), "problem"))
	}
	return err
}

// copyMirror copies records. A signal is not an error, because the next run resumes.
func (j migrateJob) copyMirror(ctx context.Context, m *mirror.Move) error {
	history := m.HistoryLeft(ctx)
	for _, left := range history {
		output.Warning(j.print.err, left)
	}

	switch err := m.Copy(ctx, !j.flags.stopWhenCaughtUp); {
	case ctx.Err() != nil:
		j.print.say("stopped; repeat --run to resume")
	case errors.Is(err, migrate.ErrCutOver):
		j.print.say("stopped: all topics have been cut over")
	case err != nil:
		return err
	default:
		j.sayCaughtUp(len(history) > 0)
	}
	return j.print.copied(m.Progress())
}

func (j migrateJob) cutOverMirror(ctx context.Context, m *mirror.Move) error {
	result, err := m.Cutover(ctx, mirror.CutoverOptions{
		CutoverOptions: j.cutoverOptions("the source"), Quick: j.flags.quick,
	})
	if result == nil {
		return err
	}
	return errors.Join(j.print.mirrorCutover(result, err == nil, j.options.To.Name), err)
}

// statusPause is the time between the two readings from which --status estimates the time left.
const statusPause = 2 * time.Second

func (j migrateJob) mirrorStatus(ctx context.Context, m *mirror.Move) error {
	status, err := m.Status(ctx, mirror.StatusOptions{
		Pause: statusPause, Quiet: j.flags.quiet, SkipActive: j.flags.skipActive,
	})
	if err == nil {
		err = j.print.mirrorStatus(status)
	}
	if err != nil {
		return err
	}
	if reasons := slices.Concat(status.Problems, status.ActiveClients); len(reasons) > 0 {
		return fmt.Errorf("the cutover would fail:\n  %s", strings.Join(reasons, "\n  "))
	}
	return nil
}
