package sqltext

import (
	"fmt"
	"slices"
	"testing"
)

func TestQualifiedNamesAreFoundOutsideStrings(t *testing.T) {
	const text = `FROM Live.A AS x, k . "live"."b", other.live.c, live_2.d, 'live.e' -- live.f`
	var got []string
	for _, name := range QualifiedNames(text, "k", "live") {
		got = append(got, fmt.Sprint(name.Name, "|", text[name.Start:name.NameStart], "|", text[name.NameStart:name.End], "|", name.HasAlias))
	}
	if want := []string{"a|Live.|A|true", `b|k . "live".|"b"|false`}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestEveryFormOfACommonTableIsSuspected(t *testing.T) {
	for text, want := range map[string]bool{
		"WITH a AS (FROM t) FROM a":                         true,
		`WITH b AS (FROM t), "A"(x) AS (FROM b) FROM b`:     true,
		"WITH RECURSIVE a USING KEY (x) AS (FROM t) FROM a": true,
		"SELECT a FROM t, live.a AS x":                      false,
	} {
		if got := Read(text).MayDefineCommonTable("a"); got != want {
			t.Errorf("%s: got %v", text, got)
		}
	}
}
