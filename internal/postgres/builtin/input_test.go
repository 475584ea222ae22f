package builtin

import (
	"errors"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

// test/postgres/answers compares the entries with PostgreSQL. These tests cover what it cannot: the present time, and any input.

func romeAt(t testing.TB, now string) *Env {
	rome, err := time.LoadLocation("Europe/Rome")
	if err != nil {
		t.Fatal(err)
	}
	start, err := time.Parse(time.RFC3339, now)
	if err != nil {
		t.Fatal(err)
	}
	return &Env{Zone: rome, TransactionStart: start}
}

func TestRelativeTimesFollowTheTransactionAndTheZone(t *testing.T) {
	env := romeAt(t, "2026-03-28T23:30:00Z")
	for word, plain := range map[string]string{
		"now":            "2026-03-29 00:30+01",
		"Today":          "2026-03-29 00:00+01",
		"tomorrow":       "2026-03-30 00:00+02",
		"yesterday 8:15": "2026-03-28 08:15+01",
	} {
		got, err := env.Literal(word, types.Timestamptz)
		want, _ := env.Literal(plain, types.Timestamptz)
		if err != nil || got.SQL != want.SQL {
			t.Errorf("%s is %s, not %s: %v", word, got.SQL, want.SQL, err)
		}
	}
}

func TestOnlyPatternsThatRE2MatchesAlikeAreAccepted(t *testing.T) {
	for pattern, isAccepted := range map[string]bool{
		`^(?:https?://)?(?:www\.)?([^/]+)`: true,
		`([\w.+-]+)@([\w-]+)\.(\w{2,})`:    true,
		`(\d{1,3}\.){3}\d{1,3}`:            true,
		`utm_source=([^&]*)`:               true,
		`<.*?>`:                            true,
		`^(.*?)\s+(.*)$`:                   true,
		`January|Jan`:                      true,
		`Jan|January`:                      false,
		`a.*?(\d+)`:                        false,
		`(a|ab)(c|bc)`:                     false,
		`(a+)+`:                            false,
	} {
		e, err := translateRegexp(pattern, "", false)
		if err == nil {
			err = e.checkChoice(true)
		}
		if (err == nil) != isAccepted {
			t.Errorf("%s: %v", pattern, err)
		}
	}
}

func checkError(t *testing.T, err error) {
	if _, ok := errors.AsType[*sqlstate.Error](err); err != nil && !ok {
		t.Errorf("the error has no SQLSTATE: %v", err)
	}
}

func FuzzInputFunctions(f *testing.F) {
	for _, text := range []string{
		"2026-03-04T08:30:15.5+01:00", "March 4, 2026 8:30 PM Europe/Rome", "0044-03-15 BC", "24:00", "1 year -2.5 days 04:05 ago",
		"P1Y2MT3.5S", "1-2 3 4:05:06", `\x00ff`, `{1,"a \" b",NULL}`,
	} {
		f.Add(text)
	}

	env := romeAt(f, "2026-03-04T08:30:00Z")
	f.Fuzz(func(t *testing.T, text string) {
		for _, target := range types.All() {
			_, err := env.Literal(text, target)
			checkError(t, err)
		}

		if v, err := env.IntervalLiteral(text, -1); err == nil {
			want, _ := readSpan(text, -1)
			if got, ok := v.span(); ok && got != want {
				t.Errorf("%q is %v, and then %v", text, want, got)
			}
		}
	})
}

func FuzzTemplates(f *testing.F) {
	for _, template := range []string{`FMDay, DDth "of" Mon YYYY`, "YYYY-MM-DD HH24:MI:SS TZH", "FM$9,990.00MI", "%2$-5s %L", `%#"a_#"%`} {
		f.Add(template)
	}

	f.Fuzz(func(t *testing.T, template string) {
		env := &Env{}
		constant, _ := env.Literal(template, types.Text)
		text := Value{SQL: "c", Type: types.Text}
		for _, call := range []struct {
			name string
			args []Value
		}{
			{"to_char", []Value{{SQL: "c", Type: types.Timestamptz}, constant}},
			{"to_char", []Value{{SQL: "c", Type: types.Numeric}, constant}},
			{"to_timestamp", []Value{text, constant}},
			{"to_number", []Value{text, constant}},
			{"format", []Value{constant, text, text}},
			{"similar_to_escape", []Value{constant}},
		} {
			_, err := env.Call(call.name, call.args...)
			checkError(t, err)
		}
	})
}

// FuzzRegexps checks the search for differences against Go's matcher, which can find either kind of match.
func FuzzRegexps(f *testing.F) {
	f.Add(`(a|ab)c*`, "abc")
	f.Add(`(?i)^[^\d[:space:]]+\y.{1,2}?`, "Ab 1")
	f.Fuzz(func(t *testing.T, pattern, text string) {
		e, err := translateRegexp(pattern, "", false)
		checkError(t, err)
		if err != nil || !utf8.ValidString(text) || e.checkChoice(false) != nil || contains(e.tree, isLazy) {
			return
		}

		first, err := regexp.Compile(e.source)
		if _, isTooLarge := errors.AsType[*syntax.Error](err); isTooLarge {
			return
		}
		longest := regexp.MustCompile(e.source)
		longest.Longest()
		if !slices.Equal(first.FindStringIndex(text), longest.FindStringIndex(text)) {
			t.Errorf("%q has been accepted, but its first match in %q is not the longest", pattern, text)
		}
	})
}

func TestHugePatternsAreRefused(t *testing.T) {
	env := &Env{}
	for _, pattern := range []string{strings.Repeat("a", maxPatternBytes+1), strings.Repeat(`\w`, 1000)} {
		constant, _ := env.Literal(pattern, types.Text)
		if _, err := env.Call("~", Value{SQL: "c", Type: types.Text}, constant); err == nil {
			t.Errorf("a pattern of %d bytes has been accepted", len(pattern))
		}
	}
}
