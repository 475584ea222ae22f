package consumecmd

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/korvet-io/korvet/internal/admin/messages"
	"github.com/korvet-io/korvet/internal/cli/cmdline"
	"github.com/korvet-io/korvet/internal/cli/connection"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/usage"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/util/wait"
)

type getFlags struct {
	broker                               connection.Flags
	address, encoding, separator, format string
	json, decode                         bool
	timeout                              time.Duration
}

// NewGet returns korvet get.
func NewGet(e *process.Env) *cobra.Command {
	var f getFlags
	cmd := &cobra.Command{
		Use:   "get TOPIC KEY...",
		Short: "Print the latest records of keys in a compacted topic",
		Long: `Print the latest committed record of each key, one per line, from whichever partition has it. If a key has no
record, or its latest is a tombstone, the command prints the others and exits with 1. A key that has no record as text
is also sought with the topic's key schema.

` + formatHelp,
		Example: `  korvet get customers alice
  korvet get customers alice bob --json
  korvet get counters 000000000000002a --key-encoding hex
  korvet get accounts '{"id":42}' --decode`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := f.validate(args); err != nil {
				return usage.Error(err)
			}
			return f.run(cmd.Context(), e, args[0], args[1:])
		},
	}
	f.define(cmd.Flags())
	return cmd
}

func (f *getFlags) define(flags *pflag.FlagSet) {
	f.broker.Define(flags)
	flags.StringVar(&f.address, "http", "",
		"`URL` of a broker's HTTP port; overrides $"+config.RegistryVariable+" (default: the broker is asked)")
	flags.StringVar(&f.encoding, "key-encoding", "text",
		"the `form` of the keys: text, hex, base64, or json for keys that have a registered schema")
	flags.StringVarP(&f.separator, "key-separator", "K", "",
		"print the key and this `text` before each value; \\t is a tab")
	flags.BoolVar(&f.json, "json", false,
		"print each record as a line of JSON, with its offset, timestamp, key and headers")
	flags.StringVarP(&f.format, "format", "f", "", "print each record with this `template`, such as '%o %k %v\\n'")
	flags.BoolVarP(&f.decode, "decode", "d", false, "print keys and values that have a registered schema as JSON")
	flags.DurationVar(&f.timeout, "timeout", 30*time.Second, "give up after this time; 0 means never")
}

func (f *getFlags) validate(args []string) error {
	if strings.EqualFold(f.format, "json") { // as in consume
		f.format, f.json = "", true
	}
	switch {
	case len(args) == 0 || args[0] == "":
		return errors.New("the topic's name is missing")
	case len(args) == 1:
		return errors.New("the key is missing")
	case !slices.Contains([]string{"text", "hex", "base64", "json"}, f.encoding):
		return errors.New("--key-encoding must be text, hex, base64 or json")
	case f.json && f.separator != "":
		return errors.New("--key-separator cannot be combined with --json, which includes the key")
	case f.format != "" && (f.json || f.separator != ""):
		return errors.New("--format cannot be combined with --json or --key-separator")
	}
	_, err := parseRecordFormat(f.format)
	return err
}

func (f *getFlags) run(ctx context.Context, e *process.Env, topic string, keys []string) error {
	out := newRecordPrinter(ctx, e.RawOut, f.json, cmdline.ExpandTabs(f.separator))
	out.formatter, _ = parseRecordFormat(f.format) // It has been validated.

	ctx, cancel := wait.WithOptionalTimeout(ctx, f.timeout)
	defer cancel()
	lookup, err := f.openLookup(ctx, e, topic)
	if err != nil {
		return err
	}

	missing, err := f.printAll(ctx, e, lookup, keys, out)
	if err := cmp.Or(err, out.Flush()); err != nil {
		return err
	}
	switch len(missing) {
	case 0:
		return nil
	case 1:
		return fmt.Errorf("the key %.200q has no record", missing[0])
	}
	return fmt.Errorf("%d keys have no record, of which the first is %.200q", len(missing), missing[0])
}

func (f *getFlags) openLookup(ctx context.Context, e *process.Env, topic string) (*messages.KeyLookup, error) {
	port, err := f.broker.LocateHTTP(ctx, e, "--http", f.address)
	if err != nil {
		return nil, err
	}
	address, err := port.Find(ctx)
	if err != nil {
		return nil, err
	}
	client, authorize, err := f.broker.HTTPClient(ctx, e, address)
	if err != nil {
		return nil, usage.Error(err)
	}

	lookup := &messages.KeyLookup{Client: client, Authorize: authorize, Port: address, Topic: topic, Warn: e.Warn}
	if f.encoding != "text" {
		lookup.Encoding = f.encoding
	}
	return lookup, nil
}

// printAll returns the keys that have no record.
func (f *getFlags) printAll(
	ctx context.Context, e *process.Env, lookup *messages.KeyLookup, keys []string, out *recordPrinter,
) (missing []string, _ error) {
	for some := range slices.Chunk(keys, messages.MaxLookupKeys) {
		records, err := lookup.Find(ctx, some)
		if err != nil {
			return nil, err
		}
		for i, latest := range records {
			if latest == nil {
				missing = append(missing, some[i])
			} else if err := f.print(e, some[i], latest, out); err != nil {
				return nil, err
			}
		}
	}
	return missing, nil
}

func (f *getFlags) print(e *process.Env, key string, latest *messages.Latest, out *recordPrinter) error {
	r, err := latest.Kafka()
	if err != nil {
		return err
	}
	if len(latest.OtherPartitions) > 0 {
		e.Warn(fmt.Sprintf("the key %.200q also has older records in the partitions %v", key, latest.OtherPartitions))
	}

	var d messages.DecodedRecord
	if f.decode {
		d.KeyDecoded, d.KeySchema = decodedJSON(e, key, schema.Key, latest.KeyDecoded)
		d.ValueDecoded, d.ValueSchema = decodedJSON(e, key, schema.Value, latest.ValueDecoded)
	}
	return out.printDecoded(r, d)
}

// decodedJSON returns nil for a key or value that must be printed as it is.
func decodedJSON(
	e *process.Env, key string, part schema.Part, decoded *messages.DecodedText,
) (_ json.RawMessage, schemaID string) {
	if decoded == nil {
		return nil, ""
	}
	if decoded.Error != "" {
		e.Warn(fmt.Sprintf("key %.200q: the %s does not match its schema (%s), and is printed as it is", key, part,
			decoded.Error))
		return nil, ""
	}
	return json.RawMessage(decoded.JSON), decoded.SchemaID
}
