package hints

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/query/sqltext"
)

const (
	textTypes     = "json varchar text string char bpchar nvarchar"
	textOperators = "->> -> like ilike glob similar ~"
	textFunctions = "from_json to_json concat concat_ws string_agg listagg format printf contains starts_with ends_with " +
		"prefix suffix lower upper length len strlen substr substring left right trim ltrim rtrim replace split_part " +
		"string_split str_split split strpos instr"
)

// aboutBytes warns of keys and values that are taken for text. Results show them as text, but DuckDB turns a BLOB into
// text with \x22 for each quote, in which JSON functions find nothing.
func (w *Tables) aboutBytes(t *loadedTable) (warnings []string) {
	// These functions have columns named key and value too.
	hasNamesakes := t.reading.Calls("json_each") || t.reading.Calls("json_tree")
	misreads := func(u sqltext.Use) bool {
		mayBeNamesake := hasNamesakes && !u.Qualified && !isOneOf(u.Function, "json_each json_tree")
		return !mayBeNamesake && takesForText(u)
	}

	for _, id := range []int{datafile.KeyID, datafile.ValueID} {
		name := t.fixed.Of(id)
		if slices.ContainsFunc(t.reading.Uses(name), misreads) && w.claim(warningKey{t.topic, name, "bytes"}) {
			warnings = append(warnings, t.warning(
				fmt.Sprintf(`%s holds bytes, which as text or JSON have escapes such as \x22 for quotes and accents`, name),
				fmt.Sprintf("write decode(%s)", sqltext.Name(name))))
		}
	}
	return warnings
}

func takesForText(u sqltext.Use) bool {
	isTextFunction := isOneOf(u.Function, textFunctions) ||
		strings.HasPrefix(u.Function, "json") || strings.HasPrefix(u.Function, "regexp_")
	hasAccents := func(o sqltext.Operand) bool { return o.IsString && utf8.RuneCountInString(o.Text) < len(o.Text) }

	switch {
	case u.Cast != "":
		return isOneOf(u.Cast, textTypes)
	case isTextFunction, isOneOf(u.Operator, textOperators):
		return true
	case isOneOf(u.Operator, equality): // DuckDB converts only ASCII to a BLOB.
		return slices.ContainsFunc(u.Operands, hasAccents)
	}
	return u.Next != nil && takesForText(*u.Next)
}
