package typedcolumns_test

import (
	"context"
	"fmt"

	"github.com/korvet-io/korvet/internal/iceberg/decode"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/schema"
)

var limits = typedcolumns.Limits{Columns: 256, NameBytes: 128}

// The first record adds a long column. The second needs a double, which replaces that column.
func Example_plainJSON() {
	set := typedcolumns.NewEmptySet("", limits)

	fmt.Println("first record")
	printRow(set, nil, []byte(`{"price": 10}`))

	fmt.Println("second record")
	printRow(set, nil, []byte(`{"price": 19.99}`))

	fmt.Println("after the backfill")
	set = set.Promoted()
	printRow(set, nil, []byte(`{"price": 10}`))

	fmt.Println("text that means missing")
	printRow(set, nil, []byte(`{"price": "N/A"}`))
	// Output:
	// first record
	//   price long = 10
	//     of the value's field "price"
	// second record
	//   price long = null
	//     of the value's field "price"
	//   price_pending_double double = 19.99
	//     backfill in progress: widened: of the value's field "price"
	// after the backfill
	//   price double = 10
	//     widened: of the value's field "price"
	// text that means missing
	//   price double = null
	//     widened: of the value's field "price"
	//   misfit "N/A", means missing: true
}

// The second version of an Avro schema renames town to city. The column keeps its name, and holds both.
func Example_renamedField() {
	registry := subjectOf(
		`{"type": "record", "name": "User", "fields": [{"name": "town", "type": "string"}]}`,
		`{"type": "record", "name": "User", "fields": [{"name": "city", "type": "string", "aliases": ["town"]}]}`,
	)
	set := typedcolumns.NewEmptySet("", limits)
	set.SetFormat(typedcolumns.Format{})

	// Each value is a zero byte, the schema's id in four bytes, and an Avro string.
	fmt.Println("schema 1")
	printRow(set, registry, []byte("\x00\x00\x00\x00\x01\x08Rome"))
	fmt.Println("schema 2")
	printRow(set, registry, []byte("\x00\x00\x00\x00\x02\x08Oslo"))
	// Output:
	// schema 1
	//   town string = "Rome"
	//     of the value's field "town", from a schema, known as ["town","schema 1: town"]
	// schema 2
	//   town string = "Oslo"
	//     of the value's field "town", from a schema, known as ["town","schema 1: town","city","schema 2: city"]
}

// printRow lets the set learn from a value, and then prints each column with its cell and its comment.
func printRow(set *typedcolumns.Set, registry schema.Source, value []byte) {
	ctx := context.Background()
	r := &record.Record{Value: value}

	shredder := set.Shredder()
	cells, err := shredder.SplitAndLearn(ctx, registry, r)
	if err == nil && shredder.Stale() {
		// The record has changed the set's columns, and only a new shredder has cells for them.
		shredder = set.Shredder()
		cells, _, err = shredder.Split(ctx, registry, r)
	}
	if err != nil {
		panic(err)
	}

	for i, c := range typedcolumns.Without(typedcolumns.Retired, set.Columns()) {
		cell := decode.Value{Type: decode.ColumnType(&c.Column), Cell: &cells[i]}
		fmt.Printf("  %s %s = %s\n", c.Name, typedcolumns.TypeName(c.Type()), cell.AppendJSON(nil))
		fmt.Printf("    %s\n", c.Comment())
	}
	for _, m := range shredder.Misfits() {
		fmt.Printf("  misfit %s, means missing: %t\n", m.JSON, m.Cause == typedcolumns.Missing)
	}
}

// avroSubject is a registry of Avro schemas, whose ids count from 1.
type avroSubject []*schema.Schema

func subjectOf(texts ...string) (versions avroSubject) {
	for _, text := range texts {
		compiled, err := schema.Compile(context.Background(), schema.Definition{Format: schema.Avro, Text: text}, nil)
		if err != nil {
			panic(err)
		}
		versions = append(versions, compiled)
	}
	return versions
}

func (s avroSubject) Schema(_ context.Context, id schema.ID) (*schema.Schema, error) {
	if id.Number < 1 || int(id.Number) > len(s) {
		return nil, schema.ErrNotFound
	}
	return s[id.Number-1], nil
}
