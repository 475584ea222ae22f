package builtin

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

func init() {
	register(func() []Entry {
		return forEach("timestamp timestamptz interval", Entry{"to_char(T, text) text", formatTime})
	})
}

// timePattern is a part of a template for a date or a time: a keyword, or else some text.
type timePattern struct {
	keyword   string // in capitals
	spelling  string // of the keyword, or the text
	isQuoted  bool
	isTrimmed bool   // It has the prefix FM or TM.
	ordinal   string // the suffix TH or th
}

var timeToken = sync.OnceValue(func() *regexp.Regexp {
	const keywords = `A\.D\.|A\.M\.|AD|AM|B\.C\.|BC|CC|DAY|DDD|DD|DY|D|FF[1-6]|FX|HH24|HH12|HH|IDDD|ID|IW|IYYY|IYY|IY|I|J|MI|MM|` +
		`MONTH|MON|MS|OF|P\.M\.|PM|Q|RM|SSSSS|SSSS|SS|TZH|TZM|TZ|US|WW|W|Y,YYY|YYYY|YYY|YY|Y`
	return regexp.MustCompile(`(?s)(FM|fm|TM|tm)?(?:(Day|Dy|Month|Mon|` + keywords + `|` + strings.ToLower(keywords) + `)(TH|th|SP)?|` +
		`"((?:[^"\\]|\\.?)*)"?|\\(")|(.)|$)`)
})

var backslashed = regexp.MustCompile(`(?s)\\(.)`)

func timePatterns(template string) (patterns []timePattern) {
	for _, match := range timeToken().FindAllStringSubmatch(template, -1) {
		patterns = append(patterns, timePattern{
			keyword:   strings.ToUpper(match[2]),
			spelling:  match[2] + backslashed.ReplaceAllString(match[4], "$1") + match[5] + match[6],
			isQuoted:  match[4] != "",
			isTrimmed: strings.EqualFold(match[1], "fm") || (match[1] != "" && timeNames[strings.ToUpper(match[2])].width > 0),
			ordinal:   strings.TrimPrefix(match[3], "SP"),
		})
	}
	return patterns
}

// timeText has the template for a keyword's value, and the width to which it is padded.
type timeText struct {
	template string
	width    int
}

const (
	shownYear    = "greatest(year($1), 1 - year($1))"
	shownISOYear = "greatest(isoyear($1), 1 - isoyear($1))"
	secondsOfDay = "3600 * hour($1) + 60 * minute($1) + second($1)"
	isAfternoon  = "hour($1) % 24 >= 12"
)

var (
	clockNumbers = map[string]timeText{
		"HH24": {"hour($1)", 2}, "HH12": {"coalesce(nullif(hour($1) % 12, 0), 12 + 0 * hour($1))", 2},
		"HH": {"coalesce(nullif(hour($1) % 12, 0), 12 + 0 * hour($1))", 2}, "MI": {"minute($1)", 2}, "SS": {"second($1)", 2},
		"SSSS": {secondsOfDay, 0}, "SSSSS": {secondsOfDay, 0}, "MM": {"month($1)", 2}, "DD": {"day($1)", 2},
	}
	dateNumbers = map[string]timeText{
		"YYYY": {shownYear, 4}, "YYY": {shownYear + " % 1000", 3}, "YY": {shownYear + " % 100", 2}, "Y": {shownYear + " % 10", 1},
		"IYYY": {shownISOYear, 4}, "IYY": {shownISOYear + " % 1000", 3}, "IY": {shownISOYear + " % 100", 2}, "I": {shownISOYear + " % 10", 1},
		"CC": {dateFields["century"].template, 2}, "Q": {"quarter($1)", 0}, "J": {"CASE WHEN isfinite($1) THEN " + julianDay + " END", 0},
		"WW": {"(dayofyear($1) + 6) // 7", 2}, "IW": {"week($1)", 2}, "W": {"(day($1) + 6) // 7", 0},
		"DDD": {"dayofyear($1)", 3}, "IDDD": {"7 * week($1) - 7 + isodow($1)", 3}, "D": {"dayofweek($1) + 1", 0}, "ID": {"isodow($1)", 0},
	}
	fractionDigits = map[string]int{"MS": 3, "US": 6, "FF1": 1, "FF2": 2, "FF3": 3, "FF4": 4, "FF5": 5, "FF6": 6}
	timeNames      = map[string]timeText{
		"MONTH": {"monthname($1)", 9}, "MON": {"left(monthname($1), 3)", 0}, "DAY": {"dayname($1)", 9}, "DY": {"left(dayname($1), 3)", 0},
		"RM":   {"['I', 'II', 'III', 'IV', 'V', 'VI', 'VII', 'VIII', 'IX', 'X', 'XI', 'XII'][month($1)]", 4},
		"AM":   {either(isAfternoon, "PM", "AM"), 0},
		"PM":   {either(isAfternoon, "PM", "AM"), 0},
		"A.M.": {either(isAfternoon, "P.M.", "A.M."), 0},
		"P.M.": {either(isAfternoon, "P.M.", "A.M."), 0},
		"AD":   {either("year($1) > 0", "AD", "BC"), 0},
		"BC":   {either("year($1) > 0", "AD", "BC"), 0},
		"A.D.": {either("year($1) > 0", "A.D.", "B.C."), 0},
		"B.C.": {either("year($1) > 0", "A.D.", "B.C."), 0},
	}
)

func either(condition, ifTrue, ifFalse string) string {
	return fmt.Sprintf("CASE %s WHEN true THEN '%s' WHEN false THEN '%s' END", condition, ifTrue, ifFalse)
}

// printer collects the arguments of one printf. They are templates of a local time and of its offset from UTC.
type printer struct {
	layout string
	args   []string
}

func (p *printer) add(verb, template string) {
	p.layout += verb
	p.args = append(p.args, template)
}

// formatTime returns NULL for an infinity, since each of its fields is NULL.
func formatTime(c *Call) (string, error) {
	template, err := c.ConstantArg(1, "template")
	if err != nil || template == "" {
		return Null(types.Text).SQL, err
	}

	var p printer
	for _, pattern := range timePatterns(template) {
		if !c.printPattern(&p, pattern) {
			return "", Unsupported("the pattern %s for the type %s here", pattern.spelling, c.Args[0].Type.SQLName)
		}
	}
	if p.args == nil {
		p.add("%s", "CASE WHEN day($1) IS NOT NULL THEN '' END")
	}

	return Let(func(v ...string) string {
		offset := "(0 * day(" + v[0] + "))"
		if c.Args[0].Type.Is(types.Timestamptz) {
			offset = "(" + c.zone().offsetAt(v[0]) + ")"
		}
		return Expand("printf($3, "+strings.Join(p.args, ", ")+")", c.local(Value{SQL: v[0], Type: c.Args[0].Type}), offset, c.Quote(p.layout))
	}, c.Args[0].SQL), nil
}

func (c *Call) printPattern(p *printer, pattern timePattern) (isKnown bool) {
	isInterval := c.Args[0].Type.Is(types.Interval)
	number, isNumber := clockNumbers[pattern.keyword]
	switch {
	case isNumber:
	case !isInterval:
		number, isNumber = dateNumbers[pattern.keyword]
	case pattern.keyword == "YYYY":
		number, isNumber = timeText{"year($1)", 4}, true
	}
	name, isName := timeNames[pattern.keyword]

	switch digits := fractionDigits[pattern.keyword]; {
	case pattern.keyword == "":
		p.layout += strings.ReplaceAll(pattern.spelling, "%", "%%")
	case pattern.keyword == "FX":
	case isNumber:
		p.number(pattern, number, isInterval || pattern.keyword == "CC")
	case digits > 0 && pattern.ordinal == "":
		p.add(fmt.Sprintf("%%0%dd", digits), fmt.Sprintf("microsecond($1) %% 1000000 // %d", precisionStep(int32(digits))))
	case isName && (!isInterval || strings.Contains(name.template, isAfternoon)):
		p.name(pattern, name)
	case isInterval:
		return false
	default:
		return c.printZone(p, pattern)
	}
	return true
}

func (p *printer) number(pattern timePattern, number timeText, mayBeNegative bool) {
	value := "(" + number.template + ")"
	switch {
	case pattern.isTrimmed || number.width == 0:
		p.add("%d", value)
	case mayBeNegative && (pattern.keyword == "HH" || pattern.keyword == "HH12"):
		// PostgreSQL leaves room for the sign of the hours, and so prints -12 hours as 012.
		p.add("%s", "CASE WHEN hour($1) < 0 THEN printf('%03d', "+value+") ELSE printf('%02d', "+value+") END")
	case mayBeNegative && pattern.keyword != "DD": // The sign does not count toward the width.
		p.add("%s", either(value+" < 0", "-", ""))
		p.add(fmt.Sprintf("%%0%dd", number.width), "abs"+value)
	default:
		p.add(fmt.Sprintf("%%0%dd", number.width), value)
	}

	if pattern.ordinal != "" {
		suffix := "CASE WHEN abs" + value + " % 100 // 10 = 1 THEN 'TH' ELSE coalesce(['ST', 'ND', 'RD'][abs" + value + " % 10], 'TH') END"
		p.add("%s", spelledLike(pattern.ordinal, suffix))
	}
}

func (p *printer) name(pattern timePattern, name timeText) {
	verb := "%s"
	if name.width > 0 && !pattern.isTrimmed {
		verb = fmt.Sprintf("%%-%ds", name.width)
	}
	p.add(verb, spelledLike(pattern.spelling, name.template))
}

func spelledLike(keyword, text string) string {
	switch keyword {
	case strings.ToUpper(keyword):
		return "upper(" + text + ")"
	case strings.ToLower(keyword):
		return "lower(" + text + ")"
	}
	return text
}

func (c *Call) printZone(p *printer, pattern timePattern) (isKnown bool) {
	switch {
	case pattern.keyword == "OF" && !pattern.isTrimmed:
		p.add("%s", printOffset("$2", false))
	case pattern.keyword == "TZH":
		p.add("%s", either("$2 < 0", "-", "+"))
		p.add("%02d", "abs($2) // 3600")
	case pattern.keyword == "TZM":
		p.add("%02d", "abs($2) // 60 % 60")
	case pattern.keyword == "TZ" && c.Args[0].Type.Is(types.Timestamp):
	case pattern.keyword == "TZ" && !strings.HasPrefix(c.location().String(), "Etc/GMT"): // Such a zone stands for several spellings.
		p.add("%s", spelledLike(pattern.spelling, abbreviation(c.location())))
	default:
		return false
	}
	return true
}

// abbreviation returns a template for a zone's abbreviation. It knows those that an offset has always had in this century.
func abbreviation(location *time.Location) string {
	const firstYear, lastYear = 2000, 2100
	names := map[int]string{}
	for month := range 12 * (lastYear - firstYear) {
		name, offset := time.Date(firstYear, time.Month(month), 1, 0, 0, 0, 0, location).Zone()
		if earlier, isKnown := names[offset]; isKnown && earlier != name {
			name = ""
		}
		names[offset] = name
	}

	choice := "CASE $2"
	for _, offset := range slices.Sorted(maps.Keys(names)) {
		choice += fmt.Sprintf(" WHEN %d THEN %s", offset, Quote(names[offset]))
	}
	choice += " ELSE '' END"

	isUnknown := "$2 IS NOT NULL AND " + choice + " = ''"
	if !zoneOf(location).isFixed {
		isUnknown += fmt.Sprint(" OR year($1) < ", firstYear)
	}
	return Check(isUnknown, sqlstate.FeatureNotSupported, "korvet does not know the zone's abbreviation at this time",
		"CASE WHEN $2 IS NOT NULL THEN "+choice+" END")
}
