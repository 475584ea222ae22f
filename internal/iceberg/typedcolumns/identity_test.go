package typedcolumns

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/apache/iceberg-go"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/decode"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/test/testseed"
)

// subject is a registry whose schemas are the versions of one subject, unless they are purged.
type subject struct {
	registry
	purged map[int32]bool
}

func (s *subject) Numbers(context.Context, []schema.ID) (map[schema.ID]int32, error) { return nil, nil }

func (s *subject) Versions(context.Context, int32, string) (versions []schema.Version, _ error) {
	for id := range int32(len(s.registry)) {
		if !s.purged[id] {
			versions = append(versions, schema.Version{Number: id + 1, ID: id})
		}
	}
	return versions, nil
}

// commit returns the set as it is read from the table after it has learned records.
func (s *subject) commit(t *testing.T, set *Set, records ...*record.Record) *Set {
	set.Shredder().Learn(t.Context(), s, slices.Values(records))
	next := backfilled(set)
	next.SetFormat(set.format)
	return next
}

// texts returns the values in a record's cells, by the path of their column. Of a list or a map, it takes the last.
func (s *subject) texts(t *testing.T, sh *Shredder, in *record.Record) map[string]string {
	cells, _, err := sh.Split(t.Context(), s, in)
	if err != nil {
		t.Fatal(err)
	}
	found := map[string]string{}
	var visit func(path string, column *datafile.Column, c *datafile.Cell)
	visit = func(path string, column *datafile.Column, c *datafile.Cell) {
		switch {
		case !c.Valid, column.Kind.Nested() && len(c.Items) == 0:
		case column.Kind == datafile.Struct:
			for i := range c.Items {
				visit(path+"."+column.Fields[i].Name, &column.Fields[i], &c.Items[i])
			}
		case column.Kind.Nested():
			visit(path+"[]", &column.Fields[len(column.Fields)-1], &c.Items[len(c.Items)-1])
		case column.Kind == datafile.String || column.Kind == datafile.Binary:
			found[path] = string(c.Bytes)
		default:
			found[path] = string(decode.Value{Type: decode.ColumnType(column), Cell: c}.AppendJSON(nil))
		}
	}
	for i, column := range sh.Typed() {
		visit(column.Name, &column, &cells[i])
	}
	return found
}

// trueField is a field of a generated schema. Its value is the same in all versions, and differs from every other.
type trueField struct {
	name, value string
	number      int
	aliases     []string
}

func (f trueField) avro() string {
	return fmt.Sprintf(`{"name":%q,"type":"string","aliases":%s}`, f.name, encode(append([]string{}, f.aliases...)))
}

// dialect is a way of writing schemas.
type dialect struct {
	format  schema.Format
	message string // of Protobuf
	renames bool   // it can say that a field was renamed
}

// write registers a version, which has the fields both at the top and in a nested record, and returns a record of it.
func (d dialect) write(t *testing.T, s *subject, fields []trueField) *record.Record {
	var declared []string
	var top, inner []byte
	for _, f := range fields {
		switch d.format {
		case schema.Avro:
			declared = append(declared, f.avro())
			top, inner = avro(top, f.value), avro(inner, "inner "+f.value)
		case schema.Protobuf:
			declared = append(declared, fmt.Sprintf("string %s = %d;", f.name, f.number+1))
			top = protoBytes(top, f.number+1, []byte(f.value))
			inner = protoBytes(inner, f.number+1, []byte("inner "+f.value))
		default:
			declared = append(declared, fmt.Sprintf(`%q:{"type":"string"}`, f.name))
			top = fmt.Appendf(top, `,%q:%q`, f.name, f.value)
			inner = fmt.Appendf(inner, `,%q:"inner %s"`, f.name, f.value)
		}
	}
	var text string
	var value []byte
	switch list := strings.Join(declared, ","); d.format {
	case schema.Avro:
		text = avroRecord(`{"name":"in","type":{"type":"record","name":"In","fields":[` + list + `]}},` + list)
		value = append(inner, top...)
	case schema.Protobuf:
		text = fmt.Sprintf(`syntax = "proto3";
			message %s { In in = 1; %s message In { optional string pad = 1; %[2]s } }`,
			d.message, strings.Join(declared, " "))
		value = append(protoBytes([]byte{0}, 1, inner), top...)
	default:
		text = `{"type":"object","properties":{"in":{"type":"object","properties":{` + list + `}},` + list + `}}`
		value = fmt.Appendf(nil, `{"in":{%s}%s}`, inner[1:], top)
	}
	return &record.Record{Value: append(s.add(t, d.format, text), value...)}
}

func protoBytes(dst []byte, number int, value []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(dst, protowire.Number(number), protowire.BytesType), value)
}

// evolution changes a list of fields at random.
type evolution struct {
	dialect
	random  *rand.Rand
	fields  []trueField
	lastHad map[string]string // by name: the value of the field that had it last
	count   int
}

func newEvolution(d dialect, random *rand.Rand) *evolution {
	e := &evolution{dialect: d, random: random, lastHad: map[string]string{}}
	for range 3 {
		e.insert()
	}
	e.numberByPosition()
	return e
}

func (e *evolution) fresh() string {
	e.count++
	return fmt.Sprint("f", e.count)
}

func (e *evolution) has(match func(trueField) bool) bool { return slices.ContainsFunc(e.fields, match) }

// unusedName returns an accepted name that a field had earlier, or a new one.
func (e *evolution) unusedName(accept func(name string) bool) string {
	for range 4 {
		name := fmt.Sprint("f", 1+e.random.IntN(e.count+1))
		if e.lastHad[name] != "" && accept(name) && !e.has(func(f trueField) bool { return f.name == name }) {
			return name
		}
	}
	return e.fresh()
}

// insert adds a field with the lowest free number. A name returns as the field that had it, unless that is present.
func (e *evolution) insert() {
	added := trueField{name: e.unusedName(func(string) bool { return true }), number: 1}
	added.value = e.lastHad[added.name]
	if added.value == "" || e.has(func(f trueField) bool { return f.value == added.value }) {
		added.value = "value of " + e.fresh()
	}
	for e.has(func(f trueField) bool { return f.number == added.number }) {
		added.number++
	}
	e.dropAlias(added.name)
	e.fields = slices.Insert(e.fields, e.random.IntN(len(e.fields)+1), added)
	e.lastHad[added.name] = added.value
}

// dropAlias frees a name, which Avro does not allow to be an alias too.
func (e *evolution) dropAlias(name string) {
	for i, f := range e.fields {
		e.fields[i].aliases = slices.DeleteFunc(slices.Clone(f.aliases), func(a string) bool { return a == name })
	}
}

func (e *evolution) step() {
	i, j := e.random.IntN(len(e.fields)), e.random.IntN(len(e.fields))
	switch f, change := &e.fields[i], e.random.IntN(6); {
	case change == 0 && len(e.fields) > 1:
		e.fields = slices.Delete(e.fields, i, i+1)
	case change == 1:
		f.number, e.fields[j].number = e.fields[j].number, f.number
	case change == 2:
		e.numberByPosition()
	case change <= 4 && e.renames:
		f.aliases = append(slices.Clone(f.aliases), f.name)
		f.name = e.unusedName(func(name string) bool { return e.lastHad[name] == f.value })
		e.dropAlias(f.name)
		e.lastHad[f.name] = f.value
	case change <= 4: // one field replaces another
		e.fields = slices.Delete(e.fields, i, i+1)
		e.insert()
	default:
		e.insert()
	}
	if !e.renames {
		e.numberByPosition()
	}
}

func (e *evolution) numberByPosition() {
	for i := range e.fields {
		e.fields[i].number = i + 1
	}
}

// Records come in any order, some versions have none, and later versions may be registered after the first records.
func TestEachFieldHasExactlyOneColumnInRandomHistories(t *testing.T) {
	for name, d := range map[string]dialect{
		"Avro": {schema.Avro, "", true}, "Protobuf": {schema.Protobuf, "Guest", true},
		"Connect's Protobuf": {schema.Protobuf, "Value", false}, "JSON Schema": {schema.JSON, "", false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for seed := range testseed.Range(60) {
				checkRandomHistory(t, d, seed)
			}
		})
	}
}

func checkRandomHistory(t *testing.T, d dialect, seed uint64) {
	e := newEvolution(d, rand.New(rand.NewPCG(seed, 36)))
	s, set := &subject{}, newSet(Format{})
	var records []*record.Record
	var versions [][]trueField
	valueOf, columnOf, written := map[string]string{}, map[string]string{}, map[int]bool{}
	observe := func(version int, sh *Shredder) int {
		found := s.texts(t, sh, records[version])
		for column, value := range found {
			if cmp.Or(valueOf[column], value) != value || cmp.Or(columnOf[value], column) != column {
				t.Fatalf("seed %d, version %d: %s has %q, but also %q, and the value is also in %q\n%v",
					seed, version, column, value, valueOf[column], columnOf[value], versions)
			}
			valueOf[column], columnOf[value] = value, column
		}
		return len(found)
	}
	for range 12 {
		records, versions = append(records, d.write(t, s, e.fields)), append(versions, slices.Clone(e.fields))
		for range e.random.IntN(3) {
			version := e.random.IntN(len(records))
			observe(version, set.Shredder()) // a file that began before the schema was met
			set, written[version] = s.commit(t, set, records[version]), true
		}
		e.step()
	}
	for version := range written {
		if got, want := observe(version, NewShredder(set.Columns())), 2*len(versions[version]); got != want {
			t.Fatalf("seed %d, version %d: %d of %d fields have columns\n%v", seed, version, got, want, versions)
		}
		if set.Shredder().Learn(t.Context(), s, slices.Values(records[version:version+1])) {
			t.Fatalf("seed %d: version %d changes the columns again", seed, version)
		}
	}
}

// protoVersion registers a message of strings and returns a record. Each field is name=number, and has its name as its
// value.
func protoVersion(t *testing.T, s *subject, message, fields string) *record.Record {
	text, value := "", []byte{0}
	for field := range strings.FieldsSeq(fields) {
		name, number, _ := strings.Cut(field, "=")
		text += fmt.Sprintf("string %s = %s; ", name, number)
		value = protoBytes(value, int(number[0]-'0'), []byte(name))
	}
	prefix := s.add(t, schema.Protobuf, fmt.Sprintf(`syntax = "proto3"; message %s { %s}`, message, text))
	return &record.Record{Value: append(prefix, value...)}
}

func TestProtobufNumbersMatchOnlyAcrossARename(t *testing.T) {
	for _, c := range []struct {
		name, message string
		versions      []string // only the first and the last have records
		purged        map[int32]bool
		want          string
	}{
		{"renamed", "Guest", []string{"a=1 b=2", "a=1 c=2"}, nil, "map[a:a b:c]"},
		{"renamed twice", "Guest", []string{"a=1", "b=1", "c=1"}, nil, "map[a:c]"},
		{"reused", "Guest", []string{"a=1 b=2", "a=1", "a=1 c=2"}, nil, "map[a:a c:c]"},
		{"reused, unseen", "Guest", []string{"a=1 b=2", "a=1", "a=1 c=2"}, map[int32]bool{1: true}, "map[a:a c:c]"},
		{"swapped", "Guest", []string{"a=1 b=2", "a=2 b=1"}, nil, "map[a:a b:b]"},
		{"shifted", "Guest", []string{"a=1 b=2 c=3", "a=1 x=2 y=3 c=4"}, nil, "map[a:a c:c x:x y:y]"},
		{"name returns", "Guest", []string{"a=1", "b=1", "b=1 a=2"}, nil, "map[a:b a_2:a]"},
		{"Debezium", "Value", []string{"a=1 b=2", "a=1 c=2"}, nil, "map[a:a c:c]"},
		{"no name", "ConnectDefault1", []string{"a=1 b=2", "a=1 c=2"}, nil, "map[a:a c:c]"},
		{"a table's name", "guests", []string{"a=1 b=2", "a=1 c=2"}, nil, "map[a:a c:c]"},
		{"all purged", "Guest", []string{"a=1", "b=1"}, map[int32]bool{0: true, 1: true}, "map[a:b]"},
	} {
		s := &subject{purged: c.purged}
		var records []*record.Record
		for _, fields := range c.versions {
			records = append(records, protoVersion(t, s, c.message, fields))
		}
		last := records[len(records)-1]
		set := s.commit(t, s.commit(t, newSet(Format{}), records[0]), last)
		if got := fmt.Sprint(s.texts(t, set.Shredder(), last)); got != c.want {
			t.Errorf("%s: %s, want %s", c.name, got, c.want)
		}
		s.purged = map[int32]bool{0: true}
		if got := fmt.Sprint(s.texts(t, set.Shredder(), last)); got != c.want {
			t.Errorf("%s, once the first version is purged: %s, want %s", c.name, got, c.want)
		}
	}
}

func TestAFieldWithoutAColumnDoesNotTakeThatOfItsName(t *testing.T) {
	s, set := &subject{}, NewSet(fixed(), datafile.HeaderValueID, Limits{Columns: 1, NameBytes: 10})
	set.SetFormat(Format{})
	first := protoVersion(t, s, "Guest", "a=1")
	protoVersion(t, s, "Guest", "b=1")
	protoVersion(t, s, "Guest", "b=1 a=2")
	last := protoVersion(t, s, "Guest", "a=2")
	sh := s.commit(t, set, first, last).Shredder()
	if got := s.texts(t, sh, last); len(got) > 0 || sh.Unfit() != 1 {
		t.Errorf("the cells are %v with %d unfit values", got, sh.Unfit())
	}
}

// releasedSet returns columns with the comments of version 0.3.0, given as the text before the source and the entries.
func releasedSet(columns ...[]string) *Set {
	var fields []iceberg.NestedField
	for i, c := range columns {
		fields = append(fields, iceberg.NestedField{
			ID: 11 + i, Name: c[1], Type: iceberg.PrimitiveTypes.String,
			Doc: fmt.Sprintf(`%sof the value's field %q, from a schema, known as %s`, c[0], c[1], encode(c[1:])),
		})
	}
	set := NewSet(fixed(fields...), 10+len(fields), defaultLimits)
	set.SetFormat(Format{})
	return set
}

func TestColumnsThatWereFilledByNumberAreRepaired(t *testing.T) {
	s := &subject{}
	prefix := s.add(t, schema.Protobuf, `syntax = "proto3"; message Value { int32 floor = 1; string town = 2; }`)
	before := &record.Record{Value: protoBytes(append(prefix, 0, 1<<3, 7), 2, []byte("Bern"))}
	after := protoVersion(t, s, "Value", "town=1 country=2")
	set := releasedSet([]string{"widened: ", "floor", "Value#1", "town"}, []string{"", "town", "Value#2", "country"})
	set = s.commit(t, set, after, before)
	if got, want := set.String(), "town string, country string, floor int"; got != want {
		t.Errorf("the columns are %s, want %s", got, want)
	}
	if got, want := fmt.Sprint(s.texts(t, set.Shredder(), after)), "map[country:country town:town]"; got != want {
		t.Errorf("the cells are %s, want %s", got, want)
	}
	if set.Version() != 0 {
		t.Error("the repaired columns change again")
	}
}

func TestTheRepairKeepsARename(t *testing.T) {
	for _, purged := range []map[int32]bool{nil, {0: true}} {
		s := &subject{purged: purged}
		protoVersion(t, s, "Guest", "town=1")
		renamed := protoVersion(t, s, "Guest", "city=1")
		set := s.commit(t, releasedSet([]string{"", "town", "Guest#1", "city"}), renamed)
		if got := fmt.Sprint(s.texts(t, set.Shredder(), renamed)); got != "map[town:city]" {
			t.Errorf("with %v purged, the cells are %s", purged, got)
		}
	}
}
