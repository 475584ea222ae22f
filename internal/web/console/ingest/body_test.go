package ingest

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/korvet-io/korvet/internal/util/jsonscan"
)

const plenty = 1 << 30

func gzipped(text string) string {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, _ = io.WriteString(w, text) // A buffer does not fail.
	_ = w.Close()
	return packed.String()
}

func TestEveryFormOfABodyGivesTheSameRecords(t *testing.T) {
	const first, second = `{"n":12345678901234567890123,"x":1.10e+2}`, `{"s":"a  b \u00e9 é","o":{"l":[1,2]}}`
	pretty := "[\n  {\n    \"n\": 12345678901234567890123,\n\t\"x\": 1.10e+2\n  },\n  " + second + "\n]\n"
	for name, body := range map[string]string{
		"lines":          first + "\n" + second + "\n",
		"no line feeds":  first + second,
		"array":          "[" + first + "," + second + "]",
		"pretty":         pretty,
		"Windows":        "\ufeff" + strings.ReplaceAll(pretty, "\n", "\r\n"),
		"gzip":           gzipped(pretty),
		"joined gzip":    gzipped(first) + gzipped(second),
		"across buffers": strings.Repeat(" ", 32<<10-20) + pretty,
	} {
		c := newFakeCluster(1, 1<<20)
		result := mustWrite(t, NewWriter(plenty), c.request(body))
		if got := c.at(result.Offsets); !slices.Equal(got, []string{"=" + first, "=" + second}) || result.Records != 2 {
			t.Errorf("%s: %d records: %q", name, result.Records, got)
		}
	}
}

func TestKeysAreTheTextOfTheirFields(t *testing.T) {
	for _, c := range []struct{ fields, event, want string }{
		{"id", `{"id":"a\u00e9"}`, "aé"},
		{"id", `{"id":9007199254740993}`, "9007199254740993"},
		{"id", `{"id":"7"}`, "7"},
		{"user.id", `{"user":{"id":7}}`, "7"},
		{"shop,id", `{"id":7,"shop":"a"}`, `{"shop":"a","id":"7"}`},
	} {
		cluster := newFakeCluster(3, 1<<20)
		result := mustWrite(t, NewWriter(plenty), cluster.request(c.event, strings.Split(c.fields, ",")...))
		if got := cluster.at(result.Offsets); !slices.Equal(got, []string{c.want + "=" + c.event}) {
			t.Errorf("%s of %s: %q, want the key %s", c.fields, c.event, got, c.want)
		}
	}
}

func TestABadBodyWritesNothing(t *testing.T) {
	const good = "{\"id\":1}\n"
	cut := gzipped(strings.Repeat(good, 100))
	for _, c := range []struct {
		body   string
		reason Reason
		want   string
	}{
		{"", Invalid, "the body is empty"},
		{" \r\n", Invalid, "the body is empty"},
		{good + "\r\n{\"id\":\r\n2,}", Invalid, "record 2, line 3: the object is not valid JSON"},
		{good + `{"id":2`, Invalid, "record 2, line 2: the input ends"},
		{"[" + good + ",7]", Invalid, "record 2, line 2: expected a JSON object"},
		{"[" + good, Invalid, "may be cut off"},
		{good + "{\"id\":\"\xff\"}", Invalid, "record 2, line 2: the object is not UTF-8"},
		{good + `{"other":2}`, Invalid, `record 2, line 2: the key's field "id" is missing`},
		{good + `{"id":null}`, Invalid, `record 2, line 2: the key's field "id" is missing`},
		{cut[:len(cut)-4], Invalid, "damaged or cut off"},
		{"PK\x03\x04", Invalid, "compressed or binary"},
		{good + `{"id":2,"s":"` + strings.Repeat("x", 1000) + `"}`, TooLarge, "record 2, line 2: it takes 1086 bytes"},
		{good + `{"id":2,"s":"` + strings.Repeat("x", 1<<20), TooLarge, "record 2 is longer than the topic's max.message.bytes"},
		{strings.Repeat(good, MaxRecords+1), TooLarge, "more than 100000 records"},
		{good + strings.Repeat(" ", MaxBodyBytes), TooLarge, "exceeds 16 MiB"},
		{gzipped(good) + strings.Repeat(gzipped(strings.Repeat(" ", 1<<20)), 1000), TooLarge, "exceeds 16 MiB"},
	} {
		cluster := newFakeCluster(2, 1000)
		_, err := NewWriter(plenty).Write(t.Context(), cluster.request(c.body, "id"))
		refusal, ok := errors.AsType[*Refusal](err)
		if !ok || refusal.Reason != c.reason || !strings.Contains(err.Error(), c.want) || cluster.stored() > 0 {
			t.Errorf("%.60q: %v and %d records, want %q", c.body, err, cluster.stored(), c.want)
		}
	}
}

func TestABodyThatBreaksOffBetweenRecordsWritesNothing(t *testing.T) {
	for cause, want := range map[error]Reason{io.ErrUnexpectedEOF: Invalid, os.ErrDeadlineExceeded: TimedOut} {
		c := newFakeCluster(1, 1000)
		r := c.request("{\"id\":1}\n")
		r.Body = io.MultiReader(r.Body, iotest.ErrReader(cause))

		_, err := NewWriter(plenty).Write(t.Context(), r)
		if refusal, ok := errors.AsType[*Refusal](err); !ok || refusal.Reason != want || c.stored() > 0 {
			t.Errorf("%v: %v and %d records", cause, err, c.stored())
		}
	}
}

func TestAnEmptyArrayIsNoMistake(t *testing.T) {
	c := newFakeCluster(1, 1000)
	w := NewWriter(plenty)
	if result := mustWrite(t, w, c.request("[]")); result.Records != 0 || result.Offsets == nil {
		t.Errorf("got %+v", result)
	}

	const wrapped = `{"data":[{"id":1}]}`
	if result := mustWrite(t, w, c.request(wrapped)); result.Records != 1 || !strings.Contains(result.Warning, `"data"`) {
		t.Errorf("%s: got %+v", wrapped, result)
	}
}

// FuzzWrite checks that a body is either stored whole, as valid objects, or not at all.
func FuzzWrite(f *testing.F) {
	for _, seed := range []string{`{"a": 1}`, "[{\"a\":\"x y\"},\r\n{\"a\":[2]}]", gzipped(`{"a":1}{"a":2}`), `{"a":`, "\xff\xfe{\x00}\x00"} {
		f.Add(seed, false)
		f.Add(seed, true)
	}
	f.Fuzz(func(t *testing.T, body string, hasKey bool) {
		c := newFakeCluster(3, 200)
		r := c.request(body)
		if hasKey {
			r.KeyFields = []string{"a"}
		}

		result, err := NewWriter(plenty).Write(t.Context(), r)
		if err != nil {
			if !errors.As(err, new(*Refusal)) || c.stored() > 0 {
				t.Fatalf("%v, with %d records stored", err, c.stored())
			}
			return
		}
		records := c.at(result.Offsets)
		if len(records) != result.Records || c.stored() != result.Records {
			t.Fatalf("%+v, with %d records stored", result, c.stored())
		}
		if hasKey {
			return
		}

		for _, r := range records {
			if jsonscan.Value([]byte(r[1:])) == nil {
				t.Fatalf("stored %q", r)
			}
		}
		var want bytes.Buffer
		if json.Compact(&want, []byte(body)) == nil && want.Bytes()[0] == '{' && records[0] != "="+want.String() {
			t.Fatalf("stored %q, want %q", records[0], want.String())
		}
	})
}
