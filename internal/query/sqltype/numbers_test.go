package sqltype

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestOnlyNumbersLoseTheirQuotes(t *testing.T) {
	for _, c := range []struct{ kind, value, want string }{
		{"STRUCT(n BIGINT, s VARCHAR)", `{"n":"9007199254740993","s":"0"}`, `{"n":9007199254740993,"s":"0"}`},
		{"DECIMAL(22,2)[][]", `[["12345678901234567890.10",null],null,[]]`, `[[12345678901234567890.10,null],null,[]]`},
		{"MAP(BIGINT, HUGEINT)", `{"10":"-1","2":"0"}`, `{"10":-1,"2":0}`},
		{"TUPLE(BLOB, DOUBLE, UBIGINT)", `[{"base64":"/w=="},1.0,"7"]`, `[{"base64":"/w=="},1.0,7]`},
		{"MAP(VARCHAR, BIGINT)", `{"<\u001F>":"1"}`, `{"<\u001F>":1}`},
		{"BIGINT[]", `["many"]`, `["many"]`},
	} {
		if got := Parse(c.kind).UnquoteNumbers([]byte(c.value)); string(got) != c.want {
			t.Errorf("%s: got %s, want %s", c.kind, got, c.want)
		}
	}
}

func FuzzUnquotingKeepsJSONValid(f *testing.F) {
	f.Add("STRUCT(a MAP(INTEGER, BIGINT[]), \"b';\n\" DECIMAL(2,1))", `{"a":{"1":["2"]},"b":"0.5","c":[]}`)
	f.Add("BIGINT[]", `["1",`)
	f.Fuzz(func(t *testing.T, kind, value string) {
		got := Parse(kind).UnquoteNumbers([]byte(value))
		if json.Valid([]byte(value)) && !json.Valid(got) {
			t.Errorf("got %s", got)
		}
		if expression := Parse(kind).ToText("#1"); strings.ContainsAny(expression, ";\r\n") {
			t.Errorf("the expression is %s", expression)
		}
	})
}
