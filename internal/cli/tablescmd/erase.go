package tablescmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/korvet-io/korvet/internal/admin/direct"
	"github.com/korvet-io/korvet/internal/admin/erasecommand"
	"github.com/korvet-io/korvet/internal/admin/messages"
	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/progress"
	"github.com/korvet-io/korvet/internal/cli/search"
	"github.com/korvet-io/korvet/internal/cli/settings"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/cli/version"
	"github.com/korvet-io/korvet/internal/iceberg/tables/expunge"
	"github.com/korvet-io/korvet/internal/util/wait"
)

// ErrIncomplete has an exit code of its own, so that a script can tell it from a failure.
var ErrIncomplete = errors.New("the erasure is not complete: see the report")

// maxGrace keeps an erasure shorter than ordinary maintenance.
const maxGrace = 24 * time.Hour

type eraseFlags struct {
	settings settings.Flags
	options  erasecommand.Options
	records  search.Flags
	json     bool
	timeout  time.Duration
}

func newErase(e *process.Env) *cobra.Command {
	var f eraseFlags
	cmd := &cobra.Command{
		Use:   "erase TOPIC",
		Short: "Remove the bytes of a table's deleted rows",
		Long: `After a DELETE in an engine, remove the deleted rows from data files, snapshots, Redis and its files.
The table loses its time travel, and the topic's records leave Redis: consumers read them from the table.
The materialized views that are derived from the table are refreshed, and then erased too.
A storage worker does the work, and continues if the command is interrupted.

The exit code is 0 if the erasure is complete, and 3 if the report lists a place that may still hold the rows:
  worker         the work has not finished within --timeout
  records        records that the DELETE has not seen; on a busy topic, check them with --filter or --search
  check          --filter or --search could not have matched, or has narrowly missed some records
  unreadable     records that they cannot read, such as binary ones without a registered schema
  tombstones     their keys, until delete.retention.ms has passed
  delete-events  the rows inside a compacted topic's delete events, until then or until tombstones replace them
  columns        names of typed columns that contain the text of --search
  refs           tags and branches of the table
  l0             the objects of the shared layout, for about two hours
  store          old versions of objects, unfinished uploads, and the other store of a move
  redis-files    the files of a Redis server that the command cannot rewrite, and older files beside them
  dead-letters   dead-letter topics
  mirror         the source of a mirror topic
  views          materialized views whose refresh fails, or whose final periods were not checked

The command needs write access to the object store and Redis, with a broker's settings.` + settings.Help,
		Example: `  korvet tables erase orders --config korvet.yml --filter 'value.customer == "c-1042"'
  korvet tables erase orders --config korvet.yml --grace 15m --accept mirror --json`,
		Args:        usage.OneTopic,
		Annotations: settings.Annotation,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := f.validate(); err != nil {
				return usage.Error(err)
			}
			return f.run(cmd.Context(), e, args[0])
		},
	}
	flags := cmd.Flags()
	f.settings.Define(flags)
	flags.StringArrayVar(&f.records.Expressions, "filter", nil,
		"check that no record satisfies this `expression`, nor a row inside a change event; repeatable")
	flags.StringArrayVar(&f.records.Texts, "search", nil,
		"check that no key, value, header or column name contains this `text`; repeatable")
	flags.BoolVarP(&f.records.IgnoreCase, "ignore-case", "i", false, "let --search ignore upper and lower case")
	flags.DurationVar(&f.options.Grace, "grace", time.Minute,
		"how long running queries keep their files; at least korvet.storage.remote.metadata-max-age applies")
	flags.StringSliceVar(&f.options.Accept, "accept", nil,
		"`places` that you have dealt with: "+strings.Join(erasecommand.Acceptable, ", "))
	flags.BoolVar(&f.json, "json", false, "print JSON")
	flags.DurationVar(&f.timeout, "timeout", 30*time.Minute, "time limit of the command; 0 means none")
	return cmd
}

func (f *eraseFlags) validate() error {
	isBlank := func(text string) bool { return strings.TrimSpace(text) == "" } // as is a shell variable that is not set
	switch {
	case slices.ContainsFunc(f.records.Expressions, isBlank):
		return errors.New("--filter is empty, so it would check nothing")
	case slices.ContainsFunc(f.records.Texts, isBlank):
		return errors.New("--search is empty, so it would check nothing")
	}

	for _, place := range f.options.Accept {
		if !slices.Contains(erasecommand.Acceptable, place) {
			return fmt.Errorf("--accept %s: the places are %s", place, strings.Join(erasecommand.Acceptable, ", "))
		}
	}
	if f.options.Grace < 0 || f.options.Grace > maxGrace {
		return fmt.Errorf("--grace must be between 0 and %v", maxGrace)
	}
	return f.records.Compile()
}

func (f *eraseFlags) run(ctx context.Context, e *process.Env, name string) error {
	c, err := f.settings.Load(e)
	if err != nil {
		return err
	}

	ctx, cancel := wait.WithOptionalTimeout(ctx, f.timeout)
	defer cancel()
	status := progress.Start(e, "requesting the erasure")
	defer status.Stop()

	f.options.Progress = status.Set
	storage, err := direct.OpenStorage(ctx, c)
	if err != nil {
		return err
	}
	defer storage.Close()

	target, err := storage.EraseTarget(ctx, name, version.String())
	if err != nil {
		return err
	}

	registry := storage.Schemas()
	decoder := messages.NewDecoder(registry)
	decoder.UseSubjects(registry, target.Topic.Name, target.Topic.Config.Subjects())

	f.options.Searches = f.searches(decoder)
	change := direct.Change("erase", "table", target.Topic.Name) // without the searches, which name what is to be erased
	direct.AuditStart(ctx, c, change)
	report, err := target.Run(ctx, f.options)
	direct.Audit(ctx, c, change, err)
	if err != nil {
		return err
	}
	if err := printErasure(e.Out, report, f.json); err != nil {
		return err
	}

	if !report.Complete {
		return ErrIncomplete
	}
	return nil
}

// searches returns one search for each value of --filter and --search, so that a misspelt one fails its trial on the
// deleted rows. A single --filter with a single --search is one search, which passes if either matches.
func (f *eraseFlags) searches(decoder *messages.Decoder) (all []erasecommand.Search) {
	for i, condition := range f.records.Conditions {
		name := fmt.Sprintf("--filter number %d", i+1)
		all = append(all, erasecommand.Search{Name: name, Expression: condition.Expression, Decoder: decoder})
	}
	for i, text := range f.records.Texts {
		name := fmt.Sprintf("--search number %d", i+1)
		all = append(all, erasecommand.Search{Name: name, Text: text, IgnoreCase: f.records.IgnoreCase, Decoder: decoder})
	}

	if len(f.records.Conditions) == 1 && len(f.records.Texts) == 1 {
		all[1].Expression = all[0].Expression
		all = all[1:]
	}
	if len(all) == 1 {
		all[0].Name = "the check"
	}
	return all
}

func printErasure(out io.Writer, r *erasecommand.Report, asJSON bool) error {
	if asJSON {
		return output.JSON(out, r)
	}

	if r.RequestedMs == 0 {
		fmt.Fprintf(out, "Topic %s: the erasure has not been requested.\n", r.Topic)
	} else {
		fmt.Fprintf(out, "Topic %s, rows deleted before %s\n", r.Topic, output.Time(r.RequestedMs))
	}
	if len(r.Views) > 0 {
		fmt.Fprintf(out, "The erasure includes the materialized views %s.\n", strings.Join(r.Views, ", "))
	}
	if r.Stage == expunge.StageDone {
		fmt.Fprintf(out, "The records have left Redis. In the store, %s rewritten and %s deleted.\n",
			output.Count(r.Rewritten, "file"), output.Count(r.Deleted, "file"))
	}
	if len(r.RedisFiles) > 0 {
		fmt.Fprintf(out, "Redis has rewritten its files at %s.\n", strings.Join(r.RedisFiles, ", "))
	}

	for _, left := range r.Remaining {
		state := "remaining"
		if left.Accepted {
			state = "accepted"
		}
		if left.View != "" {
			state += ", in the view " + left.View
		}
		fmt.Fprintf(out, "\n%s (%s): %s\n  ends: %s\n", left.Place, state, left.What, left.Ends)
		if left.Where != "" {
			fmt.Fprintf(out, "  rows: WHERE %s\n", left.Where)
		}
		if left.EndsMs > 0 {
			fmt.Fprintf(out, "  expected: about %s\n", output.Time(left.EndsMs))
		}
	}

	for _, place := range r.Backups {
		fmt.Fprintf(out, "\nThe backups in %s keep the rows until backups from after the erasure have replaced them all.\n", place)
	}

	if !r.Complete {
		return nil
	}
	fmt.Fprintln(out, "\nThe erasure is complete. It does not cover your own backups, former buckets, "+
		"or what consumers have copied.")
	if !r.Searched {
		fmt.Fprintln(out, "Give --filter or --search to check that the DELETE has missed no record.")
	} else if !r.Proven {
		fmt.Fprintln(out, "The check has matched no deleted row in this run, so make sure that it is spelt correctly.")
	}
	return nil
}
