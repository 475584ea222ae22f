package pattern

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"
)

const (
	maxNesting = 250
	maxParts   = 100_000 // nodes and spans, which bounds a pattern's memory
)

// errUnsupported means that a pattern may be valid, but cannot be matched here.
var errUnsupported = errors.New("unsupported")

// flags are Java's (?i), (?m), (?s) and (?x).
type flags struct{ fold, multiline, dotAll, comments bool }

// parser reads a pattern. After an error it has no text left.
type parser struct {
	rest string
	tree *node
	err  error
	// javaClasses lets a class contain classes and start with ']'. In ECMAScript, '[' is a character within a class,
	// and [] and [^] are complete.
	javaClasses bool
	flags
	depth, parts int
	groups       int
	names        map[string]int
	references   []*node
	quoted       bool // between \Q and \E
}

func parse(text string, javaClasses bool) *parser {
	p := &parser{rest: text, javaClasses: javaClasses, names: map[string]int{}}
	p.tree = p.choice()
	if p.rest != "" {
		p.fail(errors.New("a ')' has no '('"))
	}
	for _, reference := range p.references {
		if reference.text != "" {
			reference.group = p.names[reference.text]
		}
		if reference.group == 0 {
			p.fail(fmt.Errorf("no group has the name %q", reference.text))
		} else if reference.group > p.groups {
			p.fail(errUnsupported)
		}
	}
	return p
}

func (p *parser) fail(err error) {
	if p.err == nil {
		p.err = err
	}
	p.rest = ""
}

func (p *parser) take(prefix string) (found bool) {
	p.rest, found = strings.CutPrefix(p.rest, prefix)
	return found
}

func (p *parser) next() rune {
	r, size := utf8.DecodeRuneInString(p.rest)
	if size == 0 {
		p.fail(errors.New("it ends too early"))
	}
	p.rest = p.rest[size:]
	return r
}

// takeMatch removes the match of an anchored expression, and returns its groups or nil.
func (p *parser) takeMatch(expression *regexp.Regexp) []string {
	match := expression.FindStringSubmatch(p.rest)
	if match != nil {
		p.rest = p.rest[len(match[0]):]
	}
	return match
}

// count notes the memory of further parts.
func (p *parser) count(parts int) {
	p.parts += parts
	if p.parts > maxParts || p.depth > maxNesting {
		p.fail(errUnsupported)
	}
}

func (p *parser) choice() *node {
	choice := wrap(opChoice, p.sequence())
	for p.take("|") {
		p.count(1)
		choice.parts = append(choice.parts, p.sequence())
	}
	if len(choice.parts) == 1 {
		return choice.parts[0]
	}
	return choice
}

var (
	comment     = regexp.MustCompile(`^(?:\s|#.*)*`)
	repetitions = regexp.MustCompile(`^\{(\d+)(,?)(\d*)\}`)
	groupName   = regexp.MustCompile(`^\?P?<([\pL_$\d][\pL_$\d]*)>`)
	flagChange  = regexp.MustCompile(`^\?([idmsuxU]*)(?:-([idmsuxU]*))?([:)])`)
)

func (p *parser) sequence() *node {
	sequence := wrap(opSequence)
	for p.skipIgnored(); p.rest != ""; p.skipIgnored() {
		if !p.quoted && (p.rest[0] == '|' || p.rest[0] == ')') {
			break
		}
		atom := p.atom()
		p.count(1 + len(atom.set))
		sequence.parts = append(sequence.parts, p.quantified(atom))
	}
	if len(sequence.parts) == 1 {
		return sequence.parts[0]
	}
	return sequence
}

// skipIgnored passes the marks of a quotation, and spaces and comments after (?x).
func (p *parser) skipIgnored() {
	for {
		if p.comments && !p.quoted {
			p.takeMatch(comment)
		}
		switch {
		case !p.quoted && p.take(`\Q`):
			p.quoted = true
		case p.quoted && p.take(`\E`):
			p.quoted = false
		default:
			return
		}
	}
}

func (p *parser) quantified(atom *node) *node {
	for repeats := 0; ; repeats++ {
		p.skipIgnored()
		mayRepeat := repeats == 0 || strings.HasPrefix(p.rest, "{") // Java allows a{2}{3}
		if p.quoted || !mayRepeat {
			return atom
		}
		repeat := p.quantifier()
		if repeat == nil {
			return atom
		}
		if repeats > 2 {
			p.fail(errUnsupported)
		}
		repeat.parts = []*node{atom}
		repeat.lazy = p.take("?")
		atom = repeat
		if !repeat.lazy && p.take("+") {
			atom = wrap(opAtomic, repeat)
		}
	}
}

// quantifier returns a repeat without its part, or nil.
func (p *parser) quantifier() *node {
	switch {
	case p.take("*"):
		return &node{op: opRepeat, max: unbounded}
	case p.take("+"):
		return &node{op: opRepeat, min: 1, max: unbounded}
	case p.take("?"):
		return &node{op: opRepeat, max: 1}
	}
	match := p.takeMatch(repetitions)
	if match == nil {
		return nil
	}
	repeat := &node{op: opRepeat, min: number(match[1]), max: unbounded}
	if match[2] == "" {
		repeat.max = repeat.min
	} else if match[3] != "" {
		repeat.max = number(match[3])
	}
	if repeat.max < repeat.min {
		p.fail(fmt.Errorf("the numbers of %s are out of order", match[0]))
	}
	return repeat
}

func number(digits string) int {
	n, _ := strconv.ParseInt(digits, 10, 32) // the largest if there are too many digits
	return int(n)
}

func (p *parser) atom() *node {
	if p.quoted {
		return p.literal(p.next())
	}
	switch r := p.next(); r {
	case '(':
		return p.group()
	case '[':
		return setNode(p.class())
	case '\\':
		return p.escape()
	case '.':
		if p.dotAll {
			return setNode(charSet{}.inverse())
		}
		return setNode(lineBreaks.inverse())
	case '^':
		return p.lineAnchor(textStart, opLookbehind)
	case '$':
		return p.lineAnchor(textEnd, opLookahead)
	case '*', '+', '?':
		p.fail(fmt.Errorf("%q has nothing to repeat", r))
		return wrap(opSequence)
	default:
		return p.literal(r)
	}
}

func (p *parser) literal(r rune) *node { return setNode(p.withCases(single(r))) }

func (p *parser) withCases(set charSet) charSet {
	if p.fold {
		return set.folded()
	}
	return set
}

func (p *parser) lineAnchor(anchor string, look operator) *node {
	if !p.multiline {
		return anchorNode(anchor)
	}
	return &node{op: look, negated: true, max: 1, parts: []*node{setNode(lineBreaks.inverse())}}
}

// group reads what follows a '('.
func (p *parser) group() *node {
	outer := p.flags
	group := p.groupHead()
	if group == nil { // only flags, which last until the enclosing group ends
		return wrap(opSequence)
	}
	p.depth++
	p.count(1)
	group.parts = []*node{p.choice()}
	p.depth--
	p.flags = outer
	if !p.take(")") {
		p.fail(errors.New("a '(' has no ')'"))
	}
	if group.op == opLookbehind {
		group.max = group.parts[0].width()
	}
	return group
}

func (p *parser) groupHead() *node {
	switch {
	case p.take("?="):
		return &node{op: opLookahead}
	case p.take("?!"):
		return &node{op: opLookahead, negated: true}
	case p.take("?<="):
		return &node{op: opLookbehind}
	case p.take("?<!"):
		return &node{op: opLookbehind, negated: true}
	case p.take("?>"):
		return &node{op: opAtomic}
	}
	if change := p.takeMatch(flagChange); change != nil {
		p.setFlags(change[1], true)
		p.setFlags(change[2], false)
		if change[3] == ")" {
			return nil
		}
		return &node{op: opSequence}
	}
	p.groups++
	if name := p.takeMatch(groupName); name != nil {
		p.names[name[1]] = p.groups
	} else if strings.HasPrefix(p.rest, "?") {
		p.fail(errors.New("unknown kind of group"))
	}
	return &node{op: opCapture, group: p.groups}
}

func (p *parser) setFlags(letters string, on bool) {
	for _, letter := range letters {
		switch letter {
		case 'i':
			p.fold = on
		case 'm':
			p.multiline = on
		case 's':
			p.dotAll = on
		case 'x':
			p.comments = on
		case 'd', 'U':
			p.fail(errUnsupported)
		}
	}
}
