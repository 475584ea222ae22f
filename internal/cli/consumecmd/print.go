package consumecmd

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/messages"
	"github.com/korvet-io/korvet/internal/cli/escape"
	"github.com/korvet-io/korvet/internal/cli/output"
	"github.com/korvet-io/korvet/internal/schema"
)

// recordPrinter writes records byte for byte, except that it escapes control characters on a terminal.
type recordPrinter struct {
	buffer    *bufio.Writer
	out       io.Writer
	json      *json.Encoder        // nil for text
	formatter *kgo.RecordFormatter // nil without --format
	separator string               // empty: no keys
	decoder   *recordDecoder       // nil: bytes are printed as they are
	printed   atomic.Int64
}

func newRecordPrinter(ctx context.Context, out io.Writer, asJSON bool, separator string) *recordPrinter {
	p := &recordPrinter{buffer: bufio.NewWriterSize(interruptibleWriter{ctx, out}, 64<<10), separator: separator}
	p.out = p.buffer
	if output.IsTerminal(out) {
		p.out = escape.Writer(p.buffer)
	}
	if asJSON {
		p.json = json.NewEncoder(p.out)
		p.json.SetEscapeHTML(false)
	}
	return p
}

// Print implements consumer.Printer.
func (p *recordPrinter) Print(ctx context.Context, r *kgo.Record) (err error) {
	var d messages.DecodedRecord
	if p.json != nil || p.formatter != nil || p.separator != "" {
		d.KeyDecoded, d.KeySchema, err = p.decoder.decode(ctx, r, schema.Key)
	}
	if err == nil {
		d.ValueDecoded, d.ValueSchema, err = p.decoder.decode(ctx, r, schema.Value)
	}
	if err != nil {
		return err
	}
	return p.printDecoded(r, d)
}

// Flush implements consumer.Printer.
func (p *recordPrinter) Flush() error { return p.buffer.Flush() }

// Printed implements consumer.Printer.
func (p *recordPrinter) Printed() int64 { return p.printed.Load() }

// printDecoded prints a record with the decoded parts of d in place of its own.
func (p *recordPrinter) printDecoded(r *kgo.Record, d messages.DecodedRecord) (err error) {
	p.printed.Add(1)
	key, value := r.Key, r.Value
	if d.KeyDecoded != nil {
		key = d.KeyDecoded
	}
	if d.ValueDecoded != nil {
		value = d.ValueDecoded
	}
	switch {
	case p.json != nil:
		d.Record = messages.FromKafka(r)
		d.DeliveryCount = r.DeliveryCount()
		err = p.json.Encode(d)
	case p.formatter != nil:
		decoded := *r
		decoded.Key, decoded.Value = key, value
		_, err = p.out.Write(p.formatter.AppendRecord(nil, &decoded))
	case p.separator != "":
		_, err = fmt.Fprintf(p.out, "%s%s%s\n", key, p.separator, value)
	default:
		_, err = fmt.Fprintf(p.out, "%s\n", value)
	}
	return err
}

const formatHelp = `--format takes the templates of rpk: %t topic, %p partition, %o offset, %k key, %v value,
%d timestamp, %h{%k=%v } headers, %V the value's length, \n and \t. Modifiers select a form: %v{hex}, %v{base64},
%d{go#RFC3339#}, and %k{unpack[>q]} for a key that is a 64-bit number.`

// parseRecordFormat returns nil for an empty template.
func parseRecordFormat(template string) (*kgo.RecordFormatter, error) {
	if template == "" {
		return nil, nil
	}
	formatter, err := kgo.NewRecordFormatter(template)
	if err == nil && !strings.Contains(template, "%") {
		err = errors.New("it prints nothing of a record")
	}
	if err != nil {
		return nil, fmt.Errorf(`--format: %w; write a template like '%%t %%p %%o %%k %%v\n'`, err)
	}
	return formatter, nil
}
