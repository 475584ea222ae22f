package pattern

import (
	"strings"
	"testing"
)

var examples = []struct{ pattern, matching, other string }{
	{`^[\u0041-\u005A\x20]+\u{e9}$`, "A Bé", "a Bé"},
	{`^\uD83D\uDE00\cJ\0$`, "😀\n\x00", "😀\n0"},
	{`^(?=.*\d)(?!.*\s).{4,}$`, "abc1", "ab 1"},
	{`(?<![a-z]{2})(?<=\$|US)\d`, "US5", "EU5"},
	{`^(?<q>["'])(\w)\2\k<q>$`, `"aa"`, `"aa'`},
	{`^\S+\s\S+$`, "a\u00a0b", "a\u200bb"},
	{`^a.b$`, "a b", "a\rb"},
	{`^a$`, "a", "a\n"},
	{`^a[^]b[]?$`, "a\nb", "ab"},
	{`^\[[^[]*\]$`, "[a]", "[[]"},
	{`^[\w-.]+\/\_{$`, "a-.b/_{", "a,b/_{"},
	{`^[]a]$`, "]", "b"},
	{`^[a-z&&[^aeiou]][a-c[x-z]]$`, "by", "ey"},
	{`^\p{Alpha}\p{IsGreek}\p{Script=Han}\p{Letter}\PL\p{javaUpperCase}$`, "aλ字ß1É", "éλ字ß1É"},
	{`^a++b(?>c|cd)e$`, "aabce", "aabcde"},
	{`^[0-9]*+1`, "", "11"},
	{`^(?i)straße(?-i:X)[^k]$`, "STRAßEXa", "STRAßEXK"},
	{`(?x) ^ a \  b  # why`, "a b", "ab"},
	{`(?ms)^b.c$`, "a\nb\nc\nd", "ab\nc"},
	{`\A\Q1+(\E+\h\R\Z`, "1+((\t\r\n\n", "11(\t\n"},
	{`^.{2,3000}?$`, strings.Repeat("é", 3000), strings.Repeat("é", 3001)},
	{`^(?:ab|a){2}\b`, "aab c", "aabc"},
	{`^(?P<n>[[:upper:]])$`, "Q", ":"},
}

func compile(text string) (*Pattern, error) {
	var c Compiler
	p := c.Compile(text)
	return p, c.Err()
}

func TestPatternsOfASchemaHaveALimitTogether(t *testing.T) {
	var c Compiler
	for i := range 40 {
		c.Compile(strings.Repeat(`\p{L}`, 100) + strings.Repeat("a", i))
	}
	if c.Err() == nil || c.Compile("a").Checked() {
		t.Errorf("compiled %d parts", c.parts)
	}
}

func TestPatternsOfBothLanguagesMatch(t *testing.T) {
	for _, e := range examples {
		p, err := compile(e.pattern)
		if err != nil || !p.Checked() {
			t.Errorf("%s is not checked: %v", e.pattern, err)
		} else if e.matching != "" && !p.MatchString(e.matching) || p.MatchString(e.other) {
			t.Errorf("%s must match %.20q and not %.20q", e.pattern, e.matching, e.other)
		}
	}
}

func TestInvalidAndUnsupportedPatternsAreNotChecked(t *testing.T) {
	for text, valid := range map[string]bool{
		`(a`: false, `a)`: false, `[a`: false, `*a`: false, `a**`: false, `[z-a]`: false, `a{3,1}`: false, `a\`: false,
		`(?#c)`: false, `\k<x>`: false, `\p{InThai}`: true, `\X`: true, strings.Repeat(`\p{L}`, 1000): true,
		strings.Repeat("(", 5000): true,
	} {
		p, err := compile(text)
		if (err == nil) != valid || p.Checked() || !p.MatchString("") {
			t.Errorf("%.20s: error %v, checked %v", text, err, p.Checked())
		}
	}
}

func TestMatchingStopsWithItsBudget(t *testing.T) {
	long := strings.Repeat("a", 100_000)
	for text, finishes := range map[string]bool{
		`^(a+)+b`: true, `^(?!b)[a-z]*b`: true, `^(?=a)(a+)+b`: false, `(a*)*\1b`: false, `^(?!b)(?:aa?)*b`: false,
		`(?:a{1,900}){1,900}b`: false, `(?:(?:){9999}){9999}b`: false,
	} {
		p, _ := compile(text)
		left, refusals := 50*len(long), 0
		matched := p.Match(long, func(steps int) bool {
			left -= steps
			if left < 0 {
				refusals++
			}
			return left >= 0
		})
		if matched || refusals > 1 || (refusals == 0) != finishes {
			t.Errorf("%s: matched %v after %d refusals", text, matched, refusals)
		}
	}
}

func FuzzEnginesAgree(f *testing.F) {
	for _, e := range examples {
		f.Add(e.pattern, e.other)
	}
	f.Fuzz(func(t *testing.T, source, text string) {
		text = strings.ToValidUTF8(text, "?")
		p, _ := compile(source)
		matched := p.MatchString(text)
		if p.linear == nil {
			return
		}
		left := 1 << 16
		backtracked := p.backtrack(text, func(steps int) bool {
			left -= steps
			return left >= 0
		})
		if left >= 0 && backtracked != matched {
			t.Errorf("%q on %q: %v by backtracking, %v by %s", source, text, backtracked, matched, p.linear)
		}
	})
}
