package sqltype

import (
	"reflect"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// A query chooses its types, so they must not be able to add a line or a statement to the shell's input.
func FuzzTypesGiveOneExpression(f *testing.F) {
	for _, seed := range []string{
		"", "BIGINT", "DECIMAL(2,1)[3][]", "STRUCT(INTEGER, TIMESTAMP WITH TIME ZONE)", "MAP(INTEGER)", "STRUCT(", "LIST",
		"STRUCT(\"a';\n\"\"\" ENUM(');', ''''), b BLOB)", strings.Repeat("STRUCT(a ", 100), "INT" + strings.Repeat("[]", 100),
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if expression := Parse(text).ToJSON("#1"); strings.ContainsAny(expression, ";\r\n") {
			t.Errorf("the expression is %s", expression)
		}

		got := Parse("STRUCT(" + sqltext.Identifier(text) + " ENUM(" + sqltext.Literal(text) + "))")
		want := Type{Name: "STRUCT", Children: []Type{{Name: "ENUM", Field: text}}}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("as a field's name: %+v", got)
		}
	})
}
