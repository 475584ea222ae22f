// Package pattern matches the regular expressions of JSON schemas within a budget of steps. It reads the syntax of
// ECMAScript, which JSON Schema prescribes, and that of Java, in which Confluent's registry and clients check patterns.
// What is valid in both has ECMAScript's meaning.
package pattern

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strings"
)

// Pattern is a compiled expression. It is safe for concurrent use.
type Pattern struct {
	text   string
	tree   *node // nil if the pattern is not checked
	groups int
	// linear is the same pattern for Go's engine, which never backtracks. It is nil if that cannot run it quickly.
	linear *regexp.Regexp
	size   int
}

// maxLinearSize bounds the instructions that Go's engine may have to run for each character.
const maxLinearSize = 256

// maxSchemaParts bounds the memory of all patterns of one Compiler, as maxParts does for each.
const maxSchemaParts = 2_000_000

// Compiler compiles the patterns of one schema. The zero value is ready to use, by one goroutine.
type Compiler struct {
	parts int
	known map[string]*Pattern
	err   error
}

// Err describes the first pattern that was invalid, or for which the limit left no room.
func (c *Compiler) Err() error { return c.err }

// Compile always returns a pattern. One that Err could describe is not Checked.
func (c *Compiler) Compile(text string) *Pattern {
	if known := c.known[text]; known != nil {
		return known
	}
	p, err := c.compile(text)
	if c.known == nil {
		c.known = map[string]*Pattern{}
	}
	c.known[text] = p
	c.err = cmp.Or(c.err, err)
	return p
}

func (c *Compiler) compile(text string) (*Pattern, error) {
	p := &Pattern{text: text}
	if c.parts > maxSchemaParts {
		return p, errors.New("the patterns are too large")
	}
	parsed := parse(text, true)
	if parsed.err != nil {
		c.parts += parsed.parts
		parsed = parse(text, false)
	}
	c.parts += parsed.parts
	tree, err := parsed.tree, parsed.err
	if errors.Is(err, errUnsupported) {
		return p, nil
	}
	if err != nil {
		return p, fmt.Errorf("invalid pattern %.200q: %w", text, err)
	}
	p.tree, p.groups = tree, parsed.groups
	p.size = tree.size()
	var source strings.Builder
	if p.size <= maxLinearSize && tree.writeLinear(&source) {
		p.linear, _ = regexp.Compile(source.String()) // without it, the pattern backtracks
	}
	return p, nil
}

// String returns the pattern as it was written.
func (p *Pattern) String() string { return p.text }

// Checked is false for a pattern that is invalid or uses a rare feature, such as a Unicode block. It matches any text.
func (p *Pattern) Checked() bool { return p.tree != nil }

// Match reports whether a text contains a match. It passes its steps to spend, and gives up once that returns false.
func (p *Pattern) Match(text string, spend func(steps int) bool) bool {
	switch {
	case p.tree == nil:
		return true
	case p.linear != nil:
		return spend(len(text)*p.size/16) && p.linear.MatchString(text)
	}
	return p.backtrack(text, spend)
}

// MatchString is Match with a budget that depends on the text's length. It implements jsonschema.Regexp.
func (p *Pattern) MatchString(text string) bool {
	left := 16<<10 + 256*len(text)
	return p.Match(text, func(steps int) bool {
		left -= steps
		return left >= 0
	})
}
