package builtin

import (
	"fmt"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
)

// RE2 has no lookahead and no back references. This file rewrites their common uses in a test, where only counts whether the
// pattern matches.

// leadingLookahead matches ^(?= and ^(?! at the start of a pattern.
var leadingLookahead = regexp.MustCompile(`^\^\(\?([=!])`)

// test returns SQL for whether a text matches a constant pattern.
func (c *Call) test(text, pattern, flags string) (string, error) {
	// At the start of the text, a lookahead is a test of its own.
	if match := leadingLookahead.FindStringSubmatch(pattern); match != nil && strings.Trim(flags, "ic") == "" {
		ahead, rest, isClosed := cutAtTop(pattern[len(match[0]):], ")")
		_, _, hasChoice := cutAtTop(rest, "|")
		if isClosed && !hasChoice && !quantifier.MatchString(rest) && !groupReference.MatchString(pattern) {
			return c.testAhead(text, ahead, rest, flags, match[1] == "!"), nil
		}
	}

	e, err := translateRegexp(pattern, flags, true)
	if err != nil || e.reference == 0 {
		return fmt.Sprintf("regexp_matches(%s, %s)", c.subject(e, text), c.Quote(e.source)), err
	}

	source, isOnlyASCII, err := e.spelledOut()
	if isOnlyASCII {
		text = Expand(Check("strlen($1) > length($1)", sqlstate.FeatureNotSupported,
			"korvet does not support this back reference in a text that is not ASCII", "$1"), text)
	}
	return fmt.Sprintf("regexp_matches(%s, %s)", c.subject(e, text), c.Quote(source)), err
}

func (c *Call) testAhead(text, ahead, rest, flags string, isNegative bool) string {
	return Let(func(v ...string) string {
		first, firstErr := c.test(v[0], "^(?:"+ahead+")", flags)
		c.keep(Value{}, firstErr)
		second, secondErr := c.test(v[0], "^"+rest, flags)
		c.keep(Value{}, secondErr)
		return fmt.Sprintf("%s = %t AND %s", first, !isNegative, second)
	}, text)
}

// patternToken matches an escape, brackets, or one character.
var patternToken = regexp.MustCompile(`(?s)\\.|\[\^?\]?(?:\[:\w+:\]|\\.|[^\]])*\]|.`)

// cutAtTop divides a pattern at the first mark that lies in no group.
func cutAtTop(pattern, mark string) (before, after string, found bool) {
	depth := 0
	for _, span := range patternToken.FindAllStringIndex(pattern, -1) {
		switch token := pattern[span[0]:span[1]]; {
		case token == mark && depth == 0:
			return pattern[:span[0]], pattern[span[1]:], true
		case token == "(":
			depth++
		case token == ")":
			depth--
		}
	}
	return pattern, "", false
}

// referenceMark stands for a back reference in a translation. As a group, it is not merged with its neighbors.
const referenceMark = "(?P<reference>0)"

var errReference = Unsupported("this back reference in a regular expression").
	WithHint(`A test can refer back to one group of one character, as in (\w)\1.`)

// maxSpelledOut is the number of a group's characters up to which each gets a choice. Beyond that, only those of ASCII do.
const maxSpelledOut = 256

// spelledOut returns a pattern with one choice for each character that the group can have taken, in the place of both the
// group and the references to it.
func (e expression) spelledOut() (source string, isOnlyASCII bool, _ error) {
	// The group must be passed exactly once, and before the references.
	atoms := e.tree.Sub
	index := slices.IndexFunc(atoms, func(atom *syntax.Regexp) bool { return isGroup(atom) && atom.Cap == e.reference })
	if e.tree.Op != syntax.OpConcat || index < 0 || strings.Contains(fmt.Sprint(atoms[:index+1]), referenceMark) {
		return "", false, errReference
	}

	var ranges []rune
	switch body := atoms[index].Sub[0]; {
	case body.Op == syntax.OpLiteral && len(body.Rune) == 1 && body.Flags&syntax.FoldCase == 0:
		ranges = []rune{body.Rune[0], body.Rune[0]}
	case body.Op == syntax.OpCharClass:
		ranges = body.Rune
	case body.Op == syntax.OpAnyChar:
		ranges = []rune{1, utf8.MaxRune}
	case body.Op == syntax.OpAnyCharNotNL:
		ranges = []rune{1, '\n' - 1, '\n' + 1, utf8.MaxRune}
	default:
		return "", false, errReference
	}

	var characters []rune
	for bounds := range slices.Chunk(ranges, 2) {
		for char := max(bounds[0], 1); char <= bounds[1] && len(characters) <= maxSpelledOut; char++ {
			characters = append(characters, char)
		}
	}
	isOnlyASCII = len(characters) > maxSpelledOut
	characters = slices.DeleteFunc(characters, func(char rune) bool { return isOnlyASCII && char >= utf8.RuneSelf })

	rest := (&syntax.Regexp{Op: syntax.OpConcat, Sub: atoms[index+1:]}).String()
	choices := []string{`[^\x00-\x{10ffff}]`} // It never matches.
	for _, char := range characters {
		choices = append(choices, regexpRune(char)+"(?:"+strings.ReplaceAll(rest, referenceMark, regexpRune(char))+")")
	}
	source = "(?:" + (&syntax.Regexp{Op: syntax.OpConcat, Sub: atoms[:index]}).String() + ")(?:" + strings.Join(choices, "|") + ")"
	if len(source) > maxSourceBytes {
		return "", false, errReference
	}
	return source, isOnlyASCII, nil
}
