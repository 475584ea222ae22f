package cli

import (
	"bufio"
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
	"github.com/korvet-io/korvet/internal/config/units"
)

// maxRecordBytes is the broker's default limit for a decompressed batch.
const maxRecordBytes = 16 << 20

var errRecordTooLong = fmt.Errorf("the record is longer than %s: split it", sizeText(maxRecordBytes))

// recordInput turns the input of korvet produce into records.
type recordInput struct {
	format, key, separator string
	headerFlags            []string
	partition              int32
	tombstones             bool

	hasKey, hasPartition bool
	headers              []kgo.RecordHeader
	encoders             messages.Encoders
	warn                 func(string) // may be nil
	warned               []string     // the kinds of warnings given
}

func (f *recordInput) define(flags *pflag.FlagSet) {
	flags.StringVar(&f.format, "format", "lines",
		"input `format`: lines, json (the output of consume --json) or raw (all input is one value)")
	flags.StringVarP(&f.key, "key", "k", "", "`key` of every record")
	flags.StringVarP(&f.separator, "key-separator", "K", "",
		"split each line into key and value at the first `text`; \\t is a tab")
	flags.StringArrayVarP(&f.headerFlags, "header", "H", nil,
		"add the header `name=value` or name:value to every record; repeatable")
	flags.Int32VarP(&f.partition, "partition", "p", messages.AnyPartition,
		"partition `number`; -1 chooses by the key, as the Java client does")
	flags.BoolVarP(&f.tombstones, "tombstones", "Z", false,
		"send empty values as null, which deletes their keys from a compacted topic")
}

func (f *recordInput) validate(changed func(string) bool) error {
	f.hasKey = changed("key")
	f.hasPartition = changed("partition")
	f.separator = expandTabs(f.separator)
	f.format = strings.ToLower(f.format)
	switch {
	case !slices.Contains([]string{"lines", "json", "raw"}, f.format):
		return fmt.Errorf("--format must be lines, json or raw, not %q", f.format)
	case f.separator != "" && (f.hasKey || f.format != "lines"):
		return errors.New("--key-separator cannot be combined with --key, --format json or --format raw")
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
	return nil
}

func expandTabs(text string) string { return strings.ReplaceAll(text, `\t`, "\t") }

// read calls each as soon as a record is complete.
func (f *recordInput) read(in io.Reader, each func(line int, r *kgo.Record) error) error {
	emit := func(line int, text []byte) error {
		r, err := f.parse(text)
		if err == nil {
			err = f.encode(line, r)
		}
		if err != nil {
			return fmt.Errorf("line %d: %w", line, err)
		}
		if warning := units.TimestampWarning(r.Timestamp.UnixMilli()); warning != "" {
			f.warnOnce("timestamp", fmt.Sprintf("line %d: the timestamp %d %s", line, r.Timestamp.UnixMilli(), warning))
		}
		return each(line, r)
	}
	if f.format == "raw" {
		return f.readWhole(in, emit)
	}
	isJSON := f.format == "json" || f.encoders.Value != nil
	var open spanningJSON
	err := readLines(in, func(line int, text []byte) error {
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
	value, err := io.ReadAll(io.LimitReader(in, maxRecordBytes+1))
	if err != nil || len(value) > maxRecordBytes {
		return cmp.Or(err, errRecordTooLong)
	}
	return emit(1, value)
}

// warnOnce gives only the first warning of each kind, since the other lines usually have the same.
func (f *recordInput) warnOnce(kind, text string) {
	if f.warn != nil && !slices.Contains(f.warned, kind) {
		f.warned = append(f.warned, kind)
		f.warn(text)
	}
}

// encode applies the schemas of --subject and --key-subject.
func (f *recordInput) encode(line int, r *kgo.Record) error {
	warnings, err := f.encoders.Encode(r)
	if err != nil && f.encoders.Value != nil && isArrayOfObjects(r.Value) {
		return fmt.Errorf("%w; to send each item of an array, unpack it with jq '.[]'", err)
	}
	for _, w := range warnings {
		f.warnOnce(w.Kind, fmt.Sprintf("line %d: %s", line, w.Text))
	}
	return err
}

func isArrayOfObjects(text []byte) bool {
	items, isArray := bytes.CutPrefix(bytes.TrimSpace(text), []byte("["))
	return isArray && bytes.HasPrefix(bytes.TrimSpace(items), []byte("{"))
}

func (f *recordInput) parse(text []byte) (r *kgo.Record, err error) {
	r = &kgo.Record{Value: text, Partition: messages.AnyPartition}
	if f.format == "json" {
		if bytes.HasPrefix(bytes.TrimSpace(text), []byte("[")) {
			return nil, errors.New("--format json takes JSON objects, not an array: unpack it with jq '.[]'")
		}
		r, err = parseJSONRecord(text)
		if err != nil {
			return nil, fmt.Errorf(`%w; --format json takes records like {"key":"text","value":"text"}, `+
				`so leave it out to send each line as a value`, err)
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
	var r decodedRecord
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

// readLines decodes the input by its byte order mark, if it has one, and otherwise leaves the bytes as they are.
func readLines(in io.Reader, each func(line int, text []byte) error) error {
	buffered := bufio.NewReader(in)
	first, err := buffered.Peek(1) // waiting for three bytes would hold back a short first line
	if err == io.EOF {
		return nil
	} else if err != nil {
		return err
	}
	in = buffered
	if first[0] >= 0xef { // it may begin a byte order mark
		in = transform.NewReader(in, unicode.BOMOverride(transform.Nop))
	}
	scanner := bufio.NewScanner(in)
	scanner.Buffer(make([]byte, 64<<10), maxRecordBytes)
	scanner.Split(lineSplitter())
	line := 1
	for ; scanner.Scan() && scanner.Err() == nil; line++ { // after a read error, the last line is incomplete
		if line == 1 && isBinary(scanner.Bytes()) {
			return errors.New("the input is compressed, binary, or UTF-16 without a byte order mark: " +
				"convert it to UTF-8 text, or send it as one record with --format raw")
		}
		if err := each(line, scanner.Bytes()); err != nil {
			return err
		}
	}
	if errors.Is(scanner.Err(), bufio.ErrTooLong) {
		return fmt.Errorf("line %d: %w", line, errRecordTooLong)
	}
	return scanner.Err()
}

// isBinary recognizes binary files and UTF-16 by a NUL or a signature in the first line.
func isBinary(line []byte) bool {
	return bytes.IndexByte(line, 0) >= 0 ||
		slices.ContainsFunc([]string{"\x1f\x8b", "PK\x03\x04", "\x28\xb5\x2f\xfd", "\x89PNG", "%PDF-"},
			func(magic string) bool { return bytes.HasPrefix(line, []byte(magic)) })
}

// lineSplitter splits at LF or CRLF, and at CR in an input without any LF.
func lineSplitter() bufio.SplitFunc {
	end := []byte("\n")
	first := true
	return func(data []byte, atEOF bool) (int, []byte, error) {
		if first && (atEOF || len(data) >= maxRecordBytes) && !bytes.Contains(data, end) {
			end = []byte("\r")
		}
		line, rest, found := bytes.Cut(data, end)
		incomplete := !found && !atEOF
		if len(data) == 0 || incomplete {
			return 0, nil, nil
		}
		first = false
		return len(data) - len(rest), bytes.TrimSuffix(line, []byte("\r")), nil
	}
}
