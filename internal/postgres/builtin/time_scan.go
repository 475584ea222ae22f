package builtin

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

// to_date and to_timestamp turn their template into a regular expression. It is stricter than PostgreSQL, which makes
// a date of almost any text.

func init() {
	register(func() []Entry {
		return []Entry{{"to_date(text, text) date", scanTime}, {"to_timestamp(text, text) timestamptz", scanTime}}
	})
}

// scannedField says what a keyword sets, and which texts it takes.
type scannedField struct {
	name    string
	digits  int    // at most, if it is a number
	pattern string // if it is none
}

var scannedFields = map[string]scannedField{
	"YYYY": {name: "year", digits: 4}, "YY": {name: "shortyear", digits: 2}, "MM": {name: "month", digits: 2},
	"DD": {name: "day", digits: 2}, "DDD": {name: "yearday", digits: 3},
	"IYYY": {name: "isoyear", digits: 4}, "IW": {name: "isoweek", digits: 2}, "ID": {name: "isoday", digits: 1},
	"HH24": {name: "hour", digits: 2}, "HH12": {name: "shorthour", digits: 2}, "HH": {name: "shorthour", digits: 2},
	"MI": {name: "minute", digits: 2}, "SS": {name: "second", digits: 2},
	"MS": {name: "fraction", digits: 3}, "US": {name: "fraction", digits: 6},
	"FF3": {name: "fraction", digits: 3}, "FF6": {name: "fraction", digits: 6},
	"AM": {name: "half", pattern: "am|pm"}, "PM": {name: "half", pattern: "am|pm"},
	"TZH": {name: "zonehour", pattern: `[-+](?:0\d|1[0-5])`}, "TZM": {name: "zoneminute", pattern: `[0-5]\d`},
	"MON":   {name: "monthname", pattern: shortMonths},
	"MONTH": {name: "monthname", pattern: "january|february|march|april|may|june|july|august|september|october|november|december"},
	"DY":    {name: "weekday", pattern: "sun|mon|tue|wed|thu|fri|sat"},
	"DAY":   {name: "weekday", pattern: "(?:sun|mon|tues|wednes|thurs|fri|satur)day"},
}

// rivalFields cannot be in one template.
var rivalFields = [][2]string{
	{"year", "shortyear"}, {"month", "monthname"}, {"hour", "shorthour"}, {"yearday", "day"}, {"yearday", "month"}, {"yearday", "monthname"},
}

var separator = regexp.MustCompile(`^[[:punct:] ]$`)

func (p timePattern) isSeparator() bool {
	return p.keyword == "" && !p.isQuoted && separator.MatchString(p.spelling)
}

// scanner returns the regular expression for a template, and the names of its groups. A text may end early.
func scanner(patterns []timePattern) (source string, names []string, err error) {
	patterns = slices.DeleteFunc(patterns, func(p timePattern) bool { return p.spelling == "" })
	for i, p := range patterns {
		var next timePattern
		if i+1 < len(patterns) {
			next = patterns[i+1]
		}

		field, isField := scannedFields[p.keyword]
		switch {
		case p.isSeparator() && next.keyword == "TZH":
			source += `(?:` + regexpRune(rune(p.spelling[0])) + ` *`
		case p.isSeparator() && i > 0 && patterns[i-1].isSeparator():
			source += `(?:[[:punct:]]? *`
		case p.isSeparator() && i > 0 && patterns[i-1].keyword != "":
			source += `(?:[[:punct:] ] *`
		case p.keyword == "" && !strings.ContainsAny(p.spelling, "0123456789"):
			source += `(?:` + regexp.QuoteMeta(p.spelling)
		case !isField || p.ordinal != "" || slices.Contains(names, field.name):
			return "", nil, Unsupported("the pattern %s here in a template for reading", p.spelling)
		case field.digits == 0:
			source += `(?:(` + field.pattern + `)`
		case next.keyword != "" && (scannedFields[next.keyword].digits > 0 || next.keyword == "TZM"):
			if p.isTrimmed {
				return "", nil, Unsupported("FM before adjacent numbers in a template for reading")
			}
			source += fmt.Sprintf(`(?:(\d{%d})`, field.digits)
		default:
			source += fmt.Sprintf(`(?:(\d{1,%d})`, field.digits)
		}
		if isField {
			names = append(names, field.name)
		}
	}

	for _, rivals := range rivalFields {
		if slices.Contains(names, rivals[0]) && slices.Contains(names, rivals[1]) {
			return "", nil, Unsupported("a template for reading that sets a field twice")
		}
	}
	if hasAny(names, "isoyear isoweek isoday") && !isWeekDate(names) {
		return "", nil, Unsupported("a template for reading with only one of IYYY and IW, or with other parts of a date besides them")
	}
	return `^(?is) *` + source + `(?:\D.*)?` + strings.Repeat(")?", len(patterns)) + `$`, names, nil
}

func hasAny(names []string, wanted string) bool {
	return slices.ContainsFunc(strings.Fields(wanted), func(name string) bool { return slices.Contains(names, name) })
}

func isWeekDate(names []string) bool {
	return hasAny(names, "isoyear") && hasAny(names, "isoweek") && !hasAny(names, "year shortyear month monthname day yearday weekday")
}

func scanTime(c *Call) (string, error) {
	template, err := c.ConstantArg(1, "template")
	if err != nil {
		return "", err
	}
	source, names, err := scanner(timePatterns(template))
	if err != nil {
		return "", err
	}
	if names == nil {
		return "", Unsupported("a template for reading without a field")
	}

	return Let(func(text ...string) string {
		groups := fmt.Sprintf("regexp_extract(%s, %s, ['%s'])", text[0], c.Quote(source), strings.Join(names, "', '"))
		return Let(func(g ...string) string {
			fields := scanned{g[0], names}
			value := CheckWith(fields.text(names[0])+" = ''", sqlstate.InvalidDatetimeFormat,
				`'the text "' || left(`+text[0]+`, 200) || '" does not fit the template'`, c.scannedMoment(fields))
			return "CASE WHEN " + text[0] + " IS NOT NULL THEN " + value + " END"
		}, groups)
	}, c.Args[0].SQL), nil
}

// scanned has SQL for the groups that a scanner has found.
type scanned struct {
	groups string
	names  []string
}

func (s scanned) has(name string) bool { return slices.Contains(s.names, name) }

func (s scanned) text(name string) string {
	if !s.has(name) {
		return "''"
	}
	return s.groups + "['" + name + "']"
}

func (s scanned) number(name, otherwise string) string {
	if !s.has(name) {
		return otherwise
	}
	return "coalesce(CAST(nullif(" + s.text(name) + ", '') AS BIGINT), " + otherwise + ")"
}

// weekDate counts from the Monday of the first week, which is the one with January 4.
func (s scanned) weekDate() string {
	const date = "$1 + CAST(7 * ($2 - 1) + $3 - isodow($1) AS INTEGER)"
	return Expand(checkFields("$2 NOT BETWEEN 1 AND 53 OR $3 NOT BETWEEN 1 AND 7", date),
		makeDate("("+s.number("isoyear", "0")+")", "1", "4"), s.number("isoweek", "0"), s.number("isoday", "1"))
}

func (s scanned) date() string {
	if s.has("isoweek") {
		return s.weekDate()
	}

	year := s.number("year", "-1")
	if s.has("shortyear") {
		year = "coalesce(1970 + (" + s.number("shortyear", "NULL") + " + 30) % 100, -1)"
	}
	month := s.number("month", "1")
	if s.has("monthname") {
		month = monthNumber(s.text("monthname"))
	}

	date := makeDate("("+year+")", "("+month+")", s.number("day", "1"))
	if !s.has("yearday") {
		return date
	}

	const sum = "$1 + CAST($2 - 1 AS INTEGER)"
	return Expand(checkFields("year($1) = 0 OR year("+sum+") <> year($1)", sum), date, s.number("yearday", "1"))
}

func (s scanned) clock() string {
	hour := s.number("hour", s.number("shorthour", "0"))
	if s.has("shorthour") || s.has("half") {
		hour = Expand(`CASE WHEN $2 || $3 = '' THEN $1 WHEN $1 NOT BETWEEN 1 AND 12 THEN 24
			WHEN lower($3) = 'pm' THEN $1 % 12 + 12 ELSE $1 % 12 END`,
			hour, s.text("shorthour"), s.text("half"))
	}
	return Expand(checkFields("$1 > 23 OR $2 > 59 OR $3 > 59",
		"((CAST($1 AS BIGINT) * 60 + $2) * 60 + $3) * 1000000 + CAST(rpad($4, 6, '0') AS BIGINT)"),
		hour, s.number("minute", "0"), s.number("second", "0"), s.text("fraction"))
}

func (c *Call) scannedMoment(s scanned) string {
	local := timestampOf(s.date(), s.clock())
	switch {
	case c.Result.Is(types.Date):
		return c.toResult(local)
	case !s.has("zonehour") && !s.has("zoneminute"):
		return c.zone().absolute(local)
	}

	offset := Expand("$1 * 3600000000 + $2 * CASE WHEN $3 ^@ '-' THEN -60000000 ELSE 60000000 END",
		s.number("zonehour", "0"), s.number("zoneminute", "CAST(0 AS BIGINT)"), s.text("zonehour"))
	return Expand("CASE WHEN $3 || $4 = '' THEN "+c.zone().absolute("$1")+" ELSE make_timestamptz(epoch_us($1) - $2) END",
		local, offset, s.text("zonehour"), s.text("zoneminute"))
}
