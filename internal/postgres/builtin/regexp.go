package builtin

import (
	"fmt"
	"slices"

	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
)

func init() { register(regexps) }

func regexps() []Entry {
	return slices.Concat(
		forEach("text bpchar name",
			Entry{"~(T, text) bool", matches("")},
			Entry{"!~(T, text) bool", negated(matches(""))},
			Entry{"~*(T, text) bool", matches("i")},
			Entry{"!~*(T, text) bool", negated(matches("i"))},
		))
}

// plainRegexp matches the patterns that mean the same in RE2, so that they need not be constants.
const plainRegexp = `\^?(([^\\\[\](){}*+?^$|]|\\[[:punct:]d]|\[\^?[\pL\d ._,-]+\]|\))([*+?]\??)?|[(|^$])*`

func matches(flags string) Emitter {
	return func(c *Call) (string, error) {
		if c.Args[1].Constant == nil {
			return c.Expand(Check("NOT regexp_full_match($2, '"+plainRegexp+"')", sqlstate.FeatureNotSupported,
				"korvet does not support this regular expression unless it is a constant", "regexp_matches($1, '(?s"+flags+")' || $2)")), nil
		}

		e, err := translateRegexp(*c.Args[1].Constant, flags)
		return fmt.Sprintf("regexp_matches(%s, %s)", e.subject(c.Args[0].SQL), c.Quote(e.source)), err
	}
}

// subject fails for a text in which RE2 would see other words than PostgreSQL does.
func (e expression) subject(text string) string {
	if !e.hasEdges {
		return text
	}
	return Expand(Check(`regexp_matches(regexp_replace($1, '[[:ascii:]]+', '', 'g'), '[`+wordCharacters+`]')`, sqlstate.FeatureNotSupported,
		"korvet does not support the edges of words in a text with letters that are not ASCII", "$1"), text)
}
