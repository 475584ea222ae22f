package sqltext

import (
	"strings"
	"testing"
)

func TestLexemesAreThoseOfPostgreSQL(t *testing.T) {
	const text = `a<-1.5e3::"T""x"->>'b''' ~-$12/*c*/+--d` + "\n" + `$q$;$q$,.5 'e`
	var got []string
	for _, l := range Lex(text) {
		got = append(got, l.Text)
	}
	if want := `a < - 1.5e3 :: "T""x" ->> 'b''' ~- $12 + $q$;$q$ , .5 'e`; strings.Join(got, " ") != want {
		t.Errorf("got %q", got)
	}
}

// FuzzEditsOfLexemes checks that every lexeme can be found again after the others have been replaced.
func FuzzEditsOfLexemes(f *testing.F) {
	f.Add(`SELECT "é" || E'\'', ($1)[2] -- x`)
	f.Fuzz(func(t *testing.T, text string) {
		all := Lex(text)
		all.Partners()
		var edits []Edit
		for _, l := range all {
			l.Name()
			l.PlainString()
			edits = append(edits, Edit{l.Start, l.End, "\x00\x00"})
		}

		edited := Apply(text, edits)
		growth := 0
		for _, l := range all {
			if text[l.Start:l.End] != l.Text || edited.Origin(l.Start+growth+1) != l.Start {
				t.Errorf("%+v is not found", l)
			}
			growth += 2 - len(l.Text)
		}
	})
}
