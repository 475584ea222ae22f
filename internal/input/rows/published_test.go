package rows

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"strings"
	"testing"
)

func TestCSVAsItIsPublished(t *testing.T) {
	const table, row = "a,b,c\nx,y,1\n", `{"a":"x","b":"y","c":1}`
	for _, c := range [][3]string{
		{"Costs,,\nIn May,,\n,,\n" + table, "5" + row, "line 4 is taken for the header"},
		{",Costs,\n" + table, "3" + row, "line 2 is taken"},
		{"# by hand, in May\n" + table, "3" + row, "line 2 is taken"},
		{"Costs, in May\na;b;c\nx;y;1\n", "3" + row, "line 2 is taken"},
		{"Staff\n\na,b\nx,y\n", `4{"a":"x","b":"y"}`, "line 3 is taken"},
		{"Source,Bank\na,b,2020,2021\nx,y,1,2\n", `3{"a":"x","b":"y","2020":1,"2021":2}`, "line 2 is taken"},
		{"name\nBerg, A\nLi, B\n", "", "error: line 1: the header has one column"},
		{",v\nx,y\nz,w\n", `2{"column_1":"x","v":"y"} 3{"column_1":"z","v":"w"}`},

		{table + "z,w\n", "2" + row + ` 3{"a":"z","b":"w","c":null}`, "line 3 has 2 of"},
		{table + "z,w", "2" + row, "error: line 3: the last row lacks cells"},
		{table + "Source: a bank\n", "2" + row, "--skip-notes"},

		{"2024-01-05,x\n2024-01-06,y\n", "", "error: line 1: the first row looks like data"},
		{"5.1,3.5,4\n4.9,3.1,2\n", "", "--no-header"},
		{"x,7\nx,8\n", "", "--no-header"},
		{"a,0.5,0.9\nx,1,2\n", `2{"a":"x","0.5":1,"0.9":2}`, "warning"},
		{"a,1/22/20\nx,1\n", `2{"a":"x","1/22/20":1}`},
	} {
		expect(t, CSV{}.Read, c[0], c[1], c[2])
	}

	expect(t, CSV{NoHeader: true}.Read, "x,1\ny,2", `1{"column_1":"x","column_2":1} 2{"column_1":"y","column_2":2}`, "")
	expect(t, CSV{NoHeader: true, Columns: []string{"a", "b", "c"}}.Read, "x,y,1", "1"+row, "")
	expect(t, CSV{ExactStart: true}.Read, "x,7\nx,8\n", `2{"x":"x","7":8}`, "")
	expect(t, CSV{SkipNotes: true}.Read, "a,b\nNorth,\n1,2\nSource: a bank", `3{"a":1,"b":2}`, "")
	expect(t, CSV{MissingValues: []string{".."}}.Read, "a,b\nx, ..\ny,2", `2{"a":"x","b":null} 3{"a":"y","b":2}`, "")
}

func TestGzipIsUnpacked(t *testing.T) {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	fmt.Fprint(w, "a,b\n1,2\n")
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}

	expect(t, CSV{}.Read, packed.String(), `2{"a":1,"b":2}`, "")
	expect(t, CSV{}.Read, packed.String()[:packed.Len()-3], `2{"a":1,"b":2}`, "error: line 3: the compressed input is damaged")
}

// expectColumn reads a column v. Its cells and their JSON are separated by |.
func expectColumn(t *testing.T, options CSV, cells, values, message string) {
	t.Helper()
	var want []string
	for i, value := range strings.FieldsFunc(values, func(c rune) bool { return c == '|' }) {
		want = append(want, fmt.Sprintf(`%d{"n":1,"v":%s}`, i+2, value))
	}
	input := "n,v\n1,\"" + strings.ReplaceAll(cells, "|", "\"\n1,\"") + `"`
	expect(t, options.Read, input, strings.Join(want, " "), message)
}

func TestAmountsBecomeNumbers(t *testing.T) {
	for _, c := range [][3]string{
		{"$9,375.00|-$5|$-5|($1.50)|$ (2)|3-|7", "9375.00|-5|-5|-1.50|-2|-3|7"},
		{"£1,200|", "1200|null"},
		{"1.200 €|3,50\u00a0€", "1200|3.50"},
		{"CHF 1'200.50|3 CHF", "1200.50|3"},
		{"12.5%", "12.5", "not divided by 100"},
		{"$1|€2", "1", "error: line 3: column \"v\": \"€2\" has another unit"},
		{"$5M", "", "is not a number"},
		{"5 k€", "", "is not a number"},
		{"(-5)", "", "is not a number"},
		{"?", "", "--missing-value"},
	} {
		expectColumn(t, CSV{NumberColumns: []string{"v"}}, c[0], c[1], c[2])
	}
}

func TestDatesBecomeISO8601(t *testing.T) {
	dates := CSV{DateColumns: []string{"v"}}
	for _, c := range [][3]string{
		{"1/2/2024|1/13/2024|", `"2024-01-02"|"2024-01-13"|null`},
		{"1/2/2024|13/1/2024|2024/3/4", `"2024-02-01"|"2024-01-13"|"2024-03-04"`},
		{"01.02.2024 8:05", `"2024-02-01 08:05:00"`},
		{"Sept 3rd, 2024|3 OCT 2024|May 2024|20240229", `"2024-09-03"|"2024-10-03"|"2024-05-01"|"2024-02-29"`},
		{"05-Jan-68|05-Jan-69", `"2068-01-05"|"1969-01-05"`, "two digits"},
		{"12:05 AM|12:05 p.m.|1:02:03.50 PM", `"00:05:00"|"12:05:00"|"13:02:03.5"`},
		{"2024-01-01T00:30+01:00|Mon, 01 Jan 2024 08:00:00 GMT", `"2023-12-31 23:30:00+00:00"|"2024-01-01 08:00:00+00:00"`},
		{"1/2/2024", "", "--date-order"},
		{"24-01-05", "", "--date-order"},
		{"13/1/2024|1/13/2024", `"2024-01-13"`, "error: line 3"},
		{"2023-02-29", "", "not a date"},
		{"2024-01-01 08:00 CST", "", "not a date"},
		{"45293", "", "not a date"},
	} {
		expectColumn(t, dates, c[0], c[1], c[2])
	}

	dates.DateOrder = MonthFirst
	expectColumn(t, dates, "1.2.2024", `"2024-01-02"`, "")
}

func TestUnconvertedDatesAndAmountsGetAdvice(t *testing.T) {
	for cells, message := range map[string]string{
		"9/30/2023": "--date-column v", "1/2/2023": "--date-order", "9:30": "--date-column v", "$5": "--number-column v",
		"2024-01-01T08:00+01:00|2024-01-01T08:30+02:00": "--date-column v",
		"2024-01-01|2024-01-01T08:00:00Z":               "", "1.2.10": "", "A4": "",
	} {
		expectColumn(t, CSV{}, cells, `"`+strings.ReplaceAll(cells, "|", `"|"`)+`"`, message)
	}

	if got := Option("--date-column", "paid, $(day)"); got != `--date-column '"paid, $(day)"'` {
		t.Error(got)
	}
}

// Converting a converted date or amount changes nothing.
func FuzzConvertedCells(f *testing.F) {
	f.Add("Tue, 3rd Sep 24 1:02:03.50 PM -0330", true)
	f.Add("(US$ 1,200.50)", false)
	f.Fuzz(func(t *testing.T, cell string, isDate bool) {
		options := CSV{NumberColumns: []string{"v"}, DecimalMark: '.'}
		if isDate {
			options = CSV{DateColumns: []string{"v"}}
		}
		c := options.newColumn("v", Sink{Warn: func(_, _ string) {}})
		once, err := c.appendCell(nil, 1, cell)
		if err != nil {
			return
		}
		twice, err := c.appendCell(nil, 1, strings.Trim(string(once), `"`))
		if !bytes.Equal(once, twice) && !strings.Contains(cell, "Infinity") {
			t.Errorf("%s became %s, %v", once, twice, err)
		}
	})
}
