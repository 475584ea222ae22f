package ingest

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/input/rows"
	"github.com/korvet-io/korvet/internal/input/textfile"
)

const (
	// maxEncodedBytes bounds a request's batches. Keys and a schema's defaults can make them larger than the body.
	maxEncodedBytes = 2 * MaxBodyBytes
	// eventExpansion is how much longer than max.message.bytes an event may be before it is compacted and encoded.
	eventExpansion = 8
	maxWarnings    = 10

	// These factors estimate memory. A batch has spare capacity, and is copied into a request and by the broker. An event
	// is held as it was written and in compact form, and a schema's encoder has a node for each of its values.
	batchMemory        = 3
	eventMemory        = 4
	encodedEventMemory = 16
)

// body turns a request's events into batches.
type body struct {
	Request
	held    *reservation
	key     *rows.Key // nil if the records have no keys
	place   func(key []byte) (partition int)
	batches *batches

	longestEvent int // in bytes, as it was written
	warnings     []string
	warned       map[string]bool // by kind
}

func newBody(r Request, held *reservation, now time.Time) *body {
	b := &body{Request: r, held: held, batches: newBatches(r, now), warned: map[string]bool{}}
	if len(r.KeyFields) > 0 {
		b.key = rows.NewKey(r.KeyFields, r.Encoders.Key.AcceptedKinds())
	}
	return b
}

// read returns nil or a *Refusal.
func (b *body) read(ctx context.Context) error {
	if b.BodyBytes > MaxBodyBytes {
		return errBodyTooLarge()
	}
	sent := &boundedReader{in: b.Body}
	decoded, err := textfile.Decode(sent)
	if err != nil {
		return explainRead(sent, err)
	}

	text := &boundedReader{in: decoded}
	err = rows.ReadDecodedDocuments(text, rows.Sink{
		Row:       func(line int, event []byte) error { return b.add(ctx, line, event) },
		CheckSize: func(bytes int) error { return b.expect(ctx, bytes) },
		Warn:      b.warn,
		Borrows:   true,
	})

	refusal, isRefusal := errors.AsType[*Refusal](err)
	switch {
	case isRefusal:
		return refusal
	case text.err != nil && (err == nil || errors.Is(err, text.err)):
		return explainRead(sent, text.err)
	case err != nil:
		return refuse(Invalid, "record %d, %v", b.batches.records+1, err)
	case !text.hasContent:
		return refuse(Invalid, "the body is empty: send a JSON object, an array of objects, or JSON Lines")
	}
	return nil
}

// expect is called while a long event is being read.
func (b *body) expect(ctx context.Context, bytes int) error {
	limit := b.batches.recordLimit
	if bytes/eventExpansion > limit {
		return refuse(TooLarge, "record %d is longer than the topic's max.message.bytes of %d", b.batches.records+1, limit)
	}

	b.longestEvent = max(b.longestEvent, bytes)
	return b.reserve(ctx)
}

func (b *body) reserve(ctx context.Context) error {
	factor := eventMemory
	if b.Encoders.Value != nil {
		factor = encodedEventMemory
	}
	return b.held.cover(ctx, int64(requestBytes/2+batchMemory*b.batches.footprint()+factor*b.longestEvent))
}

func (b *body) add(ctx context.Context, line int, event []byte) error {
	number := b.batches.records + 1
	if number > MaxRecords {
		return refuse(TooLarge, "the body has more than %d records: split it", MaxRecords)
	}

	key, value, err := b.encode(event)
	if err != nil {
		return refuse(Invalid, "record %d, line %d: %v", number, line, err)
	}
	if err := b.batches.add(b.place(key), key, value); err != nil {
		return refuse(TooLarge, "record %d, line %d: %v", number, line, err)
	}

	if b.batches.bytes > maxEncodedBytes {
		return refuse(TooLarge, "the encoded records exceed %d MiB: split the body", maxEncodedBytes>>20)
	}
	return b.reserve(ctx)
}

func (b *body) encode(event []byte) (key, value []byte, err error) {
	if b.key != nil {
		key, err = b.key.Of(event)
	}
	if err != nil || (b.Encoders.Key == nil && b.Encoders.Value == nil) {
		return key, event, err
	}

	r := kgo.Record{Key: key, Value: event}
	warnings, err := b.Encoders.Encode(&r)
	for _, w := range warnings {
		b.warn(w.Kind, w.Text)
	}
	return r.Key, r.Value, err
}

// warn keeps the first warning of each kind.
func (b *body) warn(kind, text string) {
	if !b.warned[kind] && len(b.warnings) < maxWarnings {
		b.warned[kind] = true
		b.warnings = append(b.warnings, text)
	}
}

// result must be called only after all batches were acknowledged.
func (b *body) result() *Result {
	result := &Result{Records: b.batches.records, Offsets: b.batches.progress().Written}
	result.Warning = strings.Join(b.warnings, "; ")
	if !b.Topic.Config.LogAppendTime {
		result.Timestamp = b.batches.timestamp
	}
	return result
}

func errBodyTooLarge() *Refusal {
	return refuse(TooLarge, "the body exceeds %d MiB, as sent or unpacked: split it", MaxBodyBytes>>20)
}

// explainRead prefers the connection's own error, which the decoders would report as damage.
func explainRead(sent *boundedReader, err error) *Refusal {
	if sent.err != nil {
		err = sent.err
	}

	if refusal, ok := errors.AsType[*Refusal](err); ok {
		return refusal
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return refuse(TimedOut, "the body did not arrive in time: send it again, or in smaller parts")
	}
	return refuse(Invalid, "read the body: %v", err)
}

// boundedReader fails after MaxBodyBytes, and remembers its failure.
type boundedReader struct {
	in         io.Reader
	bytes      int
	hasContent bool // it has read something other than white space
	err        error
}

// Read fills p unless the input ends, because an event that spans two reads is parsed slowly.
func (r *boundedReader) Read(p []byte) (n int, err error) {
	if r.err != nil {
		return 0, r.err
	}

	for n < len(p) && err == nil {
		var more int
		more, err = r.in.Read(p[n:])
		n += more
	}
	r.bytes += n
	if r.bytes > MaxBodyBytes {
		n, err = 0, errBodyTooLarge()
	}

	r.hasContent = r.hasContent || len(bytes.TrimSpace(p[:n])) > 0
	if err != io.EOF {
		r.err = err
	}
	return n, err
}
