package typedcolumns

import (
	"fmt"
	"testing"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/schema"
)

const (
	cardAvro    = `{"type":"record","name":"Card","fields":[{"name":"issuer","type":"string"}]}`
	voucherAvro = `{"type":"record","name":"Voucher","fields":[{"name":"code","type":"string"}]}`
	placeAvro   = `{"type":"record","name":"Place","fields":[{"name":"long","type":"int"}]}`
	paymentAvro = `[` + cardAvro + `,` + voucherAvro + `]`
)

// fieldVersion registers a record whose only field is u, and returns the prefix of its records.
func fieldVersion(t *testing.T, s *subject, typ string) []byte {
	text, _ := unionPlaces["field"](typ, nil)
	return s.add(t, schema.Avro, text)
}

func TestAColumnKeepsItsShapeWhenAUnionChanges(t *testing.T) {
	type version struct {
		typ   string
		datum []any
	}
	card := version{`["null",` + cardAvro + `]`, []any{1, "a"}}
	const inline = "struct<issuer: string, Voucher: struct<code: string>>"
	for name, c := range map[string]struct {
		first, second version
		column, cells string // of both records
		needsHistory  bool
	}{
		"a record gains a branch": {
			card, version{paymentAvro, []any{0, "b"}}, inline, "map[u.issuer:a] map[u.issuer:b]", false,
		},
		"the new branch": {
			card, version{paymentAvro, []any{1, "b"}}, inline, "map[u.issuer:a] map[u.Voucher.code:b]", false,
		},
		"one record is left": {
			version{paymentAvro, []any{0, "b"}}, card, "struct<Card: struct<issuer: string>, Voucher: struct<code: string>>",
			"map[u.Card.issuer:b] map[u.Card.issuer:a]", false,
		},
		"one number is left": {
			version{`["long","string"]`, []any{0, 1}}, version{`"long"`, []any{2}},
			"struct<long: long, string: string>", "map[u.long:1] map[u.long:2]", false,
		},
		"a branch is promoted": {
			version{`["int","string"]`, []any{0, 1}}, version{`["string","long"]`, []any{1, 2}},
			"struct<int: long, string: string>", "map[u.int:1] map[u.int:2]", true,
		},
		"a branch has a field's name": {
			version{placeAvro, []any{1}}, version{`["long",` + placeAvro + `]`, []any{0, 2}},
			"struct<long: int, long_2: long>", "map[u.long:1] map[u.long_2:2]", true,
		},
		"a number gains another": {
			version{`"int"`, []any{1}}, version{`["int","double"]`, []any{0, 2}}, "double", "map[u:1] map[u:2]", false,
		},
		"a number gains text": {
			version{`"int"`, []any{1}}, version{`["int","string"]`, []any{1, "b"}}, "string", "map[u:1] map[u:b]", false,
		},
		"null gains a type": {
			version{`"null"`, nil}, version{`["null","long"]`, []any{1, 2}}, "long", "map[] map[u:2]", false,
		},
		"only null is left": {
			version{`["null","long"]`, []any{1, 1}}, version{`["null"]`, []any{0}}, "long", "map[u:1] map[]", false,
		},
	} {
		for _, purged := range []bool{false, !c.needsHistory} {
			s := &subject{}
			first := &record.Record{Value: avro(fieldVersion(t, s, c.first.typ), c.first.datum...)}
			set := s.commit(t, newSet(Format{}), first)

			s.purged = map[int32]bool{0: purged}
			second := &record.Record{Value: avro(fieldVersion(t, s, c.second.typ), c.second.datum...)}
			set = s.commit(t, set, second)

			sh := NewShredder(set.Columns())
			cells := fmt.Sprint(s.texts(t, sh, first), s.texts(t, sh, second))
			if set.String() != "u "+c.column || cells != c.cells {
				t.Errorf("%s, purged %t: %s has %s, want %s with %s", name, purged, set, cells, c.column, c.cells)
			}
		}
	}
}

func TestDeclaredColumnsFollowARecordIntoAUnion(t *testing.T) {
	sale := avroRecord(`{"name":"n","type":"string"},{"name":"card","type":` + cardAvro + `}`)
	s, set := &subject{}, newSet(Format{})
	set.Declare(byName(map[string]string{"n": "decimal(3,1)", "card.issuer": "string"}))
	set = s.commit(t, set, &record.Record{Value: avro(s.add(t, schema.Avro, sale), "1", "a")})

	in := &record.Record{Value: avro(s.add(t, schema.Avro, `[`+voucherAvro+`,`+sale+`]`), 1, "2", "b")}
	got := fmt.Sprint(s.texts(t, s.commit(t, set, in).Shredder(), in))
	if want := "map[card.issuer:b card_issuer:b n:2.0]"; got != want {
		t.Errorf("the cells are %s, want %s", got, want)
	}
}
