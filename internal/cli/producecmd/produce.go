// Package producecmd has the flags and the output of korvet produce. Package loader reads and sends the records.
package producecmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/korvet-io/korvet/internal/cli/cmdline"
	"github.com/korvet-io/korvet/internal/cli/escape"
	"github.com/korvet-io/korvet/internal/cli/loader"
	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/tablecheck"
	"github.com/korvet-io/korvet/internal/cli/usage"
)

// produceFlags are the flags of korvet produce. Most of them go straight into the options.
type produceFlags struct {
	options loader.Options
	headers []string
	csv     csvFlags
	json    bool
}

// New returns korvet produce.
func New(e *process.Env) *cobra.Command {
	var f produceFlags
	cmd := &cobra.Command{
		Use:   "produce TOPIC",
		Short: "Send records from standard input or a file",
		Long: `Send each line of standard input or a file as a record. Empty lines are skipped. With --subject or
--format json, a record may span lines. A missing topic is created if the broker allows that. The command stops at the
first error, and exits with 0 only if every record was acknowledged.

Files are checked first, also against the types of the topic's table, and nothing is sent if one is refused. After a
failure in a pipe or while sending, the command prints the --resume option that continues without duplicates.

With --format csv or --format documents, each row of a CSV or JSON file becomes a JSON object. It is encoded with the
schema of --subject, or with the topic's own if its table or validation uses one. For a topic with --table auto,
CSV dates that have only one reading are sent as ISO 8601, and NULL without quotes is null.`,
		Example: `  echo hello | korvet produce greetings
  korvet produce orders --file orders.txt --key-separator : --header source=import
  korvet produce trips --file trips.csv --format csv --key-field id
  korvet produce sales -f may.csv -f june.csv.gz --format csv --date-column sold --number-column price --dry-run
  korvet produce trips --file trips.json --format documents
  echo '{"id":7}' | korvet produce orders --subject orders-value
  korvet consume orders --exit-at-end --json | korvet produce orders-copy --format json`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) > 1 {
				return usage.Errorf("unexpected argument %q: records come from standard input or --file, "+
					"as in 'echo hello | korvet produce TOPIC'", args[1])
			}
			return usage.OneTopic(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := f.validate(cmd.Flags().Changed, e.Warn); err != nil {
				return usage.Error(err)
			}
			return f.run(cmd.Context(), e, args[0])
		},
	}
	flags := cmd.Flags()
	f.options.Broker.Define(flags)
	f.defineInput(flags)
	f.defineSchemas(flags)
	flags.StringArrayVarP(&f.options.Files, "file", "f", []string{"-"}, "`file` to read; - is standard input; repeatable")
	flags.BoolVar(&f.options.DryRun, "dry-run", false, "check the input and show its columns, but send nothing")
	flags.BoolVar(&f.options.Force, "force", false, "send a file although its values do not fit the types of the table")
	flags.StringVar(&f.options.Resume, "resume", "",
		"leave out the records that a failed run has stored; it prints the `point`, which is their number or a file")
	flags.StringVarP(&f.options.Compression, "compression", "z", "none", "`codec`: none, gzip, snappy, lz4 or zstd")
	flags.BoolVar(&f.json, "json", false, "print the summary as JSON")
	flags.DurationVar(&f.options.Timeout, "timeout", time.Minute,
		"fail after waiting this long for an acknowledgement; 0 means no limit")
	return cmd
}

func (f *produceFlags) validate(changed func(string) bool, warn func(string)) error {
	f.options.Compression = strings.ToLower(f.options.Compression)
	if _, ok := cmdline.Codecs[f.options.Compression]; !ok {
		return fmt.Errorf("--compression must be none, gzip, snappy, lz4 or zstd, not %q", f.options.Compression)
	}
	return f.validateInput(changed, warn)
}

func (f *produceFlags) run(ctx context.Context, e *process.Env, topic string) error {
	if !f.json {
		f.options.OnColumns = func(columns []tablecheck.Column) { printColumns(f.reportOut(e), columns) }
	}

	result, err := f.options.Load(ctx, e, topic)
	switch {
	case result == nil:
	case f.json:
		return errors.Join(err, output.JSON(e.Out, result))
	case result.Checked != nil:
		fmt.Fprintf(e.Out, "would produce %s to %s\n", output.Count(int(*result.Checked), "record"), escape.Line(topic))
	case result.Summary != "":
		fmt.Fprintln(e.Err, escape.Line(result.Summary))
	}
	return err
}

// reportOut is where the check's report goes. It is the result of a dry run, and otherwise only a notice.
func (f *produceFlags) reportOut(e *process.Env) io.Writer {
	if f.options.DryRun {
		return e.Out
	}
	return e.Err
}
