package flaws

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/notices"
	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// bytesAsText is the refusal of a query that takes a key or a value for text.
const bytesAsText notices.Refusal = "text"

const (
	textTypes     = "json varchar text string char bpchar nvarchar"
	textOperators = "->> -> like ilike glob similar ~"
	textFunctions = "from_json to_json concat concat_ws string_agg listagg format printf contains starts_with ends_with " +
		"prefix suffix lower upper length len strlen substr substring left right trim ltrim rtrim replace split_part " +
		"string_split str_split split strpos instr"
)

// bytesFlaws returns a flaw for the key and for the value if a statement may take it for text. Results show them as
// text, but DuckDB turns a BLOB into text with \x22 for each quote, in which no search finds JSON. Every table has these
// columns, so only a suspicion makes a query wait for its plan.
func bytesFlaws(script sqltext.Script, table string, fixed datafile.Names) (flaws []notices.Notice) {
	for _, id := range []int{datafile.KeyID, datafile.ValueID} {
		name := fixed.Of(id)
		if script.Renames(name) || slices.ContainsFunc(script.Reading(table).Uses(name), takesForText) {
			flaws = append(flaws, notices.Notice{
				Reason: "bytes", Column: name, Refuses: bytesAsText,
				Message: fmt.Sprintf(`%s holds bytes, which as text or JSON have escapes such as \x22 for quotes and accents`, name),
				Fix:     fmt.Sprintf("write decode(%s)", sqltext.Name(name)),
			})
		}
	}
	return flaws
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
	case isOneOf(u.Operator, "= == <> != in"): // DuckDB converts only ASCII to a BLOB.
		return slices.ContainsFunc(u.Operands, hasAccents)
	}
	return u.Next != nil && takesForText(*u.Next)
}

// isOneOf reports whether a list that is separated by spaces has a word.
func isOneOf(word, list string) bool { return slices.Contains(strings.Fields(list), word) }
