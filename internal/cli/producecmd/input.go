package producecmd

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/korvet-io/korvet/internal/admin/messages"
	"github.com/korvet-io/korvet/internal/cli/cmdline"
	"github.com/korvet-io/korvet/internal/config/units"
	"github.com/korvet-io/korvet/internal/input/rows"
)

// recordInput turns the input of korvet produce into records.
type recordInput struct {
	format, key, separator string
	headerFlags, keyFields []string
	partition              int32
	tombstones             bool
	csv                    csvFlags

	hasKey, hasPartition bool
	headers              []kgo.RecordHeader
	encoders             messages.Encoders
	rowKey               *rows.Key       // nil without --key-field
	topicLimit           func() int      // returns max.message.bytes; may be nil
	checksColumns        bool            // a value that cannot fill the table still needs a warning
	warn                 func(string)    // may be nil
	warned               map[string]bool // the kinds of warnings given, after their prefixes

	// These belong to the input that is being read.
	prefix     string               // of warnings
	textCauses map[string]textCause // by CSV column
	watcher    *inputWatcher        // may be nil
}

// inputWatcher sees the records of one input before they are passed on.
type inputWatcher struct {
	record func(line int, r *kgo.Record, text []byte) error // text is the value before encoding
	end    func() error                                     // follows the last record
}

// textCause is the cell because of which a CSV column is text.
type textCause struct {
	line int
	cell string
}

func (f *recordInput) define(flags *pflag.FlagSet) {
	flags.StringVar(&f.format, "format", "lines",
		"input `format`: lines, csv, documents (JSON objects, or an array of them), "+
			"json (the output of consume --json) or raw (all input is one value)")
	f.csv.define(flags)
	flags.StringSliceVar(&f.keyFields, "key-field", nil, "take each key from the CSV columns or JSON fields with these `names`")
	flags.StringVarP(&f.key, "key", "k", "", "`key` of every record")
	flags.StringVarP(&f.separator, "key-separator", "K", "",
		"split each line into key and value at the first `text`; \\t is a tab")
	flags.StringArrayVarP(&f.headerFlags, "header", "H", nil,
		"add the header `name=value` or name:value to every record; repeatable")
	flags.Int32VarP(&f.partition, "partition", "p", messages.AnyPartition,
		"partition `number`, or -1 to hash the key as the Java client does "+
			"(default: where a compacted topic has the key, or else as --format json says, or else -1)")
	flags.Lookup("partition").DefValue = "0" // Help omits this value, and the text above has the default.
	flags.BoolVarP(&f.tombstones, "tombstones", "Z", false,
		"send empty values as null, which deletes their keys from a compacted topic")
}

func (f *recordInput) validate(changed func(string) bool) error {
	f.hasKey = changed("key")
	f.hasPartition = changed("partition")
	f.separator = cmdline.ExpandTabs(f.separator)
	f.format = strings.ToLower(f.format)
	switch {
	case !slices.Contains([]string{"lines", "csv", "documents", "json", "raw"}, f.format):
		return fmt.Errorf("--format must be lines, csv, documents, json or raw, not %q", f.format)
	case f.separator != "" && (f.hasKey || f.format != "lines"):
		return errors.New("--key-separator cannot be combined with --key or another --format than lines")
	case len(f.keyFields) > 0 && (f.hasKey || f.separator != ""):
		return errors.New("--key-field cannot be combined with --key or --key-separator")
	case f.partition < messages.AnyPartition:
		return fmt.Errorf("--partition must be -1 or more, not %d", f.partition)
	}
	for _, header := range f.headerFlags {
		i := strings.IndexAny(header, "=:") // rpk writes name:value
		if i < 1 {
			return fmt.Errorf("--header %s: write it as name=value", header)
		}
		if warning := units.PaddingWarning(header[:i]); warning != "" && f.warn != nil {
			f.warn(fmt.Sprintf("the header name %q %s", header[:i], warning))
		}
		f.headers = append(f.headers, kgo.RecordHeader{Key: header[:i], Value: []byte(header[i+1:])})
	}
	return f.csv.validate(f.format, changed)
}

// readsRows reports whether the format makes a JSON object of each row.
func (f *recordInput) readsRows() bool { return f.format == "csv" || f.format == "documents" }

// read calls each as soon as a record is complete.
func (f *recordInput) read(in io.Reader, each func(line int, r *kgo.Record) error) error {
	if len(f.keyFields) > 0 {
		f.rowKey = rows.NewKey(f.keyFields, f.encoders.Key.AcceptedKinds())
	}

	emit := func(line int, text []byte) error {
		r, err := f.parse(text)
		if err != nil {
			return fmt.Errorf("line %d: %w", line, err)
		}
		plain := r.Value
		if err := f.encode(line, r); err != nil {
			return fmt.Errorf("line %d: %w", line, err)
		}

		f.warnOfTimestamp(line, r)
		if f.watcher != nil {
			if err := f.watcher.record(line, r, plain); err != nil {
				return err
			}
		}
		return each(line, r)
	}

	sink := rows.Sink{Row: emit, CheckSize: f.checkSize, Warn: f.warnOnce}
	f.textCauses = map[string]textCause{}
	sink.BecameText = func(column string, line int, cell string) {
		f.textCauses[column] = textCause{line, fmt.Sprintf("%.40s", cell)}
	}

	switch f.format {
	case "raw":
		return f.readWhole(in, emit)
	case "documents":
		return rows.ReadDocuments(in, sink)
	case "csv":
		f.csv.Accepts = f.encoders.Value.AcceptedKinds()
		return f.csv.Read(in, sink)
	}
	return f.readByLine(in, emit)
}

// readByLine makes a record of each line, or of the lines of one value if that must be JSON.
func (f *recordInput) readByLine(in io.Reader, emit func(line int, text []byte) error) error {
	isJSON := f.format == "json" || f.encoders.Value != nil
	open := spanningJSON{checkSize: f.checkSize}
	err := readLines(in, f.checkSize, func(line int, text []byte) error {
		switch {
		case open.text == nil && f.skips(text, isJSON):
			return nil
		case isJSON:
			return open.add(line, text, f.separator, emit)
		}
		return emit(line, bytes.Clone(text))
	})
	if err == nil && open.text != nil {
		return emit(open.line, open.text)
	}
	return err
}

// skips reports whether a line holds no record.
func (f *recordInput) skips(line []byte, isJSON bool) bool {
	if len(line) == 0 && f.tombstones && f.hasKey && f.format != "json" {
		return false
	}
	if isJSON || f.separator != "" {
		line = bytes.TrimSpace(line)
	}
	return len(line) == 0
}

// readWhole makes one record of all input.
func (f *recordInput) readWhole(in io.Reader, emit func(line int, text []byte) error) error {
	if f.encoders.Value != nil { // it is text
		in = transform.NewReader(in, unicode.BOMOverride(transform.Nop))
	}

	var value bytes.Buffer
	for {
		n, err := value.ReadFrom(io.LimitReader(in, ordinaryRecordBytes))
		if err := cmp.Or(err, f.checkSize(value.Len())); err != nil {
			return err
		}
		if n < ordinaryRecordBytes {
			return emit(1, value.Bytes())
		}
	}
}

func (f *recordInput) warnOfTimestamp(line int, r *kgo.Record) {
	if r.Timestamp.IsZero() {
		return
	}
	if warning := units.TimestampWarning(r.Timestamp.UnixMilli()); warning != "" {
		f.warnOnce("timestamp", fmt.Sprintf("line %d: the timestamp %d %s", line, r.Timestamp.UnixMilli(), warning))
	}
}

// warnOnce gives only the first warning of each kind in an input, since the other lines usually have the same.
func (f *recordInput) warnOnce(kind, text string) {
	if f.warn == nil || f.warned[f.prefix+kind] {
		return
	}
	if f.warned == nil {
		f.warned = map[string]bool{}
	}

	f.warned[f.prefix+kind] = true
	f.warn(f.prefix + text)
}

// encode applies the schemas of --subject and --key-subject.
func (f *recordInput) encode(line int, r *kgo.Record) error {
	warnings, err := f.encoders.Encode(r)
	if err != nil && f.encoders.Value != nil && rows.IsArrayOfObjects(r.Value) {
		return fmt.Errorf("%w; to send each item of an array, use --format documents", err)
	}
	for _, w := range warnings {
		f.warnOnce(w.Kind, fmt.Sprintf("line %d: %s", line, w.Text))
	}
	return err
}

func (f *recordInput) parse(text []byte) (r *kgo.Record, err error) {
	r = &kgo.Record{Value: text, Partition: messages.AnyPartition}
	if f.format == "json" {
		if bytes.HasPrefix(bytes.TrimSpace(text), []byte("[")) {
			return nil, errors.New("--format json takes JSON objects, not an array: unpack it with jq '.[]', " +
				"or send each item as a value with --format documents")
		}
		r, err = parseJSONRecord(text)
		if err != nil {
			return nil, fmt.Errorf(`%w; --format json takes records like {"key":"text","value":"text"}, `+
				`so use --format documents to send each object as a value`, err)
		}
	}
	if f.separator != "" {
		var found bool
		r.Key, r.Value, found = bytes.Cut(text, []byte(f.separator))
		if !found {
			return nil, fmt.Errorf("%.40q has no %q after a key: correct the line or --key-separator", text,
				f.separator)
		}
	}
	if f.hasKey {
		r.Key = []byte(f.key)
	}
	if f.rowKey != nil {
		r.Key, err = f.rowKey.Of(r.Value)
		if err != nil {
			return nil, err
		}
	}
	if f.hasPartition {
		r.Partition = f.partition
	}
	if f.tombstones && len(r.Value) == 0 {
		r.Value = nil
	}
	r.Headers = append(r.Headers, f.headers...)
	return r, nil
}

func parseJSONRecord(text []byte) (*kgo.Record, error) {
	text = bytes.TrimSpace(text)
	if !utf8.Valid(text) { // the decoder would replace bytes silently
		return nil, errors.New("the line is not UTF-8")
	}
	if !json.Valid(text) || text[0] != '{' {
		return nil, errors.New("the line is not a JSON object")
	}
	var r messages.DecodedRecord
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&r); err != nil {
		if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
			err = fmt.Errorf("field %q cannot be a JSON %s", strings.TrimPrefix(wrong.Field, "Record."), wrong.Value)
		}
		return nil, err
	}
	return r.ToKafka()
}
