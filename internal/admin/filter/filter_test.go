package filter

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/schema"
)

var now = time.Date(2026, 1, 31, 8, 0, 0, 0, time.UTC)

const order = `{"id":9007199254740993, "name":"M\u00fcller", "total":12.5, "paid":false, "note":null, "a-b":{"c":1},
	"big":18446744073709551615, "quoted":"42", "at":"2026-01-30T10:00:00+01:00", "tags":["new","eu"],
	"items":[{"sku":"a","n":2,"sizes":[1,2]},{"sku":"b","n":5,"sizes":[]}]}`

func noSchema(schema.Part) ([]byte, error) { return nil, nil }

func evaluate(t *testing.T, ctx context.Context, text string, r *kgo.Record) (bool, error) {
	t.Helper()
	x, err := Compile(text, now)
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return x.Matches(ctx, r, noSchema)
}

func TestConditions(t *testing.T) {
	r := &kgo.Record{Topic: "orders", Partition: 2, Offset: 7, Timestamp: now.Add(-time.Hour), Key: []byte("1234"),
		Value: []byte(order), Headers: []kgo.RecordHeader{
			{Key: "retries", Value: []byte("1")}, {Key: "retries", Value: []byte("10")}, {Key: "trace-id"}}}
	for want, lines := range map[bool]string{true: `value.name == "Müller" && lower(value.name) startsWith 'mü'
		value.id == 9007199254740993 && value.id != 9007199254740992 && value.id - 1 == 9007199254740992
		value.big == "18446744073709551615" && value.big > "18446744073709551614" && value.big > value.id
		value.total > 12 and value.total * 2 == 25 and 12 < value.total <= 12.5 and -value.total < 0
		value.id * value.id > value.id && 7 / 2 == 3.5 && offset % 2 == 1 && 1 % 0 == null
		value.missing.deeper > 1 || value["a-b"]?.c == 1
		value.missing == null && value.note == nil && value.missing != 1 && (value.missing ?? 3) == 3
		"note" in value && "missing" not in value && "eu" in value.tags && value.quoted in [41, 42]
		value.name && !value.paid && value.paid == false && !value.missing
		key == 1234 && key == "1234" && key endsWith "34" && key_number == 0x31323334
		headers.retries > 9 && "trace-id" in headers && headers["trace-id"] == null && len(headers) == 3
		topic == "orders" && partition == 2 && value contains "sku"
		timestamp > "2h" && "30m" > timestamp && date(value.at) == date("2026-01-30T09:00Z")
		value.items[1].sku == "b" && value.tags[-1] == "eu" && value.tags[2] == null && value.tags[-3] == null
		any(value.items, any(.sizes, # == 2) && .sku == "a") && all(value.items, .n > 1) && none(value.tags, # == "")
		count(value.items, .n > 2) == 1 && len(value.name) == 6 && len(value.items) == 2 && len(value.missing) == 0
		value.name matches "(?i)^m.LLER$" && value.name not matches "x" && upper(value.name) == "MÜLLER"`,
		false: `value.missing
		value.missing < 1 || value.missing >= 1 || value.missing contains "" || value.missing == ""
		value.name > 1 || value.name < 1 || value.name == 0 || value.name + 1
		value.name == "müller" || key == "1234.0" || value.tags.first || value.name[0]
		any(value.name, true) || date(value.name) || date(value.missing)`,
	} {
		for text := range strings.Lines(lines) {
			if got, err := evaluate(t, t.Context(), text, r); got != want || err != nil {
				t.Errorf("%s: got %v, %v", strings.TrimSpace(text), got, err)
			}
		}
	}
}

func TestValuesThatAreNotObjects(t *testing.T) {
	for text, data := range map[string][]byte{
		`value == null`: nil, `value == ""`: {}, `value == "a b" && !value.a`: []byte("a b"),
		`value == "é"`: []byte(`"\u00e9"`), `value.a == 1`: []byte("\ufeff {\"a\":1}\r\n"),
		`!value.a && value startsWith "{"`: []byte(`{"a":1`), `value == "null"`: []byte("null"),
		`value.a == 1 && !(value.b > 0)`: []byte(`{"a":1,"b":NaN}`),
	} {
		if got, err := evaluate(t, t.Context(), text, &kgo.Record{Value: data}); !got || err != nil {
			t.Errorf("%s for %q: got %v, %v", text, data, got, err)
		}
	}
}

func TestMistakesAreExplained(t *testing.T) {
	for text, want := range map[string]string{
		`total > 5`: "value.total", `value.a = 1`: "compare with ==", `value.a == “x”`: "straight quotes",
		`value.a == 1 AND true`: "&&", `not value.a == 1`: "!(a == b)", `value.a.contains("x")`: "no methods",
		`repeat("x", 9)`: "unknown function", `1 in 1..9`: "operator ..", `let a = 1; a`: "only conditions",
		`key matches key`: "in quotes", `key matches "("`: "missing closing", `timestamp > "noon"`: "must be a time",
		`key matches "a{600}" || key matches "b{600}"`: "instructions", `count(value)`: "takes a list",
		`.total > 5`: "value.name",
		strings.Repeat("1<(", 99) + "1" + strings.Repeat(")<1", 99): "parts", strings.Repeat(" ", 5000): "longer",
	} {
		if _, err := Compile(text, now); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%.50s: got %v, want %q", text, err, want)
		}
	}
}

func TestWorkIsBounded(t *testing.T) {
	list := &kgo.Record{Value: []byte("[" + strings.Repeat("1,", 999) + "1]")}
	large := &kgo.Record{Value: []byte(strings.Repeat("x", 4<<20))}
	const nested = "any(value, any(value, any(value, any(value, false))))"
	for text, r := range map[string]*kgo.Record{
		nested: list, `value matches "x{900}y"`: large, strings.Repeat("lower(", 9) + "value)))))))))": large,
	} {
		if got, err := evaluate(t, t.Context(), "!("+text+")", r); got || !errors.Is(err, ErrTooCostly) {
			t.Errorf("%s: got %v, %v", text, got, err)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := evaluate(t, ctx, nested, list); !errors.Is(err, context.Canceled) {
		t.Errorf("after the context ended: %v", err)
	}
}

// An expression and its negation never agree.
func FuzzExpression(f *testing.F) {
	f.Add(`any(value.items, .n * 2 > key) || value.tags[-1] matches "e+"`, order)
	f.Add(`lower(value) in ["a", 1.5] && date(value) < timestamp`, `"\ud800"`)
	f.Fuzz(func(t *testing.T, text, data string) {
		x, err := Compile(text, now)
		negated, negatedErr := Compile("!("+text+"\n)", now)
		if err != nil || negatedErr != nil {
			return
		}
		r := &kgo.Record{Key: []byte("4"), Value: []byte(data)}
		a, err := x.Matches(t.Context(), r, noSchema)
		if b, negatedErr := negated.Matches(t.Context(), r, noSchema); a == b && err == nil && negatedErr == nil {
			t.Errorf("both are %v", a)
		}
	})
}

func BenchmarkMatches(b *testing.B) {
	x, err := Compile(`value.total > 10 && value.name == "Meier"`, now)
	if err != nil {
		b.Fatal(err)
	}
	r := &kgo.Record{Value: []byte(order)}
	b.SetBytes(int64(len(order)))
	for b.Loop() {
		_, _ = x.Matches(b.Context(), r, noSchema)
	}
}
