package pattern

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode"
)

// span is the characters from first to last.
type span struct{ first, last rune }

// charSet has sorted spans that neither overlap nor touch.
type charSet []span

func newSet(spans ...span) charSet {
	spans = slices.SortedFunc(slices.Values(spans), func(a, b span) int { return cmp.Compare(a.first, b.first) })
	var set charSet
	for _, s := range spans {
		if last := len(set) - 1; last >= 0 && s.first <= set[last].last+1 {
			set[last].last = max(set[last].last, s.last)
		} else {
			set = append(set, s)
		}
	}
	return set
}

// spansOf takes the first and the last character of each span.
func spansOf(pairs string) charSet {
	var spans []span
	for pair := range slices.Chunk([]rune(pairs), 2) {
		spans = append(spans, span{pair[0], pair[1]})
	}
	return newSet(spans...)
}

func single(r rune) charSet { return charSet{{r, r}} }

func (s charSet) has(r rune) bool {
	i, _ := slices.BinarySearchFunc(s, r, func(s span, r rune) int { return cmp.Compare(s.last, r) })
	return i < len(s) && s[i].first <= r
}

func (s charSet) inverse() charSet {
	var inverse charSet
	next := rune(0)
	for _, each := range s {
		if each.first > next {
			inverse = append(inverse, span{next, each.first - 1})
		}
		next = each.last + 1
	}
	if next <= unicode.MaxRune {
		inverse = append(inverse, span{next, unicode.MaxRune})
	}
	return inverse
}

func (s charSet) intersect(other charSet) charSet {
	return newSet(slices.Concat(s.inverse(), other.inverse())...).inverse()
}

// folded adds the other cases of the characters. It looks only at the start of a span larger than an alphabet.
func (s charSet) folded() charSet {
	const alphabet = 256
	spans := slices.Clone(s)
	for _, each := range s {
		for r := each.first; r <= min(each.last, each.first+alphabet); r++ {
			for other := unicode.SimpleFold(r); other != r; other = unicode.SimpleFold(other) {
				spans = append(spans, span{other, other})
			}
		}
	}
	return newSet(spans...)
}

func (s charSet) write(out *strings.Builder) {
	if len(s) == 0 {
		out.WriteString(`[^\x00-\x{10FFFF}]`)
		return
	}
	out.WriteByte('[')
	for _, span := range s {
		fmt.Fprintf(out, `\x{%x}-\x{%x}`, span.first, span.last)
	}
	out.WriteByte(']')
}

var (
	lineBreaks = spansOf("\n\n\r\r\u2028\u2029")
	wordChars  = spansOf("09AZ__az")

	// escapeSets are the classes such as \d. The capital letter is the inverse.
	escapeSets = map[rune]charSet{
		'd': spansOf("09"),
		'w': wordChars,
		's': spansOf("\t\r  \u00a0\u00a0\u1680\u1680\u2000\u200a" +
			"\u2028\u2029\u202f\u202f\u205f\u205f\u3000\u3000\ufeff\ufeff"),
		'h': spansOf("\t\t  \u00a0\u00a0\u1680\u1680\u180e\u180e\u2000\u200a\u202f\u202f\u205f\u205f\u3000\u3000"),
	}

	// posixSets are Java's \p{Alpha} and the like, by their names in lower case.
	posixSets = map[string]charSet{
		"lower": spansOf("az"), "upper": spansOf("AZ"), "alpha": spansOf("AZaz"), "digit": spansOf("09"),
		"alnum": spansOf("09AZaz"), "punct": spansOf("!/:@[`{~"), "graph": spansOf("!~"), "print": spansOf(" ~"),
		"blank": spansOf("\t\t  "), "cntrl": spansOf("\x00\x1f\x7f\x7f"), "xdigit": spansOf("09AFaf"),
		"space": spansOf("\t\r  "), "ascii": spansOf("\x00\x7f"), "word": wordChars,
		"inbasiclatin": spansOf("\x00\x7f"), "any": charSet{}.inverse(),
	}

	// derivedProperties are those that Go's tables lack or name differently.
	derivedProperties = map[string][]*unicode.RangeTable{
		"Alphabetic": {unicode.L, unicode.Nl, unicode.Other_Alphabetic},
		"Lowercase":  {unicode.Ll, unicode.Other_Lowercase}, "javaLowerCase": {unicode.Ll, unicode.Other_Lowercase},
		"Uppercase": {unicode.Lu, unicode.Other_Uppercase}, "javaUpperCase": {unicode.Lu, unicode.Other_Uppercase},
		"Digit": {unicode.Nd}, "javaDigit": {unicode.Nd}, "javaLetter": {unicode.L},
		"javaLetterOrDigit": {unicode.L, unicode.Nd},
	}
)

// propertySet returns the characters of \p{name}.
func propertySet(name string) (charSet, bool) {
	if set, ok := posixSets[strings.ToLower(name)]; ok {
		return set, true
	}
	prefixes := []string{"Is", "gc=", "General_Category=", "general_category=", "sc=", "Script=", "script="}
	for _, prefix := range prefixes {
		name = strings.TrimPrefix(name, prefix)
	}
	tables := derivedProperties[name]
	category := unicode.Categories[cmp.Or(unicode.CategoryAliases[name], name)]
	if table := cmp.Or(category, unicode.Scripts[name], unicode.Properties[name]); table != nil {
		tables = []*unicode.RangeTable{table}
	}
	var spans []span
	for _, table := range tables {
		for _, r := range table.R16 {
			spans = appendStrided(spans, rune(r.Lo), rune(r.Hi), rune(r.Stride))
		}
		for _, r := range table.R32 {
			spans = appendStrided(spans, rune(r.Lo), rune(r.Hi), rune(r.Stride))
		}
	}
	return newSet(spans...), tables != nil
}

func appendStrided(spans []span, first, last, stride rune) []span {
	if stride == 1 {
		return append(spans, span{first, last})
	}
	for r := first; r <= last; r += stride {
		spans = append(spans, span{r, r})
	}
	return spans
}
