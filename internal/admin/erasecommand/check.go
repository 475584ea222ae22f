package erasecommand

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/filter"
	"github.com/korvet-io/korvet/internal/admin/messages"
	"github.com/korvet-io/korvet/internal/schema"
)

// verdict is what a search says about one record. Of several, the highest counts.
type verdict int

const (
	unrelated  verdict = iota
	unreadable         // the search cannot look into it
	similar            // it has what is sought, in a place or a spelling that the search does not cover
	matching
	verdicts
)

// check applies a Search to records, and finds out where it could not have matched.
type check struct {
	Search
	loose   []byte   // Text, written loosely
	encoded [][]byte // Text in base64

	fields  []filter.Field // that Expression names
	seen    []bool         // for each field, whether a record has had it
	records int            // that were judged, and have a value

	readNames map[string]bool // the results of readsField
}

func newCheck(s Search) *check {
	fields := s.Expression.Fields()
	return &check{
		Search: s, loose: loosely([]byte(s.Text)), encoded: base64Forms(s.Text),
		fields: fields, seen: make([]bool, len(fields)), readNames: map[string]bool{},
	}
}

func (c *check) judge(ctx context.Context, r *kgo.Record) (verdict, error) {
	if r.Value != nil {
		c.records++
	}
	content, err := readContent(ctx, c.Decoder, r)
	if err != nil {
		return unrelated, err
	}

	byText, err := c.judgeText(ctx, content)
	if err != nil {
		return unrelated, err
	}
	byExpression, err := c.judgeExpression(ctx, content)
	return max(byText, byExpression), err
}

func (c *check) judgeText(ctx context.Context, content *content) (verdict, error) {
	if c.Text == "" {
		return unrelated, nil
	}
	for _, f := range []messages.Filter{{Key: c.Text}, {Value: c.Text}, {Header: c.Text}} {
		f.IgnoreCase = c.IgnoreCase
		match, err := f.Matches(ctx, c.Decoder, content.record)
		if match || err != nil {
			return matching, err
		}
	}

	result := unrelated
	if content.value.binary || content.keyUnreadable() {
		result = unreadable
	}
	for _, text := range content.texts() {
		if string(text) == c.Text { // a binary number or UUID
			return matching, nil
		}

		inBase64 := slices.ContainsFunc(c.encoded, func(form []byte) bool { return bytes.Contains(text, form) })
		if inBase64 || bytes.Contains(loosely(text), c.loose) {
			result = similar
		}
	}
	return result, nil
}

// reading is one way to read a record's key and value as JSON. Where it has nil, the filter reads the raw bytes.
type reading struct{ key, value []byte }

func (r reading) decode(part schema.Part) ([]byte, error) {
	if part == schema.Key {
		return r.key, nil
	}
	return r.value, nil
}

// readings returns the record as it is, and then what its envelopes hold.
func (c *content) readings() []reading {
	readings := []reading{{c.key.json, c.value.json}}
	key := payload(c.key.json)
	for _, value := range unwrapped(c.value.json) {
		if !bytes.Equal(key, c.key.json) || !bytes.Equal(value, c.value.json) {
			readings = append(readings, reading{key, value})
		}
	}
	return readings
}

func (c *check) judgeExpression(ctx context.Context, content *content) (verdict, error) {
	if c.Expression == nil {
		return unrelated, nil
	}

	readings, err := c.intendedReadings(ctx, content)
	if err != nil {
		return unrelated, err
	}

	probes := probes{content: content, looked: map[string]bool{}}
	for _, reading := range readings {
		match, err := c.Expression.Explain(ctx, content.record, reading.decode, probes.add)
		if match || err != nil {
			return matching, err
		}
	}

	switch {
	case probes.missedNarrowly():
		return similar, nil
	case c.Expression.Reads("value") && c.cannotRead("value", content.value):
		return unreadable, nil
	case c.Expression.Reads("key") && c.cannotRead("key", content.key):
		return unreadable, nil
	}
	return unrelated, nil
}

// cannotRead reports whether the key or the value is binary, or is plain text although the expression names its fields.
func (c *check) cannotRead(name string, p part) bool {
	isPlainText := p.json == nil && len(p.text) > 0
	return p.binary || (isPlainText && anyFieldOf(name, c.fields))
}

// intendedReadings returns the readings in which the expression finds its fields, or else the record as it is. A
// negation would match the others merely for lacking those fields.
func (c *check) intendedReadings(ctx context.Context, content *content) ([]reading, error) {
	all := content.readings()
	var withValueField, withKeyField []reading
	for _, r := range all {
		values, err := filter.Values(ctx, c.fields, content.record, r.decode)
		if err != nil {
			return nil, err
		}

		var found []filter.Field
		for i, value := range values {
			if value != nil {
				c.seen[i] = true
				found = append(found, c.fields[i])
			}
		}
		if anyFieldOf("value", found) {
			withValueField = append(withValueField, r)
		} else if anyFieldOf("key", found) {
			withKeyField = append(withKeyField, r)
		}
	}

	switch {
	case len(withValueField) > 0:
		return withValueField, nil
	case len(withKeyField) > 0:
		return withKeyField, nil
	}
	return all[:1], nil
}

// anyFieldOf reports whether any of the fields belongs to "key" or to "value".
func anyFieldOf(part string, fields []filter.Field) bool {
	return slices.ContainsFunc(fields, func(f filter.Field) bool { return strings.HasPrefix(f.Name, part) })
}

// flaw says why the expression could not have matched any of the records so far, or returns "".
func (c *check) flaw() string {
	if c.Expression != nil && !c.Expression.ReadsRecord() {
		return "--filter reads nothing from a record"
	}

	var missing []string
	for i, field := range c.fields {
		if !c.seen[i] {
			missing = append(missing, field.Name)
		}
	}
	if len(missing) == 0 || c.records == 0 {
		return ""
	}
	return fmt.Sprintf("no record has %s, which --filter names", strings.Join(missing, " or "))
}

// probes collects an expression's searches for literals in all readings of one record.
type probes struct {
	content  *content
	looked   map[string]bool // for each literal, whether any reading had something to compare it with
	misspelt bool
}

func (p *probes) add(probe filter.Probe) {
	p.looked[probe.Literal] = p.looked[probe.Literal] || !probe.Blind

	differs := !probe.Blind && len(probe.Operand) > 0 && string(probe.Operand) != probe.Literal
	if differs && bytes.Equal(loosely(probe.Operand), loosely([]byte(probe.Literal))) {
		p.misspelt = true
	}
}

// missedNarrowly reports whether the record has a literal in another spelling, or elsewhere than in a missing field.
func (p *probes) missedNarrowly() bool {
	for literal, looked := range p.looked {
		if !looked && p.content.hasWord(literal) {
			return true
		}
	}
	return p.misspelt
}
