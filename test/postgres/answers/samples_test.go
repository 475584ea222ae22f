package answers

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"time"
)

// This file has the values that the generator puts into expressions, as texts for their types' input functions.

func split(list string) []string { return strings.Split(list, "|") }

// samples are ordinary values, and extremes are the others. No two of a type are equal.
var (
	samples = map[string][]string{
		"bool":    split("true|false"),
		"int2":    split("0|1|-1|2|7|-12|100"),
		"int4":    split("0|1|-1|2|3|5|-7|12|100|2026|-1000"),
		"int8":    split("0|1|-1|2|3|-7|60|1000|1772612345|-5000000000"),
		"oid":     split("0|1|23|16384"),
		"xid":     split("0|1|23"),
		"float4":  split("0|1|-1|0.5|2.5|-3.5|0.1|1234.5"),
		"float8":  split("0|1|-1|0.5|1.5|2.5|-2.5|0.1|-0.25|12.345|100|1772612345.678"),
		"numeric": split("0|1|-1|0.5|2.50|-2.5|0.125|10|19.99|-0.001|1234567.891|100.00"),
		"text": split("|a|b|abc|ABC|Hello, World| two  words |a,b,,c|it's|50%|a_b|back\\slash|12|x1y22z333|abcabc|aab|" +
			"Zürich|straße|ÉCOLE élève|日本語|ann@example.com|line\nbreak|\"quoted\"|null|{a}|select"),
		"bpchar": split("|a|ab  |abc| x|Zü "),
		"name":   split("|a|abc|ABC|a_b 1"), // Names have the collation C, whose letters are ASCII.
		"char":   split("a|r|Z|1|"),
		"bytea":  split(`|abc|\x00ff|\x5c27|b|\xc3bc|a\\b\001`),
		"uuid": split("00000000-0000-0000-0000-000000000000|a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11|" +
			"7fffffff-ffff-ffff-ffff-ffffffffffff|{80000000000000000000000000000001}"),
		"date": split("2026-03-04|2026-03-29|2026-10-25|2024-02-29|2026-01-31|2020-12-31|2021-01-03|2000-01-01|1969-12-31|2018-11-04"),
		"time": split("00:00|02:30|08:30:15|12:00|23:59:59.999999|13:05:07.25"),
		"timestamp": split("2026-03-04 08:30:15.25|2026-03-29 02:30|2026-03-28 02:30|2026-10-25 02:30|2026-10-24 02:30|2026-03-08 02:15|" +
			"2026-11-01 01:30|2024-02-29 23:59:59.999999|2026-01-31|2000-01-01|1969-12-31 23:59:59.5|2018-11-04 00:30"),
		"timestamptz": split("2026-03-04 08:30:15.25Z|2026-03-29 01:00Z|2026-03-28 01:30Z|2026-10-25 00:30Z|2026-10-25 01:30Z|" +
			"2026-10-24 00:30Z|2026-11-01 05:30Z|2026-11-01 06:30Z|2026-09-25 00:30Z|2024-02-29 23:59:59.999999Z|2026-01-31 00:00+01|" +
			"1999-12-31 23:59:59.5Z|2018-11-03 03:30Z"),
		"interval": split("0|1 day|-1 day|1 month|1 year 2 months|5 min|-90 minutes|1.5 seconds|36:15:10.5|1 mon -1 day|-1 day +02:00|" +
			"2 years 3 mons 45 days 04:05:06.789|1 week|-13 months|1 hour"),
		"json": split(`null|true|1|-2.50|"a"|""|"12"|[]|{}|[1, 2, 3]|["a", "b", null]|{"a": 1}|{"a": {"b": [1, {"c": null}]}, "abc": "x"}|` +
			`{"b":2,"a":"Zürich"}|[[1],{"a":1}]|"line\nbreak \"quoted\""`),
	}
	extremes = map[string][]string{
		"int2":   split("32767|-32768"),
		"int4":   split("2147483647|-2147483648|65536"),
		"int8":   split("9223372036854775807|-9223372036854775808|9007199254740993"),
		"oid":    split("4294967295"),
		"float4": split("NaN|Infinity|-Infinity|3.4e38|1e-40|16777216"),
		"float8": split("NaN|Infinity|-Infinity|1.7e308|5e-324|1e15|1e23|1e-5|9007199254740992|-1e100"),
		"numeric": split("99999999999999999999|0.00000000000000000001|-123456789012345678.123456789|1e30|9223372036854775807.5|" +
			"0.99999999999999999"),
		"text":        split("e\u0301|İıǅſ|😀 ok|\t\u00a0|$1|ΣΑΣ"),
		"date":        split("infinity|-infinity|0001-01-01|0044-03-15 BC|0001-12-31 BC|1582-10-10|1900-02-28|9999-12-31|12345-06-07"),
		"time":        split("24:00"),
		"timestamp":   split("infinity|-infinity|0001-01-01|0044-03-15 12:00 BC|1500-06-01 01:02:03|9999-12-31 23:59:59.999999|12345-06-07"),
		"timestamptz": split("infinity|-infinity|0001-01-01 00:00Z|0044-03-15 12:00Z BC|1800-06-01 01:02:03Z|2100-07-01 00:00Z|12345-06-07 00:00Z"),
		"interval":    split("10000 years|-7000 years|1000000 hours|0.000001|2000000000 days|178000000 years"),
		"json":        split(`1e2|12345678901234567890.5|{"a": 3, "a": 2}|"\u00e9\ud83d\ude00"|{"": [], "a.b": 0}| [ 1.5 ] `),
	}

	// twins are equal to a sample, but are spelled otherwise. Which of two a DISTINCT or a max returns is open.
	twins = map[string][]string{
		"float8":   split("-0"),
		"numeric":  split("1.0|2.5|0.00"),
		"bpchar":   split("ab|a "),
		"interval": split("24 hours|30 days|-22 hours|29 days"),
		"json":     split(`1.0|{"a":1.00}|[1,2,3]`),
	}
)

// spellings are further inputs, some of them wrong, for the casts from text.
var spellings = map[string][]string{
	"bool":    split("t|no| ON |0|maybe"),
	"int4":    split(" 12 |+3|1.5|1e3|0x10|1_000||99999999999"),
	"float8":  split("1e3|.5|5.| 2 |inf|1e400|1e-400|abc|1,5"),
	"numeric": split("1e3|.5|5.|-0|+1.50|1E-3|abc||1_0"),
	"uuid":    split("A0EEBC999C0B4EF8BB6D6BB9BD380A11|a0ee-bc99-9c0b-4ef8-bb6d-6bb9-bd38-0a11|a-0eebc999c0b4ef8bb6d6bb9bd380a11|abc"),
	"bytea":   split(`\x0|\x 00 FF|\x0 0|\xzz|\400|\|ü`),
	"json":    split(`{a:1}|[1,]|01|NaN||'a'|"\u0000"`),
}

// source makes random choices from a seed.
type source struct{ *rand.Rand }

func pick[T any](s source, choices []T) T { return choices[s.IntN(len(choices))] }

func (s source) oneOf(list string) string { return pick(s, split(list)) }

func (s source) onceIn(n int) bool { return s.IntN(n) == 0 }

// some joins up to a count of choices.
func (s source) some(most int, list, separator string) string {
	parts := make([]string, 1+s.IntN(most))
	for i := range parts {
		parts[i] = s.oneOf(list)
	}
	return strings.Join(parts, separator)
}

// poolOf returns the type whose samples serve another.
func poolOf(typeName string) string {
	if pool, ok := map[string]string{"varchar": "text", "jsonb": "json"}[typeName]; ok {
		return pool
	}
	return typeName
}

// value returns the text of a value. It may be a twin only if hasTwins is set.
func (s source) value(typeName string, hasTwins bool) string {
	if element, isArray := strings.CutPrefix(typeName, "_"); isArray {
		return s.array(func() string { return s.value(element, hasTwins) })
	}

	pool := poolOf(typeName)
	switch {
	case s.onceIn(10) && extremes[pool] != nil:
		return pick(s, extremes[pool])
	case s.onceIn(8) && hasTwins && twins[pool] != nil:
		return pick(s, twins[pool])
	case s.onceIn(3):
		return s.randomValue(pool)
	}
	return pick(s, samples[pool])
}

func (s source) array(element func() string) string {
	elements := make([]string, s.IntN(5))
	for i := range elements {
		elements[i] = quoteElement(element())
		if s.onceIn(8) {
			elements[i] = "NULL"
		}
	}
	return "{" + strings.Join(elements, ",") + "}"
}

func quoteElement(text string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(text) + `"`
}

func (s source) moment() time.Time {
	return time.UnixMicro(s.Int64N(2e15) + 1e14).Truncate(pick(s, []time.Duration{time.Microsecond, time.Second, time.Hour})).UTC()
}

func (s source) randomValue(pool string) string {
	switch pool {
	case "int2", "int4", "int8":
		return fmt.Sprint(s.IntN(200) - 60)
	case "float4", "float8":
		return fmt.Sprint(s.NormFloat64() * pick(s, []float64{0.001, 1, 1000, 1e9}))
	case "numeric":
		return fmt.Sprintf("%.*f7", 1+s.IntN(5), s.NormFloat64()*pick(s, []float64{0.01, 1, 1000, 1e9}))
	case "text":
		return s.some(7, "a|a|b|b|c|A|1|2| |-|.|é", "")
	case "date":
		return s.moment().Format(time.DateOnly)
	case "time":
		return s.moment().Format("15:04:05.999999")
	case "timestamp", "timestamptz":
		return s.moment().Format(time.RFC3339Nano)
	case "interval":
		return fmt.Sprintf("%d months %d days %.3f seconds", s.IntN(40)-10, s.IntN(80)-20, s.NormFloat64()*50000)
	}
	return pick(s, samples[pool])
}

// input returns a text for a cast to a type, which may be in an unusual form or wrong.
func (s source) input(typeName string) string {
	if element, isArray := strings.CutPrefix(typeName, "_"); isArray && s.onceIn(2) {
		plain := s.value(element, true)
		return strings.ReplaceAll(s.oneOf(`{#}| { # , # } |{#,null}|{#,}|{"#"x}|#|{ }|{\#}`), "#", plain)
	}

	pool := strings.NewReplacer("int2", "int4", "int8", "int4", "oid", "int4", "float4", "float8").Replace(poolOf(typeName))
	switch {
	case s.onceIn(3):
	case pool == "date", pool == "timestamp", pool == "timestamptz":
		return s.dateInput() + s.oneOf("| |T| | ") + s.clockInput() + s.oneOf("|||||||| BC| AD")
	case pool == "time":
		return s.oneOf("|||2026-03-04 ") + s.clockInput()
	case pool == "interval":
		return s.intervalInput()
	case spellings[pool] != nil:
		return pick(s, spellings[pool])
	}
	return s.value(typeName, true)
}

func (s source) dateInput() string {
	if s.onceIn(10) {
		return s.oneOf("epoch|2026-02-30|2026-13-01|0000-01-01|13/4/2026|2026-03|26-03-04|2026-03-29|2026-10-25|March 2026|")
	}
	return s.moment().Format(s.oneOf("2006-01-02|2006-01-02|2006-01-02|2006-1-2|2006/01/02|2006.01.02|20060102|060102|1/2/2006|01/02/06|" +
		"01-02-2006|01.02.2006|January 2, 2006|Jan 2 2006|Jan 2, 06|2 Jan 2006|2 January 06|02-Jan-2006|02-Jan-06|2006-Jan-02|Jan-02-2006|" +
		"02/Jan/2006|2006 Jan 2|Mon, 02 Jan 2006|Monday, January 2, 2006"))
}

func (s source) clockInput() string {
	clock := s.moment().Format(s.oneOf("|15:04|15:04:05|15:04:05|15:04:05.999999|3:04 PM|03:04:05pm|150405|15:04:05.000000500"))
	if s.onceIn(8) {
		clock = s.oneOf("24:00|24:00:01|23:59:60|12:30:60.5|25:00|02:30|13:00 PM|0:30 AM|10:61|10|1:2.5|23:59:59.9999999")
	}
	return clock + s.oneOf("|||||Z|+01| +01|-05:00|+0530|-3|+530|+01:02:03|+16| UTC| CET| pst| Europe/Rome| america/new_york| GMT+2| Mars")
}

func (s source) intervalInput() string {
	if s.onceIn(4) {
		return "P" + s.oneOf("|1Y|1.5Y|2M|-3M|1Y2M") + s.oneOf("||2W|3D|1.5D") + s.oneOf("|T|T4H|T5M|T6.5S|T1H30M|T-1.25H")
	}

	fields := make([]string, 1+s.IntN(3))
	for i := range fields {
		fields[i] = s.oneOf("1|2|-3|+4|90|1.5|-0.25|.5|10.123456|0") + s.oneOf(" | | |") +
			s.oneOf("year|years|y|mon|months|week|w|day|days|d|hour|hours|h|hr|min|minutes|m|second|secs|s|ms|us|decade|century|quarter|")
		if s.onceIn(6) {
			fields[i] = s.oneOf("04:05|-04:05:06|+1:2:3.5|100:00|1:61|12:30.5|1-2|-1-11|1-12|3")
		}
	}
	return s.oneOf("||||@ ") + strings.Join(fields, s.oneOf(" | | | |, |")) + s.oneOf("||||| ago")
}
