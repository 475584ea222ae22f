package messages

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/filter"
	"github.com/korvet-io/korvet/internal/schema"
)

// Filter matches the records that satisfy its expression and contain all of its texts, literally or in JSON's escapes:
// "Müller" also finds "M\u00fcller". The zero value matches all.
type Filter struct {
	Key, Value string
	Header     string             // searched in each "name=value"
	IgnoreCase bool               // in the three texts
	Expression *filter.Expression // optional
}

// CompileExpression returns nil for blank text.
func CompileExpression(text string) (*filter.Expression, error) {
	if strings.TrimSpace(text) == "" {
		return nil, nil
	}
	return filter.Compile(text, time.Now())
}

// Matches fails if ctx has ended, if decoder, which may be nil, cannot read the registry, or with filter.ErrTooCostly.
func (f Filter) Matches(ctx context.Context, decoder *Decoder, r *kgo.Record) (bool, error) {
	if f == (Filter{IgnoreCase: f.IgnoreCase}) {
		return true, nil
	} else if err := ctx.Err(); err != nil {
		return false, err
	}
	if f.Header != "" && !slices.ContainsFunc(r.Headers, func(h kgo.RecordHeader) bool {
		return f.contains(slices.Concat([]byte(h.Key+"="), h.Value), f.Header)
	}) {
		return false, nil
	}
	decode := func(part schema.Part) ([]byte, error) { return decoder.json(ctx, r, part) }
	search := func(part schema.Part, data []byte, text string) (bool, error) {
		if text == "" || f.contains(data, text) {
			return true, nil
		}
		decoded, err := decode(part)
		return decoded != nil && f.contains(decoded, text), err
	}
	if found, err := search(schema.Key, r.Key, f.Key); !found {
		return false, err
	}
	if found, err := search(schema.Value, r.Value, f.Value); !found || f.Expression == nil {
		return found, err
	}
	matches, err := f.Expression.Matches(ctx, r, decode)
	if errors.Is(err, filter.ErrTooCostly) {
		err = fmt.Errorf("partition %d, offset %d: %w", r.Partition, r.Offset, err)
	}
	return matches, err
}

// json returns nil for a part that cannot be decoded, and if d is nil.
func (d *Decoder) json(ctx context.Context, r *kgo.Record, part schema.Part) ([]byte, error) {
	if d == nil {
		return nil, nil
	}
	decoded, err := d.Decode(ctx, r, part)
	if decoded == nil {
		return nil, err
	}
	return decoded.JSON, nil
}

var (
	// jsonEscapes matches whole runs, which keeps the halves of a surrogate pair together.
	jsonEscapes = regexp.MustCompile(`(?:\\u[0-9a-fA-F]{4}|\\["\\/bfnrt])+`)
	// escapable matches the characters that JSON encoders escape.
	escapable = regexp.MustCompile(`[^\w .,:@-]`)
)

func (f Filter) contains(data []byte, text string) bool {
	wanted := f.fold([]byte(text))
	if bytes.Contains(f.fold(data), wanted) {
		return true
	}
	if bytes.IndexByte(data, '\\') < 0 || !escapable.MatchString(text) {
		return false
	}
	return bytes.Contains(f.fold(Unescape(data)), wanted)
}

// Unescape replaces JSON's escapes in any text with the characters that they stand for.
func Unescape(data []byte) []byte {
	if bytes.IndexByte(data, '\\') < 0 {
		return data
	}
	return jsonEscapes.ReplaceAllFunc(data, func(escapes []byte) []byte {
		var plain string
		_ = json.Unmarshal([]byte(`"`+string(escapes)+`"`), &plain) // the pattern matches only valid escapes
		return []byte(plain)
	})
}

// fold converts twice, because some letters have two forms in one case, like σ and ς.
func (f Filter) fold(data []byte) []byte {
	if !f.IgnoreCase {
		return data
	}
	return bytes.ToLower(bytes.ToUpper(data))
}
