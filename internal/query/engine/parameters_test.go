package engine

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/query/result"
)

func TestParametersAreValuesOfTheirConstantsTypes(t *testing.T) {
	e := newEngine(t)
	for _, c := range []struct{ query, parameters, want string }{
		{"SELECT ?, ?, ?, ?", `["'; DROP é\n.quit\u0000", true, null, {"base64": "/wA="}]`,
			`["'; DROP é\n.quit\u0000",true,null,{"base64":"/wA="}]`},
		{"SELECT ?, ?, ?, ?, ?", `[-2147483648, 9007199254740993, 99999999999999999999, -0.10, 1e2]`,
			`[-2147483648,"9007199254740993","99999999999999999999","-0.10",100.0]`},
		{"SELECT ?, ?, ?, ?, ?", `[[1, 2.50], ["a\"", null, "NULL"], [], [null], [{"base64": "/w=="}]]`,
			`[["1.00","2.50"],["a\"",null,"NULL"],[],[null],[{"base64":"/w=="}]]`},
		{"SELECT DATE '2027-01-02' > ?, 5 IN ?, 5 IN ?, round(1.55, ?)", `["2027-01-01", [4, 5], [], 1]`, `[true,true,false,"1.6"]`},
		{"SELECT $2, $1, ?, $2 LIMIT?4", `[1, 2, 3, 1]`, `[2,1,3,2]`},
		{"SELECT $City || $city", `{"CITY": "a"}`, `["aa"]`},
		{`SELECT '?', $$?$1$$ AS "?", ? -- ?`, `[1]`, `["?","?$1",1]`},
		{"SELECT getvariable('1')", ``, `[null]`},
	} {
		table, failed := runWith(t.Context(), e, c.query, c.parameters)
		if len(table.Rows) != 1 || string(table.Rows[0]) != c.want {
			t.Errorf("%s with %s: got %s %s, want %s", c.query, c.parameters, table.Rows, failed.Message, c.want)
		}
	}

	many := "[[" + strings.Repeat("1,", 100_000) + "2]]"
	if table, failed := runWith(t.Context(), e, "SELECT list_sum(?)", many); fmt.Sprintf("%s", table.Rows) != `[["100002"]]` {
		t.Errorf("a long array: %s %+v", table.Rows, failed)
	}
}

func TestWrongParametersAreRefused(t *testing.T) {
	e := newEngine(t)
	for _, c := range []struct {
		query, parameters, message string
		column                     int
	}{
		{"SELECT ?, ?", `[1]`, "no value for $2", 11},
		{"SELECT $a", `[1]`, "no value for $a", 8},
		{"SELECT '?'", `[1]`, "does not use", 0},
		{"SELECT $a", `{"a": 1, "A": 2}`, "only in case", 0},
		{"SELECT ?", `"a"`, "must be an array", 0},
		{"SELECT ?", `[[1, "a"]]`, "different types", 0},
		{"SELECT ?", `[[[1]]]`, "within an array", 0},
		{"SELECT ?", `[{"a": 1}]`, "pass JSON as a string", 0},
		{"SELECT ?", `[1e999]`, "too large", 0},
		{"SELECT 1", "[" + strings.Repeat("1,", maxParameters) + "1]", "one array", 0},
		{"FROM ?", `["secret"]`, "not allowed", 0},
		{"SELECT ?, 'é', nothing, ?", `[1, 2]`, "Binder Error", 16},
		{"SELECT $first, 'é' FROM FROM", `{"first": 1}`, "Parser Error", 25},
	} {
		_, failed := runWith(t.Context(), e, c.query, c.parameters)
		var place result.Position
		if failed.Position != nil {
			place = *failed.Position
		}
		if failed.Kind != Invalid || !strings.Contains(failed.Message, c.message) || place.Column != c.column {
			t.Errorf("%s: %+v in column %d, want %q in column %d", c.query, failed, place.Column, c.message, c.column)
		}
	}
}

// FuzzStatement checks that a parameter's text reaches the shell only as hex digits, and that errors have a place.
func FuzzStatement(f *testing.F) {
	f.Add("EXPLAIN ANALYZE SELECT ?, $2, 'é'", `["a'\n", [1.5, null, -2]]`)
	f.Add("SELECT $a /* ? */, $b", `{"a": {"base64": "/w=="}, "B": [null]}`)
	const data, casts = `system\.decode\(system\.unhex\('[0-9a-f]*'\)\)`, `(::[A-Z0-9(),]+(\[\])?)+`
	const list = `\(SELECT text` + casts + ` FROM \(VALUES \(` + data + `\)\) AS list\(text\)\)`
	harmless := regexp.MustCompile(`^(NULL|\[(NULL,?)*\]|` + data + casts + `|` + list + `)$`)

	f.Fuzz(func(t *testing.T, query, parameters string) {
		s, err := newStatement(Query{Text: query, Parameters: []byte(parameters)}, &Settings{})
		if err != nil {
			return
		}
		for _, expression := range s.variables {
			if !harmless.MatchString(expression) {
				t.Errorf("a variable is %s", expression)
			}
		}
		for offset := range min(len(s.sql)+1, 500) {
			if s.positionOf(&exception{Position: fmt.Sprint(offset)}) == nil {
				t.Errorf("offset %d has no position", offset)
			}
		}
	})
}
