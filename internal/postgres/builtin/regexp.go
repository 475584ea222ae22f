package builtin

import (
	"fmt"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"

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
		),
		optional(1, "regexp_like(text, text, text) bool", func(c *Call) (string, error) {
			flags, err := c.flagsArg(2)
			if err != nil {
				return "", err
			}
			return matches(flags)(c)
		}),
		optional(1, "regexp_match(text, text, text) text[]", regexpMatches),
		optional(1, "set regexp_matches(text, text, text) text[]", regexpMatches),
		optional(1, "regexp_replace(text, text, text, text) text", regexpReplace),
		optional(2, "regexp_replace(text, text, text, int4, int4, text) text", regexpReplaceFromStart),
		optional(1, "regexp_split_to_array(text, text, text) text[]", regexpSplit),
		optional(1, "set regexp_split_to_table(text, text, text) text", regexpSplit),
		optional(2, "regexp_count(text, text, int4, text) int4", regexpCount),
		optional(4, "regexp_substr(text, text, int4, int4, text, int4) text", regexpSubstring),
		[]Entry{
			{"regexp_instr(text, text) int4", regexpPosition},
			{"substring(text, text) text", firstGroup},
			{"substring(text, text, text) text", similarSubstring},
		})
}

// plainRegexp matches the patterns that mean the same in RE2, so that they need not be constants.
const plainRegexp = `(([^\\\[\](){}*+?^$|]|\\[[:punct:]d]|\[\^?([a-z]-[a-z]|[A-Z]-[A-Z]|\d-\d|[\pL\d ._,])+\]|\))([*+?]\??)?|[(|^$])*`

func matches(flags string) Emitter {
	return func(c *Call) (string, error) {
		if c.Args[1].Constant == nil && (flags == "" || flags == "i") {
			return c.Expand(Check("NOT regexp_full_match($2, '"+plainRegexp+"')", sqlstate.FeatureNotSupported,
				"korvet does not support this regular expression unless it is a constant", "regexp_matches($1, '(?s"+flags+")' || $2)")), nil
		}

		pattern, err := c.ConstantArg(1, "pattern")
		if err != nil {
			return "", err
		}
		return c.test(c.Args[0].SQL, pattern, flags)
	}
}

// subject fails for a text in which RE2 would see other words than PostgreSQL does.
func (c *Call) subject(e expression, text string) string {
	if !e.hasEdges {
		return text
	}

	hasOtherLetters := `regexp_matches(regexp_replace($1, '[[:ascii:]]+', '', 'g'), ` + c.Quote("["+wordCharacters+"]") + `)`
	return Expand(Check(hasOtherLetters, sqlstate.FeatureNotSupported,
		"korvet does not support these edges of words in a text with letters that are not ASCII", "$1"), text)
}

func (c *Call) flagsArg(i int) (string, error) {
	if len(c.Args) <= i {
		return "", nil
	}
	return c.ConstantArg(i, "set of flags")
}

// finder returns the expression of a function whose result depends on where the matches end.
func (c *Call) finder(flags string, usesGroups bool) (expression, error) {
	pattern, err := c.ConstantArg(1, "pattern")
	if err != nil {
		return expression{}, err
	}

	e, err := translateRegexp(pattern, flags, false)
	if err != nil {
		return e, err
	}
	return e, e.checkChoice(usesGroups)
}

// flaggedFinder is finder with the flags of an argument. It reports whether they have g, if the function allows that.
func (c *Call) flaggedFinder(i int, allowsGlobal, usesGroups bool) (_ expression, isGlobal bool, _ error) {
	flags, err := c.flagsArg(i)
	if err != nil {
		return expression{}, false, err
	}

	isGlobal = allowsGlobal && strings.Contains(flags, "g")
	if isGlobal {
		flags = strings.ReplaceAll(flags, "g", "")
	}
	e, err := c.finder(flags, usesGroups)
	return e, isGlobal, err
}

// all returns the list of a group's text in each match. The group 0 is the whole match.
func (c *Call) all(e expression, text string, group int) string {
	return fmt.Sprintf("regexp_extract_all(%s, %s, %d)", c.subject(e, text), c.Quote(e.source), group)
}

func firstGroup(c *Call) (string, error) {
	e, err := c.finder("", true)
	if err != nil {
		return "", err
	}
	return c.all(e, c.Args[0].SQL, min(e.tree.MaxCap(), 1)) + "[1]", nil
}

func similarSubstring(c *Call) (string, error) {
	c.Args[1] = c.Apply("similar_to_escape", c.Args[1:]...)
	if pattern := c.Args[1].Constant; pattern != nil {
		// What comes before the group is as short as it can be.
		if before, after, hasGroup := strings.Cut(*pattern, "{1,1}?("); hasGroup {
			lazy := lazily(before) + "(" + strings.Replace(after, "){1,1}(?:", ")(?:", 1)
			c.Args[1].Constant = &lazy
		}
	}
	return firstGroup(c)
}

// regexpToken matches a quantifier's last character, or a longer part in which such a character is none.
var regexpToken = regexp.MustCompile(`\\.|\[[^\]]*\]|\(\?:|[*+?}]`)

// lazily makes each quantifier of a pattern take as little as it can.
func lazily(pattern string) string {
	return regexpToken.ReplaceAllStringFunc(pattern, func(token string) string {
		if len(token) == 1 {
			return token + "?"
		}
		return token
	})
}

// checkRepeats refuses to list all matches if an empty one may lie ahead of where the search resumes. DuckDB lists it twice.
func (c *Call) checkRepeats(e expression) {
	anchors := []syntax.Op{syntax.OpBeginLine, syntax.OpEndLine, syntax.OpEndText, syntax.OpWordBoundary, syntax.OpNoWordBoundary}
	if shortestMatch(e.tree) == 0 && contains(e.tree, func(t *syntax.Regexp) bool { return slices.Contains(anchors, t.Op) }) {
		c.keep(Value{}, Unsupported("all matches of a pattern that has an anchor and may be empty").WithHint("Use + instead of *."))
	}
}

func regexpMatches(c *Call) (string, error) {
	e, isGlobal, err := c.flaggedFinder(2, c.Function.Kind == Set, true)
	if err != nil {
		return "", err
	}

	if isGlobal {
		c.checkRepeats(e)
	}

	count := e.tree.MaxCap()
	sql := Let(func(text ...string) string {
		var lists, groups []string
		for group := min(count, 1); group <= count; group++ {
			lists = append(lists, c.all(e, text[0], group))
			groups = append(groups, fmt.Sprintf("found[%d]", len(lists)))
		}
		return "list_transform(list_zip(" + strings.Join(lists, ", ") + "), lambda found: [" + strings.Join(groups, ", ") + "])"
	}, c.Args[0].SQL)

	switch {
	case c.Function.Kind != Set:
		return sql + "[1]", nil
	case !isGlobal:
		return sql + "[:1]", nil
	}
	return sql, nil
}

var (
	replacementEscape = regexp.MustCompile(`\\[1-9&\\]?`)
	groupReference    = regexp.MustCompile(`\\[1-9]`)
)

func regexpReplace(c *Call) (string, error) {
	constant := c.Args[2].Constant
	e, isGlobal, err := c.flaggedFinder(3, true, constant != nil && groupReference.MatchString(*constant))
	if err != nil {
		return "", err
	}

	replacement := Expand(Check(`contains($1, '\')`, sqlstate.FeatureNotSupported,
		"korvet does not support a backslash in a replacement that is not a constant", "$1"), c.Args[2].SQL)
	if constant != nil {
		replacement = c.Quote(replacementEscape.ReplaceAllStringFunc(*constant, func(escape string) string {
			switch {
			case escape == `\`:
				return `\\`
			case escape == `\&`:
				return `\0`
			case atoi(escape[1:]) > e.tree.MaxCap():
				return ""
			}
			return escape
		}))
	}

	options := "'c'"
	if isGlobal {
		options = "'g'"
	}
	if isGlobal && e.mayMatchAfterMatch() && (constant == nil || *constant != "") {
		return "", Unsupported("replacing all matches of a pattern that may match the empty text").WithHint("Use + instead of *.")
	}
	return fmt.Sprintf("regexp_replace(%s, %s, %s, %s)", c.subject(e, c.Args[0].SQL), c.Quote(e.source), replacement, options), nil
}

// regexpReplaceFromStart takes the start 1, and the count 1 for the first match or 0 for all.
func regexpReplaceFromStart(c *Call) (string, error) {
	flags, err := c.flagsArg(5)
	if err != nil {
		return "", err
	}

	count := 1
	if len(c.Args) > 4 {
		count = c.numberArg(4, 0)
	}
	if c.numberArg(3, 1) > 1 || count > 1 {
		return "", Unsupported("regexp_replace of a later match, or from a later start")
	}

	flags = strings.ReplaceAll(flags, "g", "") + strings.Repeat("g", 1-max(count, 0))
	c.Args = append(c.Args[:3], Value{Constant: &flags})
	return regexpReplace(c)
}

func regexpPosition(c *Call) (string, error) {
	pattern, err := c.ConstantArg(1, "pattern")
	if err != nil {
		return "", err
	}
	e, err := translateRegexp(pattern, "", false)
	return Let(func(text ...string) string {
		before := fmt.Sprintf("regexp_extract_all(%s, %s, 1)[1]", text[0], c.Quote(`^((?s:.*?))(?:`+e.source+`)`))
		return c.toResult("CASE WHEN " + text[0] + " IS NOT NULL THEN coalesce(length(" + before + ") + 1, 0) END")
	}, c.subject(e, c.Args[0].SQL)), err
}

// mayMatchAfterMatch reports whether an empty match may touch the end of another. RE2 would not replace it.
func (e expression) mayMatchAfterMatch() bool {
	isAnchored := e.tree.Op == syntax.OpConcat && e.tree.Sub[0].Op == syntax.OpBeginText
	hasCharacters := contains(e.tree, func(t *syntax.Regexp) bool { return len(t.Sub) == 0 && shortestMatch(t) > 0 })
	return shortestMatch(e.tree) == 0 && hasCharacters && !isAnchored
}

// regexpSplit puts each match between two NULs. Empty ones at the text's ends do not count, nor those after another match.
func regexpSplit(c *Call) (string, error) {
	e, _, err := c.flaggedFinder(2, false, false)
	if err != nil {
		return "", err
	}

	text := c.subject(e, c.Args[0].SQL)
	if shortestMatch(e.tree) > 0 {
		return fmt.Sprintf("string_split(regexp_replace(%s, %s, chr(0), 'g'), chr(0))", text, c.Quote(e.source)), nil
	}
	marked := fmt.Sprintf(`regexp_replace(%s, %s, chr(0) || '\0' || chr(0), 'g')`, text, c.Quote(e.source))
	marked = `regexp_replace(` + marked + `, '^\x00\x00|\x00\x00$', '', 'g')`
	return `string_split(regexp_replace(` + marked + `, '\x00[^\x00]*\x00', chr(0), 'g'), chr(0))`, nil
}

// numberArg returns a constant such as a position. least is also its default.
func (c *Call) numberArg(i, least int) int {
	if len(c.Args) <= i {
		return least
	}

	n, isConstant := c.Args[i].Int()
	switch {
	case !isConstant:
		c.keep(Value{}, Unsupported("%s with a number that is not a constant", c.Function.Name))
	case n < least:
		c.keep(Value{}, sqlstate.New(sqlstate.InvalidParameterValue, "invalid value for a parameter of %s: %d", c.Function.Name, n))
	}
	return n
}

// allFromStart is all for the text from the position in the third argument on.
func (c *Call) allFromStart(e expression, group int) string {
	start := c.numberArg(2, 1)
	if start == 1 {
		return c.all(e, c.Args[0].SQL, group)
	}

	looksBack := contains(e.tree, func(t *syntax.Regexp) bool { return t.Op == syntax.OpBeginText || t.Op == syntax.OpBeginLine })
	if looksBack || e.hasEdges || shortestMatch(e.tree) == 0 {
		c.keep(Value{}, Unsupported("%s with both a start and a pattern that has an anchor or may be empty", c.Function.Name))
	}
	return c.all(e, c.Expand("substr($1, $3)"), group)
}

func regexpCount(c *Call) (string, error) {
	e, _, err := c.flaggedFinder(3, false, false)
	if err != nil {
		return "", err
	}
	c.checkRepeats(e)
	return c.toResult("len(" + c.allFromStart(e, 0) + ")"), nil
}

func regexpSubstring(c *Call) (string, error) {
	group := c.numberArg(5, 0)
	e, _, err := c.flaggedFinder(4, false, group > 0)
	switch {
	case err != nil:
		return "", err
	case group > max(e.tree.MaxCap(), 1):
		c.numberArg(2, 1)
		c.numberArg(3, 1)
		return Null(c.Result).SQL, nil
	}

	occurrence := c.numberArg(3, 1)
	if occurrence > 1 {
		c.checkRepeats(e)
	}
	return fmt.Sprintf("%s[%d]", c.allFromStart(e, min(group, e.tree.MaxCap())), occurrence), nil
}
