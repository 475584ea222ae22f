// Package codec checks keys and values against their schemas, and converts them to and from plain JSON. The time and
// memory that a call takes are bounded by the sizes of its input and its schema, and it does not retain the input.
//
// In plain JSON, a union is its bare value, an enum is its symbol, bytes are base64, a decimal is a number, dates and
// times are ISO 8601 text, and NaN and the infinities are strings.
package codec

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/korvet-io/korvet/internal/schema"
)

const (
	maxDepth  = 1000     // levels of nesting in one key or value
	maxOutput = 64 << 20 // bytes that one conversion may write
)

var (
	errNotUTF8   = errors.New("the string is not UTF-8")
	errTooDeep   = fmt.Errorf("the data is nested more than %d levels deep", maxDepth)
	errTooLarge  = fmt.Errorf("the result has more than %d MiB", maxOutput>>20)
	errTooCostly = errors.New("the data takes too many steps for its size")
)

// Validate returns why a key or value does not match its schema, or nil.
func Validate(s *schema.Schema, e schema.Envelope) error {
	switch s.Format() {
	case schema.Avro:
		return readAvro(s, e.Payload, nil)
	case schema.Protobuf:
		_, err := validateProtobuf(s, e)
		return err
	}
	return validateJSON(s, e.Payload)
}

// MatchesExactly reports whether an Avro or Protobuf schema can have written some data. Unlike Validate, it refuses
// Protobuf's unknown fields, and numbers that a field's type does not have.
func MatchesExactly(s *schema.Schema, e schema.Envelope) bool {
	if s.Format() != schema.Protobuf {
		return Validate(s, e) == nil
	}
	c := protobufChecker{exact: true}
	return c.check(s, e) == nil
}

// AppendJSON appends a key or value as JSON on one line. It returns dst unchanged with an error. For a JSON schema it
// requires only well-formed JSON, so that a record that breaks a constraint can still be shown.
func AppendJSON(dst []byte, s *schema.Schema, e schema.Envelope) ([]byte, error) {
	w := &jsonWriter{out: dst, limit: len(dst) + maxOutput}
	var err error
	switch s.Format() {
	case schema.Avro:
		err = readAvro(s, e.Payload, w)
	case schema.Protobuf:
		err = printProtobuf(w, s, e)
	default:
		err = w.compact(e.Payload)
	}
	if err == nil && w.full() {
		err = errTooLarge
	}
	if err != nil {
		return dst, err
	}
	return w.out, nil
}

// budget counts the steps that are left. Without it, a few bytes could take any time: an Avro array can claim
// 2^60 nulls, and nested alternatives multiply.
type budget int

func newBudget(s *schema.Schema, data []byte) budget {
	return budget(16<<10 + s.Size() + 256*len(data))
}

// spend takes n steps and reports whether there were enough.
func (b *budget) spend(n int) bool {
	*b -= budget(n)
	return *b >= 0
}

// fieldError is an error at a path within the data.
type fieldError struct {
	reversed []string // innermost first, each as ".name" or "[index]"
	cause    error
}

func (e *fieldError) Unwrap() error { return e.cause }

func (e *fieldError) Error() string {
	const ends = 6
	path := slices.Clone(e.reversed)
	slices.Reverse(path)
	if len(path) > 2*ends {
		path = slices.Replace(path, ends, len(path)-ends, "..")
	}
	return fmt.Sprintf("field %q: %v", strings.TrimPrefix(strings.Join(path, ""), "."), e.cause)
}

func inField(name string, err error) error { return within("."+shorten(name), err) }

func inItem(index int, err error) error { return within("["+strconv.Itoa(index)+"]", err) }

func within(step string, err error) error {
	e, ok := err.(*fieldError)
	if !ok {
		e = &fieldError{cause: err}
	}
	e.reversed = append(e.reversed, step)
	return e
}

// shorten bounds text that an error quotes.
func shorten[T string | []byte](text T) string {
	const limit = 60
	if len(text) <= limit {
		return string(text)
	}
	return strings.ToValidUTF8(string(text[:limit]), "") + "..."
}
