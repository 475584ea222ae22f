package duckdb

import (
	"encoding/json"
	"io"
	"regexp"
	"strings"
	"testing"
	"testing/iotest"
)

// renamed has DuckDB's output, with « and » around what a namesWriter adds.
var renamed = []string{
	`[{"a":1,"a«_1»":2,"A":3},` + "\n" + `{"a":NaN,"a«_1»":"}\",\"a\":","A":{"a":1,` + "\n" + `"a":[2]}}]` + "\n",
	`[{"a":1,"a«_2»":2,"a_1":3,"a«_3»":4}]` + "\n[]\n" + `[{"\"":1,"\"«_1»":2}]`,
	"[{]\n" + `[{"":1,"«_1»":2}]`,
	`printed [{"a":1,"a":2}]` + "\n" + `{"a":1,"a":2}` + "\n",
	`[{"a":1,"a":"cut off`,
}

var additions = regexp.MustCompile(`«.*?»`)

func withDistinctNames(t *testing.T, printed io.Reader) string {
	var out strings.Builder
	w := &namesWriter{out: &out}
	if _, err := io.Copy(w, printed); err != nil {
		t.Fatal(err)
	}
	if err := w.finish(); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func TestOnlyRepeatedNamesOfColumnsChange(t *testing.T) {
	for _, marked := range renamed {
		printed := strings.NewReader(additions.ReplaceAllString(marked, ""))
		want := strings.NewReplacer("«", "", "»", "").Replace(marked)
		if got := withDistinctNames(t, iotest.OneByteReader(printed)); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func FuzzNamesWriter(f *testing.F) {
	for _, marked := range renamed {
		f.Add(additions.ReplaceAllString(marked, ""), "a_1")
	}
	suffixes := regexp.MustCompile(`[_\d]`)

	f.Fuzz(func(t *testing.T, text, name string) {
		got := withDistinctNames(t, strings.NewReader(text))
		if suffixes.ReplaceAllString(got, "") != suffixes.ReplaceAllString(text, "") {
			t.Errorf("the output became %q", got)
		}

		quote := func(s string) string {
			quoted, _ := json.Marshal(strings.ToValidUTF8(s, ""))
			return string(quoted)
		}
		result := "[{" + quote(text) + ":1," + quote(text) + ":" + quote(name) + "," + quote(name) + ":3}]"
		var rows []map[string]any
		err := json.Unmarshal([]byte(withDistinctNames(t, strings.NewReader(result))), &rows)
		if err != nil || len(rows[0]) != 3 {
			t.Errorf("%s gave %v, %v", result, rows, err)
		}
	})
}
