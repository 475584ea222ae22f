package answers

import (
	"fmt"
	"strings"

	"github.com/korvet-io/korvet/internal/postgres/builtin"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

// hint makes the values of an argument for which those of its type would nearly always be errors, or too large.
type hint struct {
	text       func() string
	isConstant bool // in most cases
}

const (
	unitNames = "microseconds|milliseconds|second|minute|hour|day|week|month|quarter|year|decade|century|millennium|DAY|mins"
	zoneNames = "UTC|Europe/Rome|America/New_York|Asia/Kathmandu|america/sao_paulo|Australia/Lord_Howe|CET|PST|+02|-03:30|UTC+3|5|Etc/GMT+5|Mars"
)

// hintFor returns the hint for an argument. Its text is nil if there is none.
func (s source) hintFor(f *builtin.Function, i int, t types.Type) hint {
	constants := func(list string) hint { return hint{func() string { return s.oneOf(list) }, true} }
	values := func(list string) hint { return hint{text: constants(list).text} }
	is := func(names string) bool { return strings.Contains(" "+names+" ", " "+f.Name+" ") }
	isText := t.Is(types.Text)
	isRegexp := strings.HasPrefix(f.Name, "regexp_") || is("~ ~* !~ !~*") || (is("substring") && len(f.Args) == 2)

	switch {
	case is("extract date_part") && i == 0:
		return constants(unitNames + "|epoch|epoch|dow|isodow|doy|isoyear|julian|timezone|timezone_hour|timezone_minute")
	case is("date_trunc") && i == 0:
		return constants(unitNames)
	case is("timezone date_trunc make_timestamptz") && isText:
		return constants(zoneNames)
	case is("timezone date_bin") && t.Is(types.Interval):
		return values("1 hour|15 min|-05:30|1 day|7 days|1.5 s|0|1 month")
	case is("to_char to_number") && i == 1 && (f.Args[0].Category == 'N' || is("to_number")):
		return hint{s.numberTemplate, true}
	case is("to_number"):
		return values("1,250|12|-12.5|12,454.8-| 42|$1,234.56|0.5|.5|1234567|12%|+7|1 2|abc|")
	case is("to_char") && i == 1:
		return hint{s.timeTemplate, true}

	case isRegexp && isText && i == 1:
		return hint{func() string {
			return pick(s, []string{s.regexp(2), s.regexp(2), s.oneOf(`\w+|(\d+)|(\w)(\w*)|[aeiou]|\s+|,|^.`)})
		}, true}
	case is("regexp_replace") && i == 2:
		return constants(`|X|<\1>|\2\1|[\&]|\\|\q|é`)
	case isRegexp && isText && i > 1:
		return constants("|||i|i|g|gi|n|x|q|c")
	case isRegexp && t.Is(types.Int4):
		return constants("1|1|1|1|1|1|2|3|0")
	case is("~~ ~~* !~~ !~~* like_escape") && i == 1 && !is("like_escape"), is("like_escape") && i == 0:
		return hint{text: func() string { return s.some(4, `%|%|%|_|a|b|A|c|é|\%|\_|\\|\a|#`, "") }}
	case is("similar_to_escape") && i == 0, is("substring") && isText && i == 1:
		return constants(`%|a%|_b_|(ab)?%|%[0-9]+%|%#"b_#"%|a#"%#"c|[[:alpha:]]*|a.c|\%|#"a+#"%|[%_]`)
	case is("like_escape similar_to_escape substring") && isText && i > 0:
		return constants(`#|#|\|`)

	case is("format") && i == 0:
		return hint{func() string { return s.some(3, "%s|%s|%L|%I|%1$s|%%|%5s|%-5s|a |%d", "") }, true}
	case is("encode decode") && i == 1:
		return constants("hex|base64|escape")
	case is("decode"):
		return values(`|00ff|YWJj|YQ==|YQ|a\\b\001|6 1|61 62|ü`)
	case is("convert_from convert_to") && i == 1:
		return constants("UTF8|utf-8")
	case is("split_part string_to_array string_to_table strpos position btrim ltrim rtrim replace starts_with ^@") && isText && i > 0:
		return values(",| |a|b|ab||ü")

	case is("generate_series") && t.Is(types.Interval):
		return values("1 day|-1 day|12 hours|1 month|1 day 1 hour|1 week|0")
	case is("generate_series") && t.Category == 'D':
		return values(s.oneOf("2026-03-27 02:30|2026-03-31|2026-01-31") + "|2026-03-30 02:30|2026-10-24 02:30|2026-10-27 02:30|2026-11-03 01:30")
	case is("generate_series") && t.Is(types.Numeric):
		return values("0|1|-1|2.5|0.25|10")
	case is("make_date make_timestamp make_timestamptz") && i == 0:
		return values("2026|2024|1969|-44|1|0")
	case is("make_date make_time make_timestamp make_timestamptz") && t.Is(types.Int4):
		return values("1|2|3|3|10|10|12|2|25|29|0|24")
	case is("make_time make_timestamp make_timestamptz") && t.Is(types.Float8):
		return values("0|1.5|59.9999999|30|60|-1|7.000001")
	case is("array_fill") && i == 1:
		return values("{0}|{1}|{3}|{}|{-1}|{NULL}")
	case is("array_length array_lower array_upper generate_subscripts") && i == 1:
		return values("1|1|1|2|0")
	case is("ntile"):
		return constants("1|2|3|5|0")
	case is("sind cosd"):
		return values("0|-0|30|45|60|90|-90|135|180|-180|270|360|400.5|-12.25|NaN|Infinity")
	case is("generate_series repeat lpad rpad factorial nth_value lag lead trim_array get_byte") && t.Category == 'N' && f.Args[i].Is(t),
		is("round trunc") && i == 1:
		return values("0|1|1|2|3|5|-1|-2|20")
	case f.Kind == builtin.Aggregate && isRounded(f) && t.Is(types.Float4, types.Float8):
		// Where terms cancel out, all digits depend on the order of the additions.
		return values("0|1|-1|0.5|1.5|2.5|-2.25|3|7|12.125|" + s.oneOf("100|100|100|100|NaN|Infinity|-Infinity"))
	case is("width_bucket") && t.Element != nil && s.onceIn(2):
		return hint{text: func() string { return "{" + quoteElement(s.value(t.Element.Name, true)) + "}" }}
	case strings.HasPrefix(f.Name, "percentile_") && i == 0 && t.Element == nil:
		return constants("0|0.25|0.5|0.9|1|2")
	case strings.HasPrefix(f.Name, "percentile_") && i == 0:
		return constants("{0.5}|{0,0.25,1}|{}|{0.9,NULL}")

	case is("jsonb_set jsonb_insert #-") && i == 1:
		return constants("{a}|{a,b}|{x}|{abc,x}|{0}|{1}|{-1}|{9}|{-9}|{a,b,1}|{0,a}|{1,0}|{}")
	case t.Name == "jsonpath":
		return constants(`$|$.a|$.a.b|$.a.b[1].c|$[0]|$[*]|$.*|$[*].a|$."a.b"|$[last]|strict $.a`)
	case len(f.Args) > 1 && f.Args[0].Is(types.JSON, types.JSONB) && isText:
		return values("a|a|b|abc|0|1|-1|a.b|")
	case len(f.Args) > 1 && f.Args[0].Is(types.JSON, types.JSONB) && t.Is(types.Text.Array()):
		return values("{}|{a}|{a,b}|{a,b,1}|{0}|{-1}|{1,a}|{b,abc}|{a,NULL}|{x}")
	}
	return hint{}
}

func (s source) numberTemplate() string {
	template := s.oneOf("9|99|999|990|000|0999|9,999|999,990|9G999G999|9999999999|099-999") + s.oneOf("||.9|.99|.00|D90|.099")
	if s.onceIn(3) {
		template = fmt.Sprintf(s.oneOf("S%s|%sS|MI%s|%sMI|%sPR|SG%s|%sSG|PL%s|%sPL"), template)
	}
	return s.oneOf("|FM") + s.oneOf(`||||$|L|"no "`) + template + s.oneOf(`|||||%| €|TH`)
}

func (s source) timeTemplate() string {
	return s.some(4, `YYYY|YYY|YY|Y|IYYY|IY|MM|DD|DDD|IDDD|D|ID|W|WW|IW|Q|CC|J|HH|HH12|HH24|MI|SS|SSSS|MS|US|FF2|AM|p.m.|BC|ad|RM|rm|`+
		`Month|MONTH|month|Mon|MON|Day|DAY|Dy|dy|FMMonth|FMDay|TMDay|FMDD|FMHH24|FMYYYY|DDth|FMDDTH|yyyy|mm|hh24|TZ|TZH:TZM|OF|"at \"x\""|T|%|é`,
		s.oneOf(" |-|:||"))
}

// scannedTime returns a text and a template for to_date and to_timestamp.
func (s source) scannedTime() (text, template string) {
	dates := split("2006-01-02=YYYY-MM-DD|20060102=YYYYMMDD|2/1/2006=DD/MM/YYYY|01/02/06=MM/DD/YY|02 Jan 2006=DD Mon YYYY|2006-01=YYYY-MM|" +
		"January 2, 2006=Month DD, YYYY|2006 002=YYYY DDD|Mon 2 Jan 2006=Dy FMDD MON yyyy|2006/01/02=YYYY-MM-DD|2006-02-01=YYYY-MM-DD")
	clocks := split(`=|=| 15:04= HH24:MI|T15:04:05="T"HH24:MI:SS| 3:04 PM= HH12:MI AM| 15:04= HH:MI|150405=HH24MISS| 15:04:05=|= HH24:MI|` +
		` 15:04:05.999= HH24:MI:SS.MS| 15:04:05.999999= HH24:MI:SS.US| 15:04 -03:30= HH24:MI TZH:TZM| 15:04+02= HH24:MITZH| 15:04-04= HH24:MI TZH`)
	dateLayout, dateTemplate, _ := strings.Cut(pick(s, dates), "=")
	clockLayout, clockTemplate, _ := strings.Cut(pick(s, clocks), "=")
	return s.moment().Format(dateLayout + clockLayout), dateTemplate + clockTemplate
}

func (s source) regexp(depth int) string {
	var pattern string
	for range 1 + s.IntN(3) {
		atom := s.oneOf(`a|a|b|b|c|ab|.|.|\d|\w|\s|\W|\S|[ab]|[^a]|[a-c]|[[:alpha:]]|[[:upper:]]|[[:punct:]]|[[:graph:]]|[^\d,]|[\w.]| |,|\.|é`)
		if depth > 0 && s.onceIn(3) {
			atom = s.oneOf("(|(|(?:") + s.regexp(depth-1) + ")"
		}
		pattern += atom + s.oneOf("||||||+|+|*|?|{2}|{1,2}|+?|*?")
	}

	if s.onceIn(6) {
		return pattern + "|" + s.regexp(0)
	}
	if depth == 2 && s.onceIn(8) {
		return s.oneOf("^(?=|^(?!") + s.regexp(1) + ")" + pattern
	}
	if depth == 2 && s.onceIn(8) {
		return s.oneOf(`(a)|(.)|(\w)|([ab])|^(\d)`) + s.oneOf(`||.*|b?`) + s.oneOf(`\1|\1+|(?:\1,)?`) + pattern
	}
	if depth == 2 {
		return s.oneOf(`||||||^|^|\y|\m|(?i)`) + pattern + s.oneOf(`||||||$|$|\y|\M`)
	}
	return pattern
}
