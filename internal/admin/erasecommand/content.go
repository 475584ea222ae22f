package erasecommand

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/binary"
	"slices"
	"strconv"
	"unicode"
	"unicode/utf8"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/text/unicode/norm"

	"github.com/korvet-io/korvet/internal/admin/messages"
	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/util/jsonscan"
)

// content is what a search can read of a record.
type content struct {
	record     *kgo.Record
	key, value part
}

// part is a key or a value.
type part struct {
	json      []byte // nil unless it is a JSON object or array, or has a schema
	text      []byte
	binary    bool // it is neither text nor decoded, so it may hold anything
	undecoded bool // the subject that its topic names cannot read it
}

func readContent(ctx context.Context, decoder *messages.Decoder, r *kgo.Record) (*content, error) {
	key, err := decoder.Decode(ctx, r, schema.Key)
	if err != nil {
		return nil, err
	}
	value, err := decoder.Decode(ctx, r, schema.Value)
	if err != nil {
		return nil, err
	}
	return &content{record: r, key: newPart(r.Key, key), value: newPart(r.Value, value)}, nil
}

func newPart(data []byte, decoded *messages.Decoded) part {
	if decoded != nil && decoded.Err == nil {
		return part{json: decoded.JSON, text: decoded.JSON}
	}

	p := part{text: data, undecoded: decoded != nil && decoded.Subject != ""}
	if raw := jsonscan.Value(jsonscan.TrimBOM(data)); raw != nil && (raw[0] == '{' || raw[0] == '[') {
		p.json = raw
	}
	p.binary = !utf8.Valid(data) || slices.ContainsFunc(data, func(b byte) bool { return b < '\t' })
	if decoded != nil && p.json == nil { // Protobuf without a schema id can look like text.
		p.binary = true
	}
	return p
}

// idText returns the text of a binary integer or UUID, as Kafka's serializers write them, or nil for other sizes.
func idText(data []byte) []byte {
	switch len(data) {
	case 4:
		return strconv.AppendInt(nil, int64(int32(binary.BigEndian.Uint32(data))), 10)
	case 8:
		return strconv.AppendInt(nil, int64(binary.BigEndian.Uint64(data)), 10)
	case 16:
		return []byte(uuid.UUID(data).String())
	}
	return nil
}

// keyUnreadable reports whether the key is binary, and no integer or UUID.
func (c *content) keyUnreadable() bool {
	return c.key.binary && (c.key.undecoded || idText(c.record.Key) == nil)
}

// texts returns everything in the record that could name a person.
func (c *content) texts() [][]byte {
	texts := [][]byte{messages.Unescape(c.key.text), messages.Unescape(c.value.text)}
	if c.key.binary {
		texts = append(texts, idText(c.record.Key))
	}

	for _, h := range c.record.Headers {
		texts = append(texts, h.Value)
		if newPart(h.Value, nil).binary {
			texts = append(texts, idText(h.Value))
		}
	}
	return texts
}

// hasWord reports whether the record has a text, in any case, that is not part of a longer word or number.
func (c *content) hasWord(word string) bool {
	wanted := bytes.ToLower(bytes.TrimSpace([]byte(word)))
	inWord := func(r rune, _ int) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) }
	for _, text := range c.texts() {
		text = bytes.ToLower(text)
		for at := 0; len(wanted) > 0; at++ {
			skipped := bytes.Index(text[at:], wanted)
			if skipped < 0 {
				break
			}

			at += skipped
			if !inWord(utf8.DecodeLastRune(text[:at])) && !inWord(utf8.DecodeRune(text[at+len(wanted):])) {
				return true
			}
		}
	}
	return false
}

// loosely removes the differences that typing and pasting make: case, spaces, quotes, wildcards, invisible characters,
// kinds of dashes and the composition of accents.
func loosely(text []byte) []byte {
	return bytes.Map(func(r rune) rune {
		switch {
		case unicode.IsLetter(r), unicode.IsDigit(r):
			return unicode.ToLower(r)
		case r == '%', r == '*', r == '`', unicode.In(r, unicode.White_Space, unicode.Quotation_Mark, unicode.Cf):
			return -1
		case unicode.Is(unicode.Dash, r):
			return '-'
		}
		return r
	}, norm.NFC.Bytes(text))
}

// base64Forms returns the characters that a text determines in base64, at each of its three alignments. It omits forms
// that are short enough to occur by chance.
func base64Forms(text string) (forms [][]byte) {
	const minLength = 7
	for shift := range 3 {
		encoded := base64.RawStdEncoding.AppendEncode(nil, append(make([]byte, shift), text...))
		first := (8*shift + 5) / 6
		end := 8 * (shift + len(text)) / 6
		if end-first >= minLength {
			forms = append(forms, encoded[first:end])
		}
	}
	return forms
}
