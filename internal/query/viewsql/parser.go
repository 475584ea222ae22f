package viewsql

import (
	"fmt"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// parser consumes lexemes. After its first failure it has none left, so every loop ends.
type parser struct {
	text    string
	rest    sqltext.Lexemes
	failure *SyntaxError
}

func (p *parser) fail(message string, offset int) {
	if p.failure == nil {
		p.failure = &SyntaxError{Message: message, Offset: offset}
	}
	p.rest = nil
}

func (p *parser) failAtNext() {
	if len(p.rest) == 0 {
		p.fail("syntax error at end of input", len(p.text))
		return
	}
	p.fail(fmt.Sprintf("syntax error at or near %.100q", p.rest[0].Text), p.rest[0].Start)
}

// skip consumes some keywords or symbols, or else none.
func (p *parser) skip(words ...string) (found bool) {
	p.rest, found = p.rest.CutPrefix(words...)
	return found
}

func (p *parser) expect(word string) {
	if !p.skip(word) {
		p.failAtNext()
	}
}

// list reads items that are in brackets and separated by commas.
func (p *parser) list(readItem func()) {
	p.expect("(")
	for more := true; more; more = p.skip(",") {
		readItem()
	}
	p.expect(")")
}

func (p *parser) columns() (names []string) {
	p.list(func() { names = append(names, p.name()) })
	return names
}

func (p *parser) name() string {
	name := p.rest.At(0).Name()
	if name == "" {
		p.failAtNext()
		return ""
	}
	p.rest = p.rest[1:]
	return strings.Clone(name) // It must not keep the whole text in memory.
}

// parts reads names that are separated by dots.
func (p *parser) parts() (parts []string) {
	for more := true; more; more = p.skip(".") {
		parts = append(parts, p.name())
	}
	return parts
}

func (p *parser) qualifiedName() Name { return p.nameOf(p.parts()) }

func (p *parser) nameOf(parts []string) Name {
	const most = 3
	if len(parts) > most {
		p.failAtNext()
		return Name{}
	}

	all := slices.Concat(make([]string, most-len(parts)), parts)
	return Name{Catalog: all[0], Schema: all[1], Name: all[2]}
}

// value reads a string, a number or a word.
func (p *parser) value() string {
	next := p.rest.At(0)
	value, isString := next.PlainString()
	switch {
	case isString:
	case next.Class == sqltext.Number:
		value = next.Text
	default:
		return p.name()
	}
	p.rest = p.rest[1:]
	return strings.Clone(value)
}

// ParseColumns reads a list of names as the options key and gauges have it, such as hour, "Country". Its error is a
// *SyntaxError.
func ParseColumns(list string) ([]string, error) {
	p := &parser{text: list, rest: sqltext.Lex(list)}
	var names []string
	for more := true; more; more = p.skip(",") {
		names = append(names, p.name())
	}

	if len(p.rest) > 0 {
		p.failAtNext()
	}
	if p.failure != nil {
		return nil, p.failure
	}
	return names, nil
}
