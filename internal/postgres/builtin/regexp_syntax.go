package builtin

import (
	"errors"
	"fmt"
	"regexp"
	"regexp/syntax"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"

	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

// This file translates PostgreSQL's regular expressions to RE2's, and refuses what that lacks.

// expression is a regular expression for DuckDB.
type expression struct {
	source string
	tree   *syntax.Regexp
	// hasEdges reports that it tests for the edges of words, which in RE2 have only ASCII's letters.
	hasEdges bool
	// hasChoice reports that it has alternatives, which the tree may not show.
	hasChoice bool
	// reference is the group that each referenceMark refers back to, or 0 if there is none.
	reference int
}

// regexpOptions are set by flags, or by the start of a pattern.
type regexpOptions struct {
	ignoresCase, isQuoted, isExpanded bool
	// A line break may stop a dot and negated brackets, and it may be a place for ^ and $.
	stopsAtLines, anchorsAtLines bool
}

func (o *regexpOptions) set(flags string) error {
	for _, flag := range flags {
		switch flag {
		case 'i', 'c':
			o.ignoresCase = flag == 'i'
		case 'x', 't':
			o.isExpanded = flag == 'x'
		case 'q':
			o.isQuoted = true
		case 'n', 'm', 'p', 'w', 's':
			o.stopsAtLines = flag != 'w' && flag != 's'
			o.anchorsAtLines = flag != 'p' && flag != 's'
		case 'b', 'e':
			return Unsupported("the option %q of regular expressions", flag)
		default:
			return sqlstate.New(sqlstate.InvalidParameterValue, "invalid regular expression option: %q", flag)
		}
	}
	return nil
}

var (
	embeddedOptions = regexp.MustCompile(`^\(\?([a-z]+)\)`)
	quantifier      = regexp.MustCompile(`^(?:[*+?]|\{(\d+)(?:,(\d*))?\})\??`)
	referenceNumber = regexp.MustCompile(`^[1-9]\d*`)
	namedClass      = regexp.MustCompile(`^\[:(\w+):\]`)
	characterCode   = regexp.MustCompile(`^(?:x([[:xdigit:]]+)|u([[:xdigit:]]{4})|U([[:xdigit:]]{8}))`)
)

// wordCharacters are the letters and digits of the locale C.UTF-8, to stand in brackets. The vowel signs of some scripts count.
var wordCharacters = `\pL\p{Nd}\p{Nl}` + beyondASCII(unicode.Other_Alphabetic)

// beyondASCII returns a table's characters that are not ASCII, to stand in brackets.
func beyondASCII(table *unicode.RangeTable) string {
	ranges := slices.Clone(table.R32)
	for _, r := range table.R16 {
		ranges = append(ranges, unicode.Range32{Lo: uint32(r.Lo), Hi: uint32(r.Hi), Stride: uint32(r.Stride)})
	}

	var members []rune
	for _, r := range ranges {
		switch {
		case r.Lo < utf8.RuneSelf:
		case r.Stride == 1:
			members = append(members, rune(r.Lo), '-', rune(r.Hi))
		default:
			for char := r.Lo; char <= r.Hi; char += r.Stride {
				members = append(members, rune(char))
			}
		}
	}
	return string(members)
}

// classes have the characters of the locale C.UTF-8.
var classes = map[string]string{
	"alpha": `\pL\p{Nl}` + beyondASCII(unicode.Other_Alphabetic) + beyondASCII(unicode.Nd),
	"upper": `\p{Lu}\p{Lt}` + beyondASCII(unicode.Other_Uppercase),
	"lower": `\p{Ll}\x{1c5}\x{1c8}\x{1cb}\x{1f2}` + beyondASCII(unicode.Other_Lowercase),
	"alnum": wordCharacters, "word": wordCharacters + "_", "digit": `0-9`, "xdigit": `0-9A-Fa-f`,
	"blank": ` \t`, "ascii": `\x00-\x7f`, "cntrl": `\x00-\x1f\x7f-\x9f`,
	"space": `\t-\r \x{1680}\x{2000}-\x{2006}\x{2008}-\x{200a}\x{2028}\x{2029}\x{205f}\x{3000}`,
	"print": `\pL\pM\pN\pP\pS\p{Zs}\p{Cf}\p{Co}`,
	"graph": `\pL\pM\pN\pP\pS\p{Cf}\p{Co}\x{a0}\x{2007}\x{202f}`,
}

// punctuation has the visible characters that are in no word. RE2 cannot subtract a class from another.
var punctuation = sync.OnceValue(func() string {
	parsed, _ := syntax.Parse("[^"+wordCharacters+"]", syntax.Perl) // The class is valid.
	isVisible := regexp.MustCompile("[" + classes["graph"] + "]")

	var members strings.Builder
	for bounds := range slices.Chunk(parsed.Rune, 2) {
		for first := bounds[0]; first <= bounds[1]; first++ {
			end := first
			for end <= bounds[1] && utf8.ValidRune(end) && isVisible.MatchString(string(end)) {
				end++
			}
			if end > first {
				members.WriteString(regexpRune(first) + "-" + regexpRune(end-1))
			}
			first = end
		}
	}
	return members.String()
})

var classEscapes = map[rune]string{'d': "digit", 's': "space", 'w': "word"}

// regexpReader translates a pattern from its start to its end.
type regexpReader struct {
	regexpOptions
	expression
	pattern, rest string
	isTest        bool // Only whether the pattern matches counts, so it may take more of the text.
	err           error
}

func errRegexp(reason string) error {
	return sqlstate.New(sqlstate.InvalidRegularExpression, "invalid regular expression: %s", reason)
}

// maxSourceBytes bounds a translation, in which a class such as \w takes some kilobytes.
const maxSourceBytes = 256 << 10

func translateRegexp(pattern, flags string, isTest bool) (expression, error) {
	r := regexpReader{pattern: pattern, rest: pattern, isTest: isTest}
	if err := r.set(flags); err != nil {
		return expression{}, err
	}
	if !r.isQuoted && r.skip("***=") {
		r.isQuoted = true
	}
	if match := embeddedOptions.FindStringSubmatch(r.rest); match != nil && !r.isQuoted {
		r.skip(match[0])
		r.pattern = r.rest
		r.err = r.set(match[1])
	}

	var source strings.Builder
	for r.skipComments(); r.rest != "" && r.err == nil; r.skipComments() {
		source.WriteString(r.piece())
		if source.Len() > maxSourceBytes {
			r.fail(errRegexp("it is too complex"))
		}
	}
	if r.err != nil {
		return expression{}, r.err
	}

	r.source = source.String()
	r.tree, r.err = syntax.Parse(r.source, syntax.Perl)
	if invalid, ok := errors.AsType[*syntax.Error](r.err); ok {
		return expression{}, errRegexp(string(invalid.Code))
	}
	return r.expression, r.err
}

func (r *regexpReader) skip(prefix string) (found bool) {
	r.rest, found = strings.CutPrefix(r.rest, prefix)
	return found
}

func (r *regexpReader) next() rune {
	char, size := utf8.DecodeRuneInString(r.rest)
	if size == 0 {
		r.fail(errRegexp("it ends too early"))
	}
	r.rest = r.rest[size:]
	return char
}

func (r *regexpReader) fail(err error) {
	if r.err == nil {
		r.err = err
	}
}

func (r *regexpReader) skipComments() {
	for r.isExpanded && !r.isQuoted {
		r.rest = strings.TrimLeft(r.rest, types.Spaces)
		if !r.skip("#") {
			return
		}
		_, r.rest, _ = strings.Cut(r.rest, "\n")
	}
}

// piece translates an atom with its quantifier, or what cannot have one.
func (r *regexpReader) piece() string {
	if r.isQuoted {
		return r.literal(r.next())
	}
	if quantifier.MatchString(r.rest) || len(r.rest) > 1 && r.rest[0] == '{' && r.rest[1] >= '0' && r.rest[1] <= '9' {
		r.fail(errRegexp("quantifier operand invalid"))
	}
	if constraint, ok := r.constraint(); ok {
		return constraint
	}

	atom := r.atom()
	r.skipComments()
	match := quantifier.FindStringSubmatch(r.rest)
	if match == nil {
		return atom
	}

	const maxCount = 255
	isWrong := func(count string) bool { return atoi(count) > maxCount || (len(count) > 1 && count[0] == '0') }
	if slices.ContainsFunc(match[1:], isWrong) {
		r.fail(errRegexp("invalid repetition count(s)"))
	}
	r.skip(match[0])
	return atom + match[0]
}

func (r *regexpReader) constraint() (_ string, ok bool) {
	const lookBack = 200
	read := len(r.pattern) - len(r.rest)
	before := r.pattern[max(read-lookBack, 0):read]
	switch {
	case r.skip("(?:"):
		return "(?:", true
	case r.skip("(?"):
		r.fail(Unsupported("lookahead, lookbehind and inner options in regular expressions"))
	case r.skip("("):
		return "(", true
	case r.skip("|"):
		r.hasChoice = true
		return "|", true
	case r.anchorsAtLines && r.skip("^"):
		return "(?m:^)", true
	case r.anchorsAtLines && r.skip("$"):
		return "(?m:$)", true
	case r.skip("^"), r.skip(`\A`):
		return "^", true
	case r.skip("$"), r.skip(`\Z`):
		return "$", true
	case r.skip(`\Y`):
		r.hasEdges = true
		return `\B`, true
	case r.skip(`\y`):
		return r.edge(before), true
	case r.skip(`\m`), r.skip("[[:<:]]"):
		if !wordFollows.MatchString(r.rest) {
			r.fail(Unsupported(`\m unless a word follows it`))
		}
		return r.edge(before), true
	case r.skip(`\M`), r.skip("[[:>:]]"):
		if !wordPrecedes.MatchString(before) {
			r.fail(Unsupported(`\M unless it follows a word`))
		}
		return r.edge(before), true
	}
	return "", false
}

// wordAtom matches atoms whose matches begin and end with a word's character.
const wordAtom = `([\pL\d_]|\\[wd]|\[(a-z|A-Z|0-9)+\]|\((\?:)?[\pL\d]+([ |][\pL\d]+)*\))`

var (
	wordFollows  = regexp.MustCompile(`^` + wordAtom + `([^*?{]|\{[1-9]|$)`)
	wordPrecedes = regexp.MustCompile(`(^|[^\\]|\\\\)` + wordAtom + `(\+|\{[1-9][\d,]*\})?$`)
)

// edge translates the edge of a word. At the ends of a test, the character beside the word can stand for it.
func (r *regexpReader) edge(before string) string {
	other := `[^` + wordCharacters + `_]`
	switch {
	case r.isTest && before == "" && wordFollows.MatchString(r.rest):
		return `(?:^|` + other + `)`
	case r.isTest && r.rest == "" && wordPrecedes.MatchString(before):
		return `(?:$|` + other + `)`
	}
	r.hasEdges = true
	return `\b`
}

func (r *regexpReader) atom() string {
	switch char := r.next(); {
	case char == ')':
		return ")"
	case char == '.' && r.stopsAtLines:
		return `[^\n]`
	case char == '.':
		return "(?s:.)"
	case char == '[':
		return r.brackets()
	case char != '\\':
		return r.literal(char)
	}

	if number := referenceNumber.FindString(r.rest); number != "" {
		return r.backReference(number)
	}
	for letter, name := range classEscapes {
		if r.skip(string(letter)) {
			return "[" + classes[name] + "]"
		}
		if r.skip(strings.ToUpper(string(letter))) {
			return "[^" + classes[name] + "]"
		}
	}
	return r.literal(r.escape())
}

func (r *regexpReader) backReference(number string) string {
	r.skip(number)
	group := atoi(number)
	if !r.isTest || r.ignoresCase || len(number) > 1 || (r.reference != 0 && r.reference != group) {
		r.fail(errReference)
	}
	r.reference = group
	return referenceMark
}

// escape returns the character for what follows a backslash.
func (r *regexpReader) escape() rune {
	if match := characterCode.FindStringSubmatch(r.rest); match != nil {
		r.skip(match[0])
		code, err := strconv.ParseInt(match[1]+match[2]+match[3], 16, 32)
		if err != nil || !utf8.ValidRune(rune(code)) {
			r.fail(errRegexp(`invalid escape \ sequence`))
		}
		return rune(code)
	}

	char := r.next()
	if i := strings.IndexRune("abBefnrtv", char); i >= 0 {
		return rune("\a\b\\\x1b\f\n\r\t\v"[i])
	}
	switch {
	case char >= '0' && char <= '9':
		r.fail(Unsupported("octal escapes in regular expressions"))
	case regexpRune(char) == string(char), char >= utf8.RuneSelf:
		r.fail(errRegexp(`invalid escape \ sequence`))
	}
	return char
}

func (r *regexpReader) brackets() string {
	var members, complements []string
	isNegated := r.skip("^")
	for isFirst := true; r.err == nil && (isFirst || !r.skip("]")); isFirst = false {
		members, complements = r.member(isFirst, members, complements)
	}

	switch {
	case isNegated && complements != nil:
		r.fail(Unsupported(`\D, \S and \W in negated brackets`))
	case isNegated && r.stopsAtLines:
		return `[^\n` + strings.Join(members, "") + "]"
	case isNegated:
		return "[^" + strings.Join(members, "") + "]"
	case members != nil:
		complements = append(complements, "["+strings.Join(members, "")+"]")
	}
	return "(?:" + strings.Join(complements, "|") + ")"
}

// member reads a class, a character or a range in brackets. The complement of a class needs brackets of its own.
func (r *regexpReader) member(isFirst bool, members, complements []string) (_, _ []string) {
	class, isComplement := r.class()
	startsRange := func() bool { return strings.HasPrefix(r.rest, "-") && !strings.HasPrefix(r.rest, "-]") }
	switch {
	case class != "" && startsRange(), class == "" && !isFirst && startsRange():
		r.fail(errRegexp("invalid character range"))
	case isComplement:
		return members, append(complements, "[^"+class+"]")
	case class != "":
		return append(members, class), complements
	}

	first := r.character()
	last := first
	if startsRange() {
		r.skip("-")
		last = r.character()
	}
	return append(members, regexpRune(first)+"-"+regexpRune(last)+r.otherCases(first, last)), complements
}

func (r *regexpReader) literal(char rune) string {
	if others := r.otherCases(char, char); others != "" {
		return "[" + regexpRune(char) + others + "]"
	}
	return regexpRune(char)
}

// otherCases returns what else a range matches if case is ignored. RE2's own option would match more, such as ſ for s.
func (r *regexpReader) otherCases(first, last rune) string {
	if !r.ignoresCase {
		return ""
	}

	var others strings.Builder
	for _, cased := range unicode.CaseRanges {
		for char := max(first, rune(cased.Lo)); char <= min(last, rune(cased.Hi)); char++ {
			for _, other := range []rune{unicode.ToLower(char), unicode.ToUpper(char)} {
				if other < first || other > last {
					others.WriteRune(other)
				}
			}
		}
	}
	return others.String()
}

func (r *regexpReader) class() (members string, isComplement bool) {
	if r.skip("[:punct:]") {
		return punctuation(), false
	}
	if match := namedClass.FindStringSubmatch(r.rest); match != nil && classes[match[1]] != "" {
		r.skip(match[0])
		if r.ignoresCase && (match[1] == "upper" || match[1] == "lower") {
			return classes["alpha"], false
		}
		return classes[match[1]], false
	}

	for letter, name := range classEscapes {
		if r.skip(`\` + string(letter)) {
			return classes[name], false
		}
		if r.skip(`\` + strings.ToUpper(string(letter))) {
			return classes[name], true
		}
	}
	return "", false
}

func (r *regexpReader) character() rune {
	if r.skip("[:") || r.skip("[.") || r.skip("[=") {
		r.fail(Unsupported("this class or collating element in a regular expression"))
	}
	if r.skip(`\`) {
		return r.escape()
	}
	return r.next()
}

// regexpRune returns what stands for a character, also in brackets.
func regexpRune(char rune) string {
	if char >= 'a' && char <= 'z' || char >= 'A' && char <= 'Z' || char >= '0' && char <= '9' {
		return string(char)
	}
	return fmt.Sprintf(`\x{%x}`, char)
}
