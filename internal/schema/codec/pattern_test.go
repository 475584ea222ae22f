package codec

import (
	"errors"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/schema"
)

func TestPatternsAreCheckedWithinTheRecordsBudget(t *testing.T) {
	s, err := schema.Compile(t.Context(), schema.Definition{Format: schema.JSON, Text: `{"additionalProperties":false,
		"patternProperties":{"^(?!_)[a-z]+$":{"items":{"pattern":"^(?=a)(a+)+$"}},"^\\u005f":{"not":{"pattern":"(a*)*\\1b"}}}}`}, nil)
	if err != nil || s.Flaw(false) != nil {
		t.Fatal(err, s.Flaw(false))
	}
	for text, valid := range map[string]bool{`{"k":["aa"],"_":"a"}`: true, `{"k":["ab"]}`: false, `{"K":1}`: false} {
		if err := validateJSON(s, []byte(text)); (err == nil) != valid {
			t.Errorf("%s: %v", text, err)
		}
	}
	slow := strings.Repeat("a", 60)
	for _, text := range []string{`{"k":["` + slow + `!"]}`, `{"_":"` + slow + `"}`} {
		if err := validateJSON(s, []byte(text)); !errors.Is(err, errTooCostly) {
			t.Errorf("%s: %v", text, err)
		}
	}
}
