package jsonscan

import (
	"bytes"
	"encoding/json"
	"testing"
)

func TestFindFollowsNamesThatContainDots(t *testing.T) {
	const text = `{"a":{"b":{"c":1},"d.e":[2]},"a.f":{"g":null},"ab":3,"h":4,"h":5}`
	for path, want := range map[string]string{
		"a.b.c": "1", "a.d.e": "[2]", "a.f.g": "null", "a.b": `{"c":1}`, "h": "5", "a.b.c.d": "", "a.": "", "abc": "",
	} {
		if got := Find([]byte(text), path); string(got) != want {
			t.Errorf("%s is %q, want %q", path, got, want)
		}
	}
}

// FuzzValue compares Value's verdict with encoding/json's.
func FuzzValue(f *testing.F) {
	for _, seed := range []string{
		`{"a":[1,-0.5e+7,{"c":"}\u00e9\n"}],"b":null}`, `01`, `-`, `1.`, `"\x"`, `[1,]`, `{"a" 1}`, "tru", `{"a":1,}`,
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, value []byte) {
		if bytes.Contains(value, []byte("NaN")) || bytes.Contains(value, []byte("Infinity")) {
			return
		}
		if got := Value(value) != nil; got != json.Valid(value) &&
			bytes.Count(value, []byte("["))+bytes.Count(value, []byte("{")) < maxDepth {
			t.Fatalf("%q is valid JSON: %v", value, !got)
		}
	})
}
