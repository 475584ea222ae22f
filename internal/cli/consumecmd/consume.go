// Package consumecmd implements korvet consume and korvet get, which print records in the same formats.
package consumecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/messages"
	"github.com/korvet-io/korvet/internal/cli/cmdline"
	"github.com/korvet-io/korvet/internal/cli/connection"
	"github.com/korvet-io/korvet/internal/cli/consumer"
	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/progress"
	"github.com/korvet-io/korvet/internal/cli/search"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/config/units"
	"github.com/korvet-io/korvet/internal/util/wait"
)

type consumeFlags struct {
	broker                      connection.Flags
	registry                    connection.RegistryFlag
	filter                      search.Flags
	consumer                    consumer.Consumer
	fromBeginning, json, decode bool
	offset, fromTime, untilTime string
	separator, format           string
	timeout                     time.Duration

	formatter *kgo.RecordFormatter
}

// New returns korvet consume.
func New(e *process.Env) *cobra.Command {
	var f consumeFlags
	cmd := &cobra.Command{
		Use:   "consume TOPIC...",
		Short: "Print the records of topics",
		Long: `Print the records of topics, one per line, until Ctrl-C. By default only new records are printed; with
--exit-at-end or a new group, reading starts at the beginning. A group commits what was printed, and always resumes
from its committed offsets.

` + formatHelp,
		Example: `  korvet consume greetings --from-beginning
  korvet consume orders --from-time 2h --until-time 1h --json
  korvet consume orders refunds --offset 100:200 --format '%t %p %o %k %v\n'
  korvet consume orders --exit-at-end --decode --filter 'value.city == "Berlin" && value.total > 100'
  korvet consume orders --group billing --num 10`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := f.validate(args); err != nil {
				return usage.Error(err)
			}
			e.WarnAboutNames("group", f.consumer.Group)
			return f.run(cmd.Context(), e)
		},
	}
	f.define(cmd.Flags())
	return cmd
}

func (f *consumeFlags) define(flags *pflag.FlagSet) {
	f.broker.Define(flags)
	flags.BoolVar(&f.fromBeginning, "from-beginning", false, "start at the oldest record")
	flags.StringVarP(&f.offset, "offset", "o", "",
		"start each partition at this `offset`: N, -N (the last N records), start or end; A:B stops before B")
	flags.StringVar(&f.fromTime, "from-time", "",
		"start at a `time`: 2026-01-31T08:00:00Z, an age such as 2h, or Unix milliseconds")
	flags.StringVar(&f.untilTime, "until-time", "", "stop each partition before its first record from this `time`")
	flags.Int64VarP(&f.consumer.Limit, "num", "n", 0, "stop after this `number` of records; 0 means no limit")
	flags.BoolVarP(&f.consumer.ExitAtEnd, "exit-at-end", "e", false,
		"stop at the current end of the topic, or when the group has caught up")
	flags.StringVarP(&f.consumer.Group, "group", "g", "", "join the consumer group of this `name`")
	flags.BoolVar(&f.consumer.Share, "share", false, "--group is a share group; each printed record is accepted")
	flags.Int32SliceVarP(&f.consumer.Query.Partitions, "partition", "p", nil,
		"comma-separated partition `numbers` (default all)")
	flags.BoolVar(&f.consumer.Query.Uncommitted, "read-uncommitted", false,
		"include records of open and aborted transactions")
	flags.StringVarP(&f.separator, "key-separator", "K", "",
		"print the key and this `text` before each value; \\t is a tab")
	flags.BoolVar(&f.json, "json", false,
		"print each record as a line of JSON, with its offset, timestamp, key and headers")
	flags.StringVarP(&f.format, "format", "f", "", "print each record with this `template`, such as '%o %k %v\\n'")
	flags.BoolVarP(&f.decode, "decode", "d", false, "print keys and values that have a registered schema as JSON")
	f.registry.Define(flags)
	f.registry.ForRecords = true
	f.filter.Define(flags)
	flags.DurationVar(&f.timeout, "timeout", 0,
		"stop after this time, with an error if --num or --exit-at-end was not reached; 0 means no limit")
}

// maxTopics bounds memory and connections: each topic has its own buffer and client.
const maxTopics = 100

func (f *consumeFlags) validate(args []string) error {
	for _, topic := range units.SplitEach(args, units.SplitList) {
		if !slices.Contains(f.consumer.Topics, topic) {
			f.consumer.Topics = append(f.consumer.Topics, topic)
		}
	}
	if strings.EqualFold(f.format, "json") { // as in rpk
		f.format, f.json = "", true
	}
	switch {
	case len(f.consumer.Topics) == 0 || slices.Contains(f.consumer.Topics, ""):
		return errors.New("the topic's name is missing")
	case len(f.consumer.Topics) > maxTopics:
		return fmt.Errorf("give at most %d topics", maxTopics)
	case f.consumer.Limit < 0:
		return errors.New("--num must not be negative; --offset -N prints the last N records")
	case f.consumer.Group != "" && len(f.consumer.Query.Partitions) > 0:
		return errors.New("--partition cannot be combined with --group, which assigns the partitions")
	case f.consumer.Group != "" && f.filter.Active():
		return errors.New("--search and --filter cannot be combined with --group, " +
			"which would commit the records that they skip")
	case f.registry.Address != "" && !f.decode:
		return errors.New("--schema-registry needs --decode")
	case f.json && f.separator != "":
		return errors.New("--key-separator cannot be combined with --json, which includes the key")
	case f.format != "" && (f.json || f.separator != ""):
		return errors.New("--format cannot be combined with --json or --key-separator")
	}
	var formatErr error
	f.formatter, formatErr = parseRecordFormat(f.format)
	return cmp.Or(formatErr, f.validateShare(), f.filter.Compile(), f.parseRange())
}

func (f *consumeFlags) run(ctx context.Context, e *process.Env) error {
	out := newRecordPrinter(ctx, e.RawOut, f.json, cmdline.ExpandTabs(f.separator))
	out.formatter, f.filter.Warn = f.formatter, e.Warn
	if f.decode {
		registry, err := f.registry.Open(ctx, e, &f.broker)
		if err != nil {
			return err
		}
		f.filter.Decoder = messages.NewDecoder(registry)
		out.decoder = &recordDecoder{decoder: f.filter.Decoder, registry: registry, warn: e.Warn}
	}

	ctx, stop := context.WithCancel(ctx)
	defer stop()
	go watchPipe(ctx, e.RawOut, stop)
	ctx, cancel := wait.WithOptionalTimeout(ctx, f.timeout)
	defer cancel()
	signal.Ignore(syscall.SIGPIPE) // so that `korvet consume | head` still leaves its group

	if f.onlyNew() && output.IsTerminal(e.Err) {
		fmt.Fprintln(e.Err, "Waiting for new records; --from-beginning also prints the stored ones. Ctrl-C stops.")
	}
	if fileType(e.RawOut).IsRegular() { // the other end of a pipe may write to the terminal
		status := progress.Start(e, "consuming")
		defer status.Stop()
		status.Follow(func() string { return "consumed " + output.Count(int(out.Printed()), "record") })
	}

	client, err := f.openConsumer(ctx, e, out)
	if errors.Is(err, context.Canceled) {
		return nil
	} else if err != nil {
		return err
	}
	defer client.CloseAllowingRebalance()
	out.decoder.useSubjects(ctx, client, f.consumer.Topics)

	err = f.consumer.Read(ctx, client)
	if err == nil && f.filter.Skipped > 0 && out.Printed() == 0 && output.IsTerminal(e.Err) {
		fmt.Fprintf(e.Err, "No match in %s.\n", output.Count(f.filter.Skipped, "record"))
	}

	switch timedOut := errors.Is(err, context.DeadlineExceeded) && ctx.Err() != nil; {
	case timedOut && (f.consumer.ExitAtEnd || f.consumer.Limit > 0):
		return fmt.Errorf("--timeout %v expired after %s", f.timeout, output.Count(int(out.Printed()), "record"))
	case timedOut, errors.Is(err, context.Canceled), errors.Is(err, syscall.EPIPE):
		return nil
	}
	return err
}

func (f *consumeFlags) openConsumer(ctx context.Context, e *process.Env, out *recordPrinter) (*kgo.Client, error) {
	c := &f.consumer
	c.Connect = func(ctx context.Context, more ...kgo.Opt) (*kgo.Client, error) {
		return f.broker.Connect(ctx, "korvet-consume", more...)
	}
	c.Matches = f.filter.Matches
	c.Out = out
	c.Warn = e.Warn
	return c.Open(ctx)
}

func (f *consumeFlags) validateShare() error {
	switch {
	case !f.consumer.Share:
	case f.consumer.Group == "":
		return errors.New("--share needs --group")
	case f.offset+f.fromTime != "":
		return errors.New("--offset and --from-time cannot be combined with --share; " +
			"set the start with 'korvet groups create --share' or 'korvet groups alter'")
	case f.consumer.Query.Uncommitted:
		return errors.New("--read-uncommitted cannot be combined with --share, " +
			"which follows the group's share.isolation.level")
	}
	return nil
}
