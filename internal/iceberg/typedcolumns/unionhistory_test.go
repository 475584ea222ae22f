package typedcolumns

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/test/testseed"
)

// trueBranch is a branch of a generated union. Its values are the same in all versions, and differ from all others.
type trueBranch struct {
	kind            string
	id              int
	namespace, name string // of a record or an enum
	alias           string
	fields          *evolution // of a record, or of the records in an array or a map
	symbols         int        // of an enum, before the one that is written
}

// promotions lists the kinds of which Avro reads one as the other. Generated unions have at most one of each list.
var promotions = [][]string{{"int", "long", "float", "double"}, {"string", "bytes"}, {"array"}, {"map"}}

// encode returns the branch's schema, a datum, and the text of the values in it.
func (b *trueBranch) encode() (text string, datum []byte, values []string) {
	const number = 1500000
	named := fmt.Sprintf(`"name":"%s.%s","aliases":[%s]`, b.namespace, b.name, b.alias)
	text, values = `"`+b.kind+`"`, []string{fmt.Sprint(number)}
	switch b.kind {
	case "int", "long":
		return text, avro(nil, number), values
	case "float":
		return text, binary.LittleEndian.AppendUint32(nil, math.Float32bits(number)), values
	case "double":
		return text, binary.LittleEndian.AppendUint64(nil, math.Float64bits(number)), values
	case "string", "bytes":
		return text, avro(nil, "text"), []string{"text"}
	case "enum":
		var symbols []string
		for i := range b.symbols {
			symbols = append(symbols, fmt.Sprint("OTHER", i))
		}
		values = []string{fmt.Sprint("SYMBOL", b.id)}
		text = fmt.Sprintf(`{"type":"enum",%s,"symbols":%s}`, named, encode(append(symbols, values...)))
		return text, avro(nil, b.symbols), values
	}

	var declared []string
	values = nil
	for _, f := range b.fields.fields {
		value := fmt.Sprintf("%s in branch %d.", f.value, b.id)
		declared = append(declared, f.avro())
		datum = avro(datum, value)
		values = append(values, value)
	}
	text = fmt.Sprintf(`{"type":"record",%s,"fields":[%s]}`, named, strings.Join(declared, ","))
	if b.kind != "record" {
		text, datum = unionPlaces[b.kind](text, datum)
	}
	return text, datum, values
}

// unionPlaces put a type and its datum into another.
var unionPlaces = map[string]func(text string, datum []byte) (string, []byte){
	"subject": func(text string, datum []byte) (string, []byte) { return text, datum },
	"field": func(text string, datum []byte) (string, []byte) {
		return avroRecord(`{"name":"u","type":` + text + `}`), datum
	},
	"array": func(text string, datum []byte) (string, []byte) {
		return `{"type":"array","items":` + text + `}`, slices.Concat(avro(nil, 1), datum, avro(nil, 0))
	},
	"map": func(text string, datum []byte) (string, []byte) {
		return `{"type":"map","values":` + text + `}`, slices.Concat(avro(nil, 1, "k"), datum, avro(nil, 0))
	},
}

// unionEvolution changes a union at random, in each way that is backward or forward compatible.
type unionEvolution struct {
	random            *rand.Rand
	branches, dropped []*trueBranch
	unused            [][]string // of promotions
	nullable          bool
	count             int
}

func (e *unionEvolution) add() {
	e.count++
	b := &trueBranch{kind: "record", id: e.count, namespace: fmt.Sprint("n", e.count), name: fmt.Sprint("T", e.count)}
	b.fields = newEvolution(dialect{format: schema.Avro, renames: true}, e.random)
	switch choice := e.random.IntN(7); {
	case choice == 0:
		b.kind = "enum"
	case choice == 1 && len(e.branches) > 0:
		b.name = e.branches[0].name // in another namespace
	case choice == 2 && len(e.dropped) > 0:
		b, e.dropped = e.dropped[0], e.dropped[1:]
	case choice <= 4 && len(e.unused) > 0:
		i := e.random.IntN(len(e.unused))
		b.kind = e.unused[i][0]
		e.unused = slices.Delete(e.unused, i, i+1)
	}
	e.branches = slices.Insert(e.branches, e.random.IntN(len(e.branches)+1), b)
}

func (e *unionEvolution) step() {
	e.count++
	i := e.random.IntN(len(e.branches))
	switch b, change := e.branches[i], e.random.IntN(10); {
	case change <= 1 && len(e.branches) > 1:
		e.branches = slices.Delete(e.branches, i, i+1)
		e.dropped = append(e.dropped, b)
	case change <= 3:
		e.add()
	case change == 4:
		slices.Reverse(e.branches)
		e.nullable = !e.nullable
	case change == 5:
		b.alias = encode(b.namespace + "." + b.name)
		b.name = fmt.Sprint("T", e.count)
	case change == 6:
		b.namespace = fmt.Sprint("n", e.count)
	default:
		b.fields.step()
		b.symbols++
		for _, kinds := range promotions {
			if slices.Contains(kinds, b.kind) {
				b.kind = kinds[e.random.IntN(len(kinds))]
			}
		}
	}
}

// unionRecord is a record of one branch.
type unionRecord struct {
	*record.Record
	values []string
}

// write registers the current version, and returns a record of each branch.
func (e *unionEvolution) write(t *testing.T, s *subject, place string) (records []unionRecord) {
	var texts []string
	if e.nullable {
		texts = append(texts, `"null"`)
	}
	// Confluent's serializers write a schema of mere bytes without their length.
	bare := len(e.branches) == 1 && !e.nullable && e.branches[0].kind != "bytes"
	for _, b := range e.branches {
		text, datum, values := b.encode()
		if !bare {
			datum = append(avro(nil, len(texts)), datum...)
		}
		_, datum = unionPlaces[place]("", datum)
		texts = append(texts, text)
		records = append(records, unionRecord{&record.Record{Value: datum}, values})
	}

	text := strings.Join(texts, ",")
	if !bare {
		text = "[" + text + "]"
	}
	text, _ = unionPlaces[place](text, nil)
	t.Log(len(s.registry), text)
	prefix := s.add(t, schema.Avro, text)
	for _, r := range records {
		r.Value = append(prefix, r.Value...)
	}
	return records
}

func TestEachFieldHasExactlyOneColumnInRandomHistoriesOfUnions(t *testing.T) {
	for place := range unionPlaces {
		t.Run(place, func(t *testing.T) {
			t.Parallel()
			for seed := range testseed.Range(110) {
				t.Run(fmt.Sprint(seed), func(t *testing.T) { checkUnionHistory(t, place, seed) })
			}
		})
	}
}

func checkUnionHistory(t *testing.T, place string, seed uint64) {
	e := &unionEvolution{random: rand.New(rand.NewPCG(seed, 51)), unused: slices.Clone(promotions)}
	e.add()
	s, set := &subject{}, newSet(Format{})

	var records, written []unionRecord
	var canGrow []bool // by record: columns that begin with it can take further branches
	grows := false
	valueOf, columnOf := map[string]string{}, map[string]string{}
	observe := func(r unionRecord, sh *Shredder) []string {
		found := s.texts(t, sh, r.Record)
		for column, value := range found {
			moved := cmp.Or(valueOf[column], value) != value || cmp.Or(columnOf[value], column) != column
			if grows && moved {
				t.Fatalf("%s has %q, but also %q, and the value is also in %q", column, value, valueOf[column], columnOf[value])
			}
			valueOf[column], columnOf[value] = value, column
		}
		return slices.Sorted(maps.Values(found))
	}

	for range 12 {
		for _, r := range e.write(t, s, place) {
			records = append(records, r)
			canGrow = append(canGrow, place == "subject" || len(e.branches) > 1 || e.branches[0].kind == "record")
		}
		for range e.random.IntN(3) {
			i := e.random.IntN(len(records))
			if written == nil {
				grows = canGrow[i]
			}
			observe(records[i], set.Shredder()) // a file that began before the schema was met
			set = s.commit(t, set, records[i].Record)
			written = append(written, records[i])
			observe(records[i], set.Shredder())
		}
		e.step()
	}

	for _, r := range written {
		sh := NewShredder(set.Columns())
		sh.Expect(set.format)
		got := observe(r, sh)
		lacks := func(value string) bool { return !strings.Contains(strings.Join(got, " "), value) }
		if slices.ContainsFunc(r.values, lacks) || sh.Unfit() > 0 || grows && len(got) != len(r.values) {
			t.Fatalf("schema %d gives %q and %d unfit values, want %q in %s", r.Value[4], got, sh.Unfit(), r.values, set)
		}
		if set.Shredder().Learn(t.Context(), s, slices.Values([]*record.Record{r.Record})) {
			t.Fatalf("schema %d changes the columns again", r.Value[4])
		}
	}
}
