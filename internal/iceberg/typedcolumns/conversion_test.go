package typedcolumns

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/apache/iceberg-go"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/schema"
)

// olderTable returns a table with columns by the rules of earlier releases. Each has a name, a field and a type.
func olderTable(t *testing.T, columns ...[3]string) *modelTable {
	p := iceberg.PrimitiveTypes
	types := map[string]iceberg.Type{"long": p.Int64, "double": p.Float64, "string": p.String, "json": p.String}

	m := newModelTable(t)
	fields := m.schema.Fields()
	for _, c := range columns {
		m.lastID++
		comment := fmt.Sprintf("of the value's field %q", c[1])
		if c[2] == "json" {
			comment = "JSON text " + comment
		}
		fields = append(fields, iceberg.NestedField{ID: m.lastID, Name: c[0], Type: types[c[2]], Doc: comment})
	}
	m.schema = iceberg.NewSchema(0, fields...)
	return m
}

// convert converts the table, and fills it with its records.
func (m *modelTable) convert(records ...string) {
	m.t.Helper()
	if !HasOlderRules(m.schema) {
		m.t.Fatal("the table needs no conversion")
	}

	m.schema = Convert(m.schema, Conversion{LastID: m.lastID})
	m.schema = WithPrefix(m.schema, PrefixFor(m.schema))
	m.lastID = m.schema.HighestFieldID()
	m.add(records...)
	if HasOlderRules(m.schema) {
		m.t.Error("the table needs another conversion")
	}
}

func TestAConvertedTableHasTheTypesOfANewOne(t *testing.T) {
	m := olderTable(t,
		[3]string{"value_timestamp", "timestamp", "string"}, [3]string{"user_agent", "user-agent", "string"},
		[3]string{"Amount", "Amount", "long"}, [3]string{"tags", "tags", "json"}, [3]string{"km", "km", "string"},
		[3]string{"t", "t", "long"}, [3]string{"T_2", "T", "long"}, [3]string{"amount_2", "amount", "double"})
	const value = `{"timestamp":"2026-01-31T08:00:00Z","user-agent":"x","Amount":%d,"tags":["a"],"km":1,"t":1,"T":2}`
	m.convert(append(numbered(200, value), `{"amount":2.5,"km":"far","tags":[]}`)...)

	m.expect("timestamp timestamptz, user_agent string, Amount double, tags list<string>, km long, t long, T_2 long",
		`timestamp="2026-01-31T08:00:00Z" user_agent="x" Amount=0 tags=["a"] km=1 t=1 T_2=2`)
	if got := m.row(200); got != "Amount=2.5 tags=[]" {
		t.Errorf("the last row is %s", got)
	}
}

func TestKafkasColumnsKeepTheirNamesUntilAFieldNeedsOne(t *testing.T) {
	m := olderTable(t, [3]string{"n", "n", "long"}, [3]string{"value_filename", "filename", "string"})
	m.convert(`{"n":1,"filename":"a"}`)
	m.expect("n long, filename string")
	if got := FixedNames(m.schema).Prefix; got != "" {
		t.Errorf("the prefix is %q", got)
	}

	m.add(`{"offset":7,"value":null}`)
	m.schema = WithPrefix(m.schema, PrefixFor(m.schema))
	m.expect("n long, filename string, offset long, value string")
	if got := FixedNames(m.schema).Prefix; got != "_kafka_" {
		t.Errorf("the prefix is %q", got)
	}
}

func TestTheVariantsOfAFieldBecomeOneColumn(t *testing.T) {
	m := olderTable(t, [3]string{"price", "price", "long"}, [3]string{"price_double", "price", "double"})
	m.convert(`{"price":10}`, `{"price":0.5}`)

	m.expect("price double", "price=10", "price=0.5")
}

func TestOnlyCompleteColumnsAnswerDuringAConversion(t *testing.T) {
	m := olderTable(t,
		[3]string{"at", "at", "string"}, [3]string{"user", "user", "json"}, [3]string{"ID", "ID", "long"},
		[3]string{"id_2", "id", "long"}, [3]string{"price", "price", "long"}, [3]string{"price_double", "price", "double"},
		[3]string{"tags", "tags", "json"}, [3]string{"tags_string", "tags", "string"})
	converted := Convert(m.schema, Conversion{LastID: m.lastID, HoldsTimes: func(c Column) bool { return c.Field == "at" }})
	s := NewSet(converted, converted.HighestFieldID(), m.limits)
	s.Learn(values(`{"at":"2026-01-31","user":{"id":1},"ID":1,"price":1,"tags":["a"]}`))

	var answering []string
	for _, r := range s.Replacements() {
		if r.Converts || r.KeepsJSON {
			answering = append(answering, r.Name)
		}
	}
	slices.Sort(answering)
	if got := strings.Join(answering, " "); got != "at user" {
		t.Errorf("these columns answer: %s", got)
	}
}

func TestAConvertedTableKeepsTheFieldsThatASchemaLacks(t *testing.T) {
	m := olderTable(t, [3]string{"id", "id", "long"}, [3]string{"extra", "extra", "long"}, [3]string{"payload", "payload", "json"})
	prefix := m.registry.add(t, schema.JSON, `{"type":"object","properties":{"id":{"type":"integer"}}}`)
	records := []*record.Record{
		{Value: append(prefix, `{"id":1,"extra":2}`...)},
		{Value: []byte(`{"schema":{"type":"struct","fields":[{"field":"n","type":"int32"}]},"payload":{"n":3}}`)},
	}

	converted := Convert(m.schema, Conversion{LastID: m.lastID})
	s := NewSet(converted, converted.HighestFieldID(), m.limits)
	s.SetDecoding(Decoding{}.Converted(s.Columns(), false))
	s, err := s.Settled(t.Context(), &m.registry, func(yield func(int32, *record.Record) bool) {
		_ = yield(0, records[0]) && yield(0, records[1])
	})
	if err != nil {
		t.Fatal(err)
	}

	var filled []string
	shredder := s.Shredder()
	for _, r := range records {
		cells, _, _ := shredder.Split(t.Context(), &m.registry, r)
		for i, c := range shredder.columns {
			if cells[i].Valid && c.Name != "schema" {
				filled = append(filled, c.Name+"="+string(c.jsonOf(&cells[i])))
			}
		}
	}
	if got := strings.Join(filled, " "); got != `id=1 extra=2 payload={"n":3}` {
		t.Errorf("the cells are %s", got)
	}
}
