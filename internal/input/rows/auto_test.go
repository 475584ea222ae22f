package rows

import (
	"fmt"
	"strings"
	"testing"
)

func TestAnAutoTableGetsDatesWithOneReadingAsISO8601(t *testing.T) {
	for _, c := range [][3]string{
		{"2026-01-31|2026-02-01T08:00+01:00|", `"2026-01-31"|"2026-02-01T08:00+01:00"|null`},
		{"1/2/2026|1/13/2026", `"2026-01-02"|"2026-01-13"`},
		{"1/2/2026|13/1/2026", `"2026-02-01"|"2026-01-13"`},
		{"1/1/2025|1/1/2026", `"2025-01-01"|"2026-01-01"`},
		{"01.02.2026|2026/3/4|5 May 2026", `"2026-02-01"|"2026-03-04"|"2026-05-05"`},
		{"9/30/2023 4:05 PM", `"2023-09-30 16:05:00"`},
		{"2026-01-31 08:00:00 UTC", `"2026-01-31 08:00:00+00:00"`},
		{"4:05 PM|9:30", `"16:05:00"|"09:30:00"`},
		{"12/31/99", `"1999-12-31"`, "two digits"},
		{"N/A|1/13/2026", `null|"2026-01-13"`, "missing value"},
		{strings.Repeat("1/13/2026|", 9) + "soon", strings.Repeat(`"2026-01-13"|`, 9) + `"soon"`},

		{"1/2/2026", `"1/2/2026"`, `stays text, because "1/2/2026" can be read as several dates: choose with --date-order`},
		{"13/1/2026|1/13/2026", `"13/1/2026"|"1/13/2026"`, "--date-column v"},
		{"3:45", `"3:45"`, "--date-column v"},
		{"Jan 2026", `"Jan 2026"`, "--date-column v"},
		{"10.11.12", `"10.11.12"`, "--date-column v"},
		{"1/13/2026|soon", `"1/13/2026"|"soon"`},
		{"20260131", "20260131"},
	} {
		expectColumn(t, CSV{Auto: true}, c[0], c[1], c[2])
	}

	expectColumn(t, CSV{Auto: true, DateOrder: DayFirst}, "1/2/2026", `"2026-02-01"`, "")
	expectColumn(t, CSV{Auto: true, DateOrder: DayFirst}, "1/2/2026|1/13/2026", `"1/2/2026"|"1/13/2026"`, "--date-column v")
	expectColumn(t, CSV{Auto: true, TextColumns: []string{"v"}}, "1/13/2026", `"1/13/2026"`, "")
}

func TestAnAutoTableGetsNullForADatabasesNull(t *testing.T) {
	for _, c := range [][2]string{
		{"NULL,b\nNULL,\"NULL\"\n\\N,\"\"", `2{"NULL":null,"b":"NULL"} 3{"NULL":null,"b":null}`},
		{"a,b,c\r\n\r\n\"x\r\né\",\"NULL\",NULL\r\n", `3{"a":"x\né","b":"NULL","c":null}`},
		{"a, b, c\n5\" disk, \"NULL\", NULL", `2{"a":"5\" disk","b":"NULL","c":null}`},
		{"a,b,c\nx,NULL,NULL\nNULL,NULL,NULL", `2{"a":"x","b":null,"c":null} 3{"a":null,"b":null,"c":null}`},
	} {
		expect(t, CSV{Auto: true}.Read, c[0], c[1], "")
	}
}

func TestAnAutoTableGetsTheNumbersAndBooleansOfDuckDB(t *testing.T) {
	for _, c := range [][3]string{
		{"1|9007199254740993|-9223372036854775808", "1|9007199254740993|-9223372036854775808"},
		{"9223372036854775808", `"9223372036854775808"`},
		{"007", `"007"`},
		{"t|f|", "true|false|null"},
		{"Yes|no", "true|false"},
		{"yes|no|maybe", `"yes"|"no"|"maybe"`},
		{"F|NO", `"F"|"NO"`},
		{"9007199254740993|0.5", `"9007199254740993"|"0.5"`, "would not stay exact"},
		{"0.5|9007199254740993", `"0.5"|"9007199254740993"`, "would not stay exact"},
	} {
		expectColumn(t, CSV{Auto: true}, c[0], c[1], c[2])
	}
}

func TestAllRowsOfAFileDecideTheTypesOfAnAutoTable(t *testing.T) {
	for _, c := range []struct {
		early, late string
		isFile      bool
		want        string // the first and the last two values
		message     string
	}{
		{"7", "007", true, `"7" "007" "7"`, `line 10002: column "v" is text, because "007"`},
		{"7", "007", false, `7 "007" 7`, "--text-column v keeps the whole column as text"},
		{"1.10", "1.1", false, "1.10 1.1 1.10", "may be codes, but the table has them as numbers"},
		{"1/2/2026", "1/13/2026", true, `"2026-01-02" "2026-01-13" "2026-01-02"`, ""},
		{"1/2/2026", "1/13/2026", false, `"1/2/2026" "1/13/2026" "1/2/2026"`, "--date-order"},
		{"1/13/2026", "13/1/2026", true, `"1/13/2026" "13/1/2026" "1/13/2026"`, "--date-column v"},
		{"", "1/13/2026", true, `null "2026-01-13" null`, ""},
	} {
		file := "n,v\n" + strings.Repeat("1,"+c.early+"\n", sampleRows) + "1," + c.late + "\n1," + c.early
		options := CSV{Auto: true}
		if c.isFile {
			options.Survey = options.TakeSurvey(strings.NewReader(file), func(int) error { return nil })
		}

		got := readAll(t, options.Read, strings.NewReader(file))
		rows := strings.Fields(got.rows)
		value := func(i int) string {
			return strings.TrimSuffix(strings.TrimPrefix(rows[i], fmt.Sprintf(`%d{"n":1,"v":`, i+2)), "}")
		}
		values := value(0) + " " + value(sampleRows) + " " + value(sampleRows+1)
		if values != c.want || !strings.Contains(got.messages, c.message) || (c.message == "") != (got.messages == "") {
			t.Errorf("%+v: got %s and %q", c, values, got.messages)
		}
	}
}
