package producecmd

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/cli/cmdline"
	"github.com/korvet-io/korvet/internal/cli/connection"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/resume"
	"github.com/korvet-io/korvet/internal/cli/usage"
)

type produceFlags struct {
	broker              connection.Flags
	input               recordInput
	encode              encodeFlags
	files               []string
	compression, resume string
	json, dryRun, force bool
	timeout             time.Duration
}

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
			f.input.warn = e.Warn
			if err := f.validate(cmd.Flags().Changed); err != nil {
				return usage.Error(err)
			}
			return f.run(cmd.Context(), e, args[0])
		},
	}
	flags := cmd.Flags()
	f.broker.Define(flags)
	f.input.define(flags)
	f.encode.define(flags)
	flags.StringArrayVarP(&f.files, "file", "f", []string{"-"}, "`file` to read; - is standard input; repeatable")
	flags.BoolVar(&f.dryRun, "dry-run", false, "check the input and show its columns, but send nothing")
	flags.BoolVar(&f.force, "force", false, "send a file although its values do not fit the types of the table")
	flags.StringVar(&f.resume, "resume", "",
		"leave out the records that a failed run has stored; it prints the `point`, which is their number or a file")
	flags.StringVarP(&f.compression, "compression", "z", "none", "`codec`: none, gzip, snappy, lz4 or zstd")
	flags.BoolVar(&f.json, "json", false, "print the summary as JSON")
	flags.DurationVar(&f.timeout, "timeout", time.Minute,
		"fail after waiting this long for an acknowledgement; 0 means no limit")
	return cmd
}

func (f *produceFlags) validate(changed func(string) bool) error {
	f.compression = strings.ToLower(f.compression)
	if _, ok := cmdline.Codecs[f.compression]; !ok {
		return fmt.Errorf("--compression must be none, gzip, snappy, lz4 or zstd, not %q", f.compression)
	}
	return f.input.validate(changed)
}

func (f *produceFlags) run(ctx context.Context, e *process.Env, topic string) (err error) {
	start, err := resume.Load(f.resume, topic)
	if err != nil {
		return usage.Errorf("--resume: %w", err)
	}
	inputs, err := openSources(e, f.files)
	if err != nil {
		return err
	}
	defer inputs.close()

	p, err := f.openProducer(ctx, topic)
	if err != nil {
		return err
	}
	defer p.client.Close()

	mayBecomeAuto := f.dryRun && !p.destination.hasColumns() // A dry run then shows the columns of an auto table.
	if err := f.input.csv.validateFor(p.destination.isAuto() || mayBecomeAuto); err != nil {
		return usage.Error(err)
	}

	f.useNamedSubjects(p.destination.subjects())
	if err := f.useTopicSchemas(ctx, e, p); err != nil {
		return err
	}
	f.input.encoders, err = f.encode.encoders(ctx, e, &f.broker)
	if err != nil {
		return err
	}
	f.input.topicLimit = sync.OnceValue(func() int { return p.findLimit(ctx, !f.dryRun) })
	f.input.checksColumns = p.destination.hasColumns() && f.input.encoders.Value == nil && !f.input.readsRows() && f.encode.ofTopic.Value.Name == ""

	l := fileLoad{produceFlags: f, env: e, producer: p, sources: inputs, start: start, result: produceResult{Topic: topic}}
	return l.run(ctx)
}

// openProducer reads the topic's settings, and then connects with the options that depend on them.
func (f *produceFlags) openProducer(ctx context.Context, topic string) (*producer, error) {
	client, err := f.awaitBroker(ctx)
	if err != nil {
		return nil, err
	}
	d := readDestination(ctx, client, topic)
	p := &producer{topic: topic, timeout: f.timeout, destination: d, limit: d.limit(), ends: readEnds(ctx, client, topic)}
	client.Close()
	p.client, err = f.broker.Connect(ctx, "korvet-produce", p.options(cmdline.Codecs[f.compression])...)
	if err != nil {
		return nil, err
	}

	p.keys, err = f.openKeyPlacer(ctx, p)
	if err != nil {
		p.client.Close()
	}
	return p, err
}

// awaitBroker retries a refused connection for two seconds, so that the command can directly follow `korvet server &`.
func (f *produceFlags) awaitBroker(ctx context.Context) (*kgo.Client, error) {
	for deadline := time.Now().Add(2 * time.Second); ; time.Sleep(100 * time.Millisecond) {
		client, err := f.broker.Connect(ctx, "korvet-produce")
		if !errors.Is(err, syscall.ECONNREFUSED) || time.Now().After(deadline) {
			return client, err
		}
	}
}
