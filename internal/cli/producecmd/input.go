package producecmd

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/messages"
	"github.com/korvet-io/korvet/internal/cli/cmdline"
	"github.com/korvet-io/korvet/internal/config/units"
)

func (f *produceFlags) defineInput(flags *pflag.FlagSet) {
	in := &f.options.Input
	flags.StringVar(&in.Format, "format", "lines",
		"input `format`: lines, csv, documents (JSON objects, or an array of them), "+
			"json (the output of consume --json) or raw (all input is one value)")
	f.csv.define(flags)
	flags.StringSliceVar(&in.KeyFields, "key-field", nil,
		"take each key from the CSV columns or JSON fields with these `names`")
	flags.StringVarP(&in.Key, "key", "k", "", "`key` of every record")
	flags.StringVarP(&in.Separator, "key-separator", "K", "",
		"split each line into key and value at the first `text`; \\t is a tab")
	flags.StringArrayVarP(&f.headers, "header", "H", nil,
		"add the header `name=value` or name:value to every record; repeatable")
	flags.Int32VarP(&in.Partition, "partition", "p", messages.AnyPartition,
		"partition `number`, or -1 to hash the key as the Java client does "+
			"(default: where a compacted topic has the key, or else as --format json says, or else -1)")
	flags.Lookup("partition").DefValue = "0" // Help omits this value, and the text above has the default.
	flags.BoolVarP(&in.Tombstones, "tombstones", "Z", false,
		"send empty values as null, which deletes their keys from a compacted topic")
}

func (f *produceFlags) validateInput(changed func(string) bool, warn func(string)) error {
	in := &f.options.Input
	in.HasFormat = changed("format")
	in.HasKey = changed("key")
	in.HasPartition = changed("partition")
	in.Separator = cmdline.ExpandTabs(in.Separator)
	in.Format = strings.ToLower(in.Format)
	switch {
	case !slices.Contains([]string{"lines", "csv", "documents", "json", "raw"}, in.Format):
		return fmt.Errorf("--format must be lines, csv, documents, json or raw, not %q", in.Format)
	case in.Separator != "" && (in.HasKey || in.Format != "lines"):
		return errors.New("--key-separator cannot be combined with --key or another --format than lines")
	case len(in.KeyFields) > 0 && (in.HasKey || in.Separator != ""):
		return errors.New("--key-field cannot be combined with --key or --key-separator")
	case in.Partition < messages.AnyPartition:
		return fmt.Errorf("--partition must be -1 or more, not %d", in.Partition)
	}

	for _, header := range f.headers {
		i := strings.IndexAny(header, "=:") // rpk writes name:value
		if i < 1 {
			return fmt.Errorf("--header %s: write it as name=value", header)
		}
		if warning := units.PaddingWarning(header[:i]); warning != "" {
			warn(fmt.Sprintf("the header name %q %s", header[:i], warning))
		}
		in.Headers = append(in.Headers, kgo.RecordHeader{Key: header[:i], Value: []byte(header[i+1:])})
	}

	err := f.csv.validate(in.Format, changed)
	in.CSV = f.csv.CSV
	return err
}

func (f *produceFlags) defineSchemas(flags *pflag.FlagSet) {
	s := &f.options.Schemas
	s.Registry.Define(flags)
	s.Registry.ForRecords = true
	flags.StringVar(&s.Subject, "subject", "", "encode each value, which is JSON, with the schema of this `subject`")
	flags.StringVar(&s.KeySubject, "key-subject", "", "encode each key with the latest schema of this `subject`")
	flags.StringVar(&s.Version, "schema-version", "latest", "the `version` of --subject")
	flags.StringVar(&s.Message, "message", "", "the Protobuf message `name` in --subject (default: the first)")
}
