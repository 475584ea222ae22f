package pattern

import (
	"cmp"
	"errors"
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
)

var (
	backreference = regexp.MustCompile(`^(?:([1-9]\d*)|k<([^>]+)>)`)
	property      = regexp.MustCompile(`^([pP])(?:\{([^}]+)\}|([A-Z]))`)
	hexCode       = regexp.MustCompile(`^(?:[ux]\{([[:xdigit:]]+)\}|u([[:xdigit:]]{4})|x([[:xdigit:]]{2}))`)
	lowSurrogate  = regexp.MustCompile(`^\\u([dD][c-fC-F][[:xdigit:]]{2})`)
	octalCode     = regexp.MustCompile(`^0(?:[0-3][0-7]{2}|[0-7]{0,2})`)
	controlCode   = regexp.MustCompile(`^c([A-Za-z])`)
	posixClass    = regexp.MustCompile(`^\[:(\^?)([a-z]+):\]`)
)

// escape reads what follows a backslash outside a class.
func (p *parser) escape() *node {
	switch {
	case p.take("A"), p.take("G"):
		return anchorNode(textStart)
	case p.take("z"):
		return anchorNode(textEnd)
	case p.take("Z"):
		return wrap(opLookahead, wrap(opSequence, wrap(opChoice, lineBreak(), wrap(opSequence)), anchorNode(textEnd)))
	case p.take("b"):
		return anchorNode(wordBoundary)
	case p.take("B"):
		return anchorNode(notWordBoundary)
	case p.take("R"):
		return lineBreak()
	}
	if match := p.takeMatch(backreference); match != nil {
		reference := &node{op: opBackreference, group: number(match[1]), text: match[2], folded: p.fold}
		p.references = append(p.references, reference)
		return reference
	}
	if set, ok := p.escapedSet(); ok {
		return setNode(set)
	}
	return p.literal(p.escapedChar())
}

func lineBreak() *node {
	both := wrap(opSequence, setNode(single('\r')), setNode(single('\n')))
	return wrap(opChoice, both, setNode(spansOf("\n\r\u0085\u0085\u2028\u2029")))
}

// escapedSet reads an escape such as \d or \p{L}, if one follows the backslash.
func (p *parser) escapedSet() (charSet, bool) {
	if match := p.takeMatch(property); match != nil {
		set, known := propertySet(match[2] + match[3])
		if !known {
			p.fail(errUnsupported)
		}
		return invertIf(match[1] == "P", p.withCases(set)), true
	}
	if p.rest == "" {
		return nil, false
	}
	letter := rune(p.rest[0])
	set, ok := escapeSets[unicode.ToLower(letter)]
	if !ok {
		return nil, false
	}
	p.next()
	return invertIf(unicode.IsUpper(letter), set), true
}

func invertIf(invert bool, set charSet) charSet {
	if invert {
		return set.inverse()
	}
	return set
}

var controlEscapes = map[rune]rune{
	'a': '\a', 'b': '\b', 'e': '\x1b', 'f': '\f', 'n': '\n', 'r': '\r', 't': '\t', 'v': '\v',
}

// escapedChar reads an escape for one character. One without a meaning stands for itself, as in browsers.
func (p *parser) escapedChar() rune {
	if match := p.takeMatch(hexCode); match != nil {
		r := p.code(match[1]+match[2]+match[3], 16)
		if r < 0xd800 || r > 0xdbff {
			return r
		}
		if low := p.takeMatch(lowSurrogate); low != nil {
			return utf16.DecodeRune(r, p.code(low[1], 16))
		}
		return r
	}
	if match := p.takeMatch(octalCode); match != nil {
		return p.code(match[0], 8)
	}
	if match := p.takeMatch(controlCode); match != nil {
		return rune(match[1][0] % 32)
	}
	r := p.next()
	if strings.ContainsRune("NVX123456789", r) {
		p.fail(errUnsupported)
	}
	return cmp.Or(controlEscapes[r], r)
}

func (p *parser) code(digits string, base int) rune {
	code, err := strconv.ParseInt(digits, base, 32)
	if err != nil || code > unicode.MaxRune {
		p.fail(errors.New("a character's code is too large"))
		return 0
	}
	return rune(code)
}

// class reads what follows a '['.
func (p *parser) class() charSet {
	p.depth++
	defer func() { p.depth-- }()
	negated := p.take("^")
	var spans []span
	if p.javaClasses && p.take("]") {
		spans = single(']')
	}
	set := p.classOperand(spans)
	for p.take("&&") {
		set = set.intersect(p.classOperand(nil))
		p.count(len(set))
	}
	if !p.take("]") {
		p.fail(errors.New("a '[' has no ']'"))
	}
	return invertIf(negated, set)
}

// classOperand adds the members of a class up to its end or Java's operator &&.
func (p *parser) classOperand(spans []span) charSet {
	for p.skipIgnored(); p.rest != ""; p.skipIgnored() {
		intersects := len(spans) > 0 && strings.HasPrefix(p.rest, "&&") && !strings.HasPrefix(p.rest, "&&]")
		if !p.quoted && (p.rest[0] == ']' || intersects) {
			break
		}
		members := p.classMembers()
		p.count(1 + len(members))
		spans = append(spans, members...)
	}
	return newSet(spans...)
}

// classMembers reads one character, range or set.
func (p *parser) classMembers() charSet {
	first, set, isSet := p.classAtom()
	if isSet {
		return set
	}
	isRange := !p.quoted && strings.HasPrefix(p.rest, "-") && !strings.HasPrefix(p.rest, "-]")
	if !isRange {
		return p.withCases(single(first))
	}
	p.next()
	last, set, isSet := p.classAtom()
	if isSet { // the dash stands for itself
		return append(charSet{{first, first}, {'-', '-'}}, set...)
	}
	if last < first {
		p.fail(errors.New("a range in a class is out of order"))
		return nil
	}
	return p.withCases(charSet{{first, last}})
}

func (p *parser) classAtom() (r rune, set charSet, isSet bool) {
	if p.quoted {
		return p.next(), nil, false
	}
	// Neither language has [[:alpha:]], but its author means what Go's engine makes of it.
	if match := posixClass.FindStringSubmatch(p.rest); match != nil && posixSets[match[2]] != nil {
		p.take(match[0])
		return 0, invertIf(match[1] != "", p.withCases(posixSets[match[2]])), true
	}
	switch {
	case p.javaClasses && p.take("["):
		p.count(1)
		return 0, p.class(), true
	case !p.take(`\`):
		return p.next(), nil, false
	}
	if set, ok := p.escapedSet(); ok {
		return 0, set, true
	}
	return p.escapedChar(), nil, false
}
