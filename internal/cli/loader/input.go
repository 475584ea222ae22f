package loader

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/korvet-io/korvet/internal/admin/messages"
	"github.com/korvet-io/korvet/internal/config/units"
	"github.com/korvet-io/korvet/internal/input/rows"
)

// Input turns the input of korvet produce into records.
type Input struct {
	Format, Key, Separator string
	KeyFields              []string
	Partition              int32
	Tombstones             bool
	CSV                    rows.CSV
	HasKey, HasPartition   bool               // Key and Partition are given
	HasFormat              bool               // Format is given, and is not merely the default
	Headers                []kgo.RecordHeader // added to every record

	encoders      messages.Encoders
	rowKey        *rows.Key       // nil without --key-field
	topicLimit    func() int      // returns max.message.bytes; may be nil
	checksColumns bool            // a value that cannot fill the table still needs a warning
	warn          func(string)    // may be nil
	warned        map[string]bool // the kinds of warnings given, after their prefixes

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

// readsRows reports whether the format makes a JSON object of each row.
func (i *Input) readsRows() bool { return i.Format == "csv" || i.Format == "documents" }

// read calls each as soon as a record is complete.
func (i *Input) read(in io.Reader, each func(line int, r *kgo.Record) error) error {
	if len(i.KeyFields) > 0 {
		i.rowKey = rows.NewKey(i.KeyFields, i.encoders.Key.AcceptedKinds())
	}

	emit := func(line int, text []byte) error {
		r, err := i.parse(text)
		if err != nil {
			return fmt.Errorf("line %d: %w", line, err)
		}
		plain := r.Value
		if err := i.encode(line, r); err != nil {
			return fmt.Errorf("line %d: %w", line, err)
		}

		i.warnOfTimestamp(line, r)
		if i.watcher != nil {
			if err := i.watcher.record(line, r, plain); err != nil {
				return err
			}
		}
		return each(line, r)
	}

	sink := rows.Sink{Row: emit, CheckSize: i.checkSize, Warn: i.warnOnce}
	i.textCauses = map[string]textCause{}
	sink.BecameText = func(column string, line int, cell string) {
		i.textCauses[column] = textCause{line, fmt.Sprintf("%.40s", cell)}
	}

	switch i.Format {
	case "raw":
		return i.readWhole(in, emit)
	case "documents":
		return rows.ReadDocuments(in, sink)
	case "csv":
		i.CSV.Accepts = i.encoders.Value.AcceptedKinds()
		return i.CSV.Read(in, sink)
	}
	return i.readByLine(in, emit)
}

// readByLine makes a record of each line, or of the lines of one value if that must be JSON.
func (i *Input) readByLine(in io.Reader, emit func(line int, text []byte) error) error {
	isJSON := i.Format == "json" || i.encoders.Value != nil
	open := spanningJSON{checkSize: i.checkSize}
	guard := indentGuard{emit: emit}
	err := readLines(in, i.checkSize, func(line int, text []byte) error {
		switch {
		case open.text == nil && i.skips(text, isJSON):
			return nil
		case isJSON:
			return open.add(line, text, i.Separator, emit)
		case i.HasFormat:
			return emit(line, bytes.Clone(text))
		}
		return guard.add(line, bytes.Clone(text))
	})

	switch {
	case err != nil:
		return err
	case open.text != nil:
		return emit(open.line, open.text)
	}
	return guard.flush()
}

// skips reports whether a line holds no record.
func (i *Input) skips(line []byte, isJSON bool) bool {
	if len(line) == 0 && i.Tombstones && i.HasKey && i.Format != "json" {
		return false
	}
	if isJSON || i.Separator != "" {
		line = bytes.TrimSpace(line)
	}
	return len(line) == 0
}

// readWhole makes one record of all input.
func (i *Input) readWhole(in io.Reader, emit func(line int, text []byte) error) error {
	if i.encoders.Value != nil { // it is text
		in = transform.NewReader(in, unicode.BOMOverride(transform.Nop))
	}

	var value bytes.Buffer
	for {
		n, err := value.ReadFrom(io.LimitReader(in, ordinaryRecordBytes))
		if err := cmp.Or(err, i.checkSize(value.Len())); err != nil {
			return err
		}
		if n < ordinaryRecordBytes {
			return emit(1, value.Bytes())
		}
	}
}

func (i *Input) warnOfTimestamp(line int, r *kgo.Record) {
	if r.Timestamp.IsZero() {
		return
	}
	if warning := units.TimestampWarning(r.Timestamp.UnixMilli()); warning != "" {
		i.warnOnce("timestamp", fmt.Sprintf("line %d: the timestamp %d %s", line, r.Timestamp.UnixMilli(), warning))
	}
}

// warnOnce gives only the first warning of each kind in an input, since the other lines usually have the same.
func (i *Input) warnOnce(kind, text string) {
	if i.warn == nil || i.warned[i.prefix+kind] {
		return
	}
	if i.warned == nil {
		i.warned = map[string]bool{}
	}

	i.warned[i.prefix+kind] = true
	i.warn(i.prefix + text)
}

// encode applies the schemas of --subject and --key-subject.
func (i *Input) encode(line int, r *kgo.Record) error {
	warnings, err := i.encoders.Encode(r)
	if err != nil && i.encoders.Value != nil && rows.IsArrayOfObjects(r.Value) {
		return fmt.Errorf("%w; to send each item of an array, use --format documents", err)
	}
	for _, w := range warnings {
		i.warnOnce(w.Kind, fmt.Sprintf("line %d: %s", line, w.Text))
	}
	return err
}

func (i *Input) parse(text []byte) (r *kgo.Record, err error) {
	r = &kgo.Record{Value: text, Partition: messages.AnyPartition}
	if i.Format == "json" {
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
	if i.Separator != "" {
		var found bool
		r.Key, r.Value, found = bytes.Cut(text, []byte(i.Separator))
		if !found {
			return nil, fmt.Errorf("%.40q has no %q after a key: correct the line or --key-separator", text,
				i.Separator)
		}
	}
	if i.HasKey {
		r.Key = []byte(i.Key)
	}
	if i.rowKey != nil {
		r.Key, err = i.rowKey.Of(r.Value)
		if err != nil {
			return nil, err
		}
	}
	if i.HasPartition {
		r.Partition = i.Partition
	}
	if i.Tombstones && len(r.Value) == 0 {
		r.Value = nil
	}
	r.Headers = append(r.Headers, i.Headers...)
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

// checkDateOrder checks --date-order, whose meaning depends on the topic.
func (i *Input) checkDateOrder(isTyped bool) error {
	if i.CSV.DateOrder != 0 && len(i.CSV.DateColumns) == 0 && !isTyped {
		return errors.New("--date-order needs --date-column, unless the topic has a typed table")
	}
	return nil
}
