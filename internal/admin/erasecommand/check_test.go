package erasecommand

import (
	"context"
	"encoding/base64"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/messages"
	"github.com/korvet-io/korvet/internal/schema"
)

type noSchemas struct{ schema.Source }

func (noSchemas) Schema(context.Context, schema.ID) (*schema.Schema, error) {
	return nil, schema.ErrNotFound
}

func checkOf(t testing.TB, expression, text string) *check {
	compiled, err := messages.CompileExpression(expression)
	if err != nil {
		t.Fatal(err)
	}
	return newCheck(Search{Text: text, Expression: compiled, Decoder: messages.NewDecoder(noSchemas{})})
}

func TestARecordThatACheckCouldNotMatchIsNotCalledUnrelated(t *testing.T) {
	const (
		byColumn = `value.customer == "c-1042"`
		row      = `{"customer":"c-1042"}`
		deleted  = `{"before":` + row + `,"after":null,"op":"d"}`
		handedOn = `{"before":` + row + `,"after":{"customer":"c-7"},"op":"u"}`
		longKey  = "\x00\x00\x00\x00\x00\x00\x04\x12"
	)
	encoded := func(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }
	for _, c := range []struct {
		filter, search, key, value string
		want                       verdict
	}{
		{filter: byColumn, value: row, want: matching},
		{filter: byColumn, value: deleted, want: matching},
		{filter: byColumn, value: handedOn, want: matching},
		{filter: byColumn, value: `{"schema":{},"payload":` + row + `}`, want: matching},
		{filter: byColumn, value: `{"after":"{\"customer\": \"c-1042\"}","op":"c"}`, want: matching},
		{filter: `value.after.customer == "c-1042"`, value: handedOn, want: matching},
		{filter: `value.payload.after.customer == "c-1042"`, value: `{"schema":{},"payload":` + deleted + `}`, want: matching},
		{filter: `key.id == 7`, key: `{"schema":{},"payload":{"id":7}}`, want: matching},
		{filter: `key_number == 1042`, key: longKey, value: "\xff", want: matching},

		{filter: byColumn, value: `{"customer":"c-7","referrer":"c-1042"}`, want: unrelated},
		{filter: byColumn, value: `{"guest":"c-10420"}`, want: unrelated},
		{filter: byColumn, key: "\xff", value: `{"after":{"customer":"c-7"},"op":"c"}`, want: unrelated},
		{filter: `value.customer != "c-1042"`, value: deleted, want: unrelated},
		{filter: `key.id == 1 && value.before.customer != "c-1042"`, key: `{"id":1}`, value: deleted, want: unrelated},
		{filter: `value.op != "d"`, value: deleted, want: unrelated},

		{filter: byColumn, value: `{"Customer":"c-1042"}`, want: similar},
		{filter: byColumn, value: `{"customer":{"string":"c-1042"}}`, want: similar},
		{filter: byColumn, value: `17,c-1042,paid`, want: similar},
		{filter: byColumn, key: "c-1042", want: similar},
		{filter: `value.customer in ["C–1042 "]`, value: row, want: similar},
		{filter: `value == "c-1042"`, value: row, want: similar},
		{filter: `"c-1042" in value`, value: row, want: similar},
		{filter: `any(value.rows, .costumer == "c-1042")`, value: `{"rows":[` + row + `]}`, want: similar},
		{filter: `key == 1042`, key: longKey, want: unreadable},
		{filter: byColumn, value: "\x00\x00\x00\x00\x09\x02", want: unreadable},
		{filter: `value.customer matches "1042"`, value: `17,c-1042,paid`, want: unreadable},

		{search: "c-1042", value: deleted, want: matching},
		{search: "1042", key: longKey, want: matching},
		{search: "c-1042", key: longKey, value: `{"customer":"c-7"}`, want: unrelated},
		{search: "“C-1042”\r", value: row, want: similar},
		{search: "%c-1042%", value: row, want: similar},
		{search: `"customer": "c-1042"`, value: row, want: similar},
		{search: "Mu\u0308ller", value: `{"name":"M\u00fcller"}`, want: similar},
		{search: "c-1042", value: encoded(row), want: similar},
		{search: "c-1042", value: encoded(" " + row), want: similar},
		{search: "c-1042", value: encoded("  " + row), want: similar},
		{search: "c-1042", value: "\x1f\x8b\x08", want: unreadable},
		{search: "c-1042", value: "c\x00-\x001\x000\x004\x002\x00", want: unreadable},
	} {
		r := &kgo.Record{Key: []byte(c.key), Value: []byte(c.value)}
		got, err := checkOf(t, c.filter, c.search).judge(t.Context(), r)
		if err != nil || got != c.want {
			t.Errorf("%+v: got %d, %v", c, got, err)
		}
	}
}

func TestAFilterThatNoRecordCanSatisfyHasAFlaw(t *testing.T) {
	for expression, want := range map[string]string{
		`value.customer == "c-1042"`:                "",
		`value.customer == "a" || value.mial > "b"`: "no record has value.mial",
		`"value.customer" == "c-1042"`:              "--filter reads nothing from a record",
	} {
		c := checkOf(t, expression, "")
		_, err := c.judge(t.Context(), &kgo.Record{Value: []byte(`{"after":{"customer":"c-7"},"op":"c"}`)})
		if got, _, _ := strings.Cut(c.flaw(), ","); err != nil || got != want {
			t.Errorf("%s: %q, %v; want %q", expression, got, err, want)
		}
	}
}

func FuzzARecordWithTheTextAlwaysMatches(f *testing.F) {
	f.Add(`{"schema":1,"payload":{"op":1,"before":"{\"a\":\"`, `\"}","after":"\ud800"}}`)
	f.Fuzz(func(t *testing.T, before, after string) {
		r := &kgo.Record{Key: []byte(before + after), Value: []byte(before + "c-1042" + after)}
		got, err := checkOf(t, `value.b == "c" || key.a == 1`, "c-1042").judge(t.Context(), r)
		if err != nil || got != matching {
			t.Errorf("got %d, %v", got, err)
		}
	})
}

func TestAFilterOnARespelledFieldProvesNothingAboutARowWithoutItsValue(t *testing.T) {
	for expression, want := range map[string]verdict{
		`value.who == "ada"`: matching, `value.who == "bob"`: unrelated, `value.state == "x"`: unrelated,
		`value.who == "ada" && value.at == 1772323200000`: unreadable,
	} {
		r := &kgo.Record{Value: []byte(`{"who":"ada","at":"2026-03-01T00:00:00Z"}`)}
		got, err := checks{checkOf(t, expression, "")}.judgeFields(t.Context(), r, []string{"at"})
		if got != want || err != nil {
			t.Errorf("%s: verdict %d, %v; want %d", expression, got, err, want)
		}
	}
}
