package messages

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/filter"
	"github.com/korvet-io/korvet/internal/schema"
)

func TestFilterFindsTextInJSONEscapes(t *testing.T) {
	r := &kgo.Record{Value: []byte(`{"name":"M\u00fcller \ud83d\ude00","url":"a\/b","path":"c:\\u0026","x":"ΟΔΟΣ"}`)}
	for text, want := range map[string][2]bool{
		"Müller 😀": {true, true}, `M\u00fc`: {true, true}, "a/b": {true, true}, "MÜLLER": {false, true},
		"οδος": {false, true}, "NAME": {false, true}, "Möller": {}, "&": {},
	} {
		for i, ignoreCase := range []bool{false, true} {
			f := Filter{Value: text, IgnoreCase: ignoreCase}
			if got, err := f.Matches(t.Context(), nil, r); got != want[i] || err != nil {
				t.Errorf("%+v: got %v, %v", f, got, err)
			}
		}
	}
}

type oneSchema struct{ s *schema.Schema }

func (o oneSchema) Schema(context.Context, schema.ID) (*schema.Schema, error) { return o.s, nil }

func TestAMatchIsDecodedOnce(t *testing.T) {
	s, err := schema.Compile(t.Context(), schema.Definition{Format: schema.Avro,
		Text: `{"type":"record","name":"Order","fields":[{"name":"id","type":"long"}]}`}, nil)
	if err != nil {
		t.Fatal(err)
	}
	expression, err := filter.Compile("value.id == 21", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	decoder, r := NewDecoder(oneSchema{s}), &kgo.Record{Value: []byte{0, 0, 0, 0, 1, 42}}
	if ok, err := (Filter{Value: "21", Expression: expression}).Matches(t.Context(), decoder, r); !ok || err != nil {
		t.Fatalf("got %v, %v", ok, err)
	}
	r.Value[5] = 2 // only a second decoding would see it
	for _, c := range []struct {
		record *kgo.Record
		want   string
	}{{r, `{"id":21}`}, {&kgo.Record{Value: r.Value}, `{"id":1}`}} {
		if got, err := decoder.json(t.Context(), c.record, schema.Value); string(got) != c.want || err != nil {
			t.Errorf("got %s, %v, want %s", got, err, c.want)
		}
	}
}
