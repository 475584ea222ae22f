package codec

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math"
	"strconv"
	"unicode"
	"unicode/utf8"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/korvet-io/korvet/internal/schema"
)

// jsonWriter appends JSON. Its user checks full after each value.
type jsonWriter struct {
	noDefault []protoreflect.FieldDescriptor // see schema.Envelope

	out   []byte
	limit int
}

func (w *jsonWriter) full() bool { return len(w.out) > w.limit }

func (w *jsonWriter) raw(text string) { w.out = append(w.out, text...) }

// separate writes the comma before a member or an item, unless it is the first.
func (w *jsonWriter) separate() {
	if last := w.out[len(w.out)-1]; last != '{' && last != '[' {
		w.raw(",")
	}
}

func (w *jsonWriter) key(name string) {
	w.separate()
	w.string(name)
	w.raw(":")
}

// string escapes all control characters, so that the result is safe on a terminal. Invalid UTF-8 becomes U+FFFD.
func (w *jsonWriter) string(text string) {
	w.raw(`"`)
	for _, r := range text {
		switch {
		case w.full():
			return
		case r == '"' || r == '\\':
			w.out = append(w.out, '\\', byte(r))
		case r == '\n':
			w.raw(`\n`)
		case r == '\t':
			w.raw(`\t`)
		case unicode.IsControl(r):
			const digits = "0123456789abcdef"
			w.out = append(w.out, '\\', 'u', '0', '0', digits[r>>4], digits[r&15])
		default:
			w.out = utf8.AppendRune(w.out, r)
		}
	}
	w.raw(`"`)
}

func (w *jsonWriter) bytes(data []byte) {
	w.out = append(base64.StdEncoding.AppendEncode(append(w.out, '"'), data), '"')
}

func (w *jsonWriter) int(n int64) { w.out = strconv.AppendInt(w.out, n, 10) }

func (w *jsonWriter) float(f float64, bits int) {
	switch {
	case math.IsNaN(f):
		w.raw(`"NaN"`)
	case math.IsInf(f, 1):
		w.raw(`"Infinity"`)
	case math.IsInf(f, -1):
		w.raw(`"-Infinity"`)
	default:
		w.out = schema.AppendFloat(w.out, f, bits)
	}
}

// compact writes JSON text without its spaces.
func (w *jsonWriter) compact(text []byte) error {
	if !utf8.Valid(text) {
		return errJSONNotUTF8
	}
	buffer := bytes.NewBuffer(w.out)
	if err := json.Compact(buffer, text); err != nil {
		return fmt.Errorf("invalid JSON: %w", err)
	}
	w.out = buffer.Bytes()
	return nil
}
