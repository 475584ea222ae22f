package builtin

import (
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
)

func init() { register(likes) }

func likes() []Entry {
	return slices.Concat(
		forEach("text bpchar name",
			Entry{"~~(T, text) bool", like("$1", "$2")},
			Entry{"!~~(T, text) bool", negated(like("$1", "$2"))},
			Entry{"~~*(T, text) bool", like("lower($1)", "lower($2)")},
			Entry{"!~~*(T, text) bool", negated(like("lower($1)", "lower($2)"))},
		),
		[]Entry{
			{"like_escape(text, text) text", likeEscape},
			{"similar_to_escape(text) text", similarToEscape},
			{"similar_to_escape(text, text) text", similarToEscape},
		})
}

func negated(emit Emitter) Emitter {
	return func(c *Call) (string, error) {
		sql, err := emit(c)
		return "NOT (" + sql + ")", err
	}
}

// like keeps DuckDB's plain operator for a pattern without an escape, since that is fast and can be pushed down.
func like(text, pattern string) Emitter {
	return func(c *Call) (string, error) {
		plain := text + " LIKE " + pattern
		if constant := c.Args[1].Constant; constant != nil && !strings.Contains(*constant, `\`) {
			return c.Expand(plain), nil
		}

		escaped := Check(`ends_with(replace($2, '\\', ''), '\') AND $1 IS NOT NULL`, sqlstate.InvalidEscapeSequence,
			"LIKE pattern must not end with escape character", plain+` ESCAPE '\'`)
		return c.Expand(`CASE WHEN contains($2, '\') THEN ` + escaped + ` ELSE ` + plain + ` END`), nil
	}
}

// escapeArg returns the character after ESCAPE, or "" if there is to be none.
func (c *Call) escapeArg() (string, error) {
	if len(c.Args) < 2 {
		return `\`, nil
	}

	escape, err := c.ConstantArg(len(c.Args)-1, "character after ESCAPE")
	if utf8.RuneCountInString(escape) > 1 {
		return "", sqlstate.New(sqlstate.InvalidEscapeSequence, "invalid escape string").WithHint("It must be empty or one character.")
	}
	return escape, err
}

// likeEscape rewrites a pattern so that its escape is the backslash.
func likeEscape(c *Call) (string, error) {
	escape, err := c.escapeArg()
	switch {
	case err != nil:
		return "", err
	case escape == `\`:
		return c.Args[0].SQL, nil
	case escape == "":
		return c.Expand(`replace($1, '\', '\\')`), nil
	}

	pieces := `regexp_extract_all($1, ` + Quote(`(?s)`+regexpRune([]rune(escape)[0])+`.?|.`) + `)`
	rewritten := `CASE WHEN piece ^@ $2 THEN '\' || piece[2:] WHEN piece = '\' THEN '\\' ELSE piece END`
	return c.Expand(c.unlessNull(joined("list_transform("+pieces+", lambda piece: "+rewritten+")", "''"))), nil
}

func similarToEscape(c *Call) (string, error) {
	pattern, err := c.ConstantArg(0, "pattern")
	if err != nil {
		return "", err
	}
	escape, err := c.escapeArg()
	if err != nil {
		return "", err
	}

	expression, err := similarToRegexp(pattern, escape)
	if err != nil {
		return "", err
	}
	return c.returnText(expression)
}

// similarToRegexp returns PostgreSQL's regular expression for a pattern of SIMILAR TO. Two escaped quotes mark a group.
func similarToRegexp(pattern, escape string) (string, error) {
	outside := map[string]string{"%": ".*", "_": ".", "(": "(?:", `\`: `\\`, ".": `\.`, "^": `\^`, "$": `\$`}
	marks := []string{"){1,1}?(", "){1,1}(?:"}

	var out strings.Builder
	var isEscaped bool
	class := "" // what has been read of the brackets that are open
	for _, r := range pattern {
		char := string(r)
		switch {
		case isEscaped && char == `"` && class == "":
			if len(marks) == 0 {
				return "", sqlstate.New(sqlstate.InvalidEscapeSequence, "a pattern may not have more than two escaped double quotes")
			}
			char = marks[0]
			marks = marks[1:]
			isEscaped = false
		case isEscaped:
			char = `\` + char
			isEscaped = false
			if class != "" {
				class += "x"
			}
		case char == escape:
			char = ""
			isEscaped = true
		case class != "" || char == "[":
			class += char
			if isWholeClass(class) {
				class = ""
			}
			char = strings.ReplaceAll(char, `\`, `\\`)
		case outside[char] != "":
			char = outside[char]
		}
		out.WriteString(char)
	}
	return "^(?:" + out.String() + ")$", nil
}

// isWholeClass reports whether a text that begins with a bracket ends with the one that closes it.
func isWholeClass(text string) bool {
	members := strings.TrimPrefix(strings.TrimPrefix(text[1:], "^"), "]")
	return strings.Count(members, "]") > strings.Count(members, "[")
}
