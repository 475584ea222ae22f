package tabletest

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/extcatalog"
	"github.com/korvet-io/korvet/internal/objstore"
)

// shape is a table's columns and properties. The field ids are assigned when it is used.
type shape struct {
	columns    []iceberg.NestedField
	properties iceberg.Properties
}

// CheckAwkwardTables checks that a catalog takes tables that exceed the limits of Glue or of a Hive metastore, and that
// their metadata stays complete. Each table is created in its awkward shape, and is also changed to it from a plain one.
func CheckAwkwardTables(t *testing.T, s extcatalog.Settings) {
	plain := shape{columns: []iceberg.NestedField{column("a", iceberg.PrimitiveTypes.Int64), text("b", "plain")}}

	for name, awkward := range awkwardShapes() {
		t.Run(name, func(t *testing.T) {
			createShaped(t, s, name, awkward)

			changed := createShaped(t, s, name+"_later", plain)
			reshape(t, changed, awkward)
			reshape(t, changed, plain)
		})
	}

	t.Run("long_table_name", func(t *testing.T) {
		long := createShaped(t, s, strings.Repeat("t", 249), plain) // as long as a topic's name can be
		reshape(t, long, shape{columns: plain.columns[:1]})
		if err := long.Drop(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

func awkwardShapes() map[string]shape {
	long := func(n int) string { return strings.Repeat("x", n) }
	columns := func(c ...iceberg.NestedField) shape { return shape{columns: c} }
	properties := func(p iceberg.Properties) shape { return shape{texts(1, "a", ""), p} }
	structOf := func(fields []iceberg.NestedField) iceberg.Type { return &iceberg.StructType{FieldList: fields} }

	many := iceberg.Properties{}
	for i := range 300 {
		many[fmt.Sprint("korvet.epochs.", i)] = long(2000)
		many[fmt.Sprint("other.", i)] = long(2000)
	}

	return map[string]shape{
		"long_comments": columns(text("a", long(255)), text("b", long(256)), text("c", long(5000)),
			text("d", strings.Repeat("é", 300)), text("e", strings.Repeat("😀", 200))),
		"odd_comments": columns(text("a", "one\ntwo\r\n"), text("b", "\x00\x1b"), text("c", "\uffff 東京")),
		"long_names":   columns(text(long(255), ""), text(long(256), ""), text(long(1000), "")),
		"odd_names": columns(text("a b", ""), text("a.b", ""), text("a,b:<c>", ""), text("`'\"", ""), text("größe", ""),
			text("😀", ""), text("a\nb", ""), text("\x00", ""), text(" ", "")),
		"similar_names":  columns(text("id", ""), text("ID", ""), text("id ", "")),
		"no_usable_name": columns(text("\n", "")),
		"first_type":     columns(column("a", structOf(texts(1, "f", ""))), text("b", "")),
		"last_type":      columns(column("a", iceberg.PrimitiveTypes.Int64), column("b", structOf(texts(2, "f", "")))),
		"odd_types":      columns(column("a", iceberg.FixedTypeOf(16)), column("b", structOf(texts(1, "a\n>:,\x00", "")))),
		"long_types": columns(column("a", structOf(texts(40, long(120), ""))),
			column("b", structOf(texts(1100, long(120), "")))),
		"many_columns":    columns(texts(300, "c", long(300))...),
		"most_columns":    columns(texts(4000, "c", long(100))...),
		"many_properties": properties(many),
		"long_properties": properties(iceberg.Properties{long(300): "a", "b": long(600_000), "comment": long(5000)}),
		"odd_properties":  properties(iceberg.Properties{"a\nb": "c", "d": "\x00\n😀", "comment": "\x00"}),
	}
}

func column(name string, typ iceberg.Type) iceberg.NestedField {
	return iceberg.NestedField{Name: name, Type: typ}
}

func text(name, comment string) iceberg.NestedField {
	return iceberg.NestedField{Name: name, Type: iceberg.PrimitiveTypes.String, Doc: comment}
}

func texts(count int, prefix, comment string) []iceberg.NestedField {
	fields := make([]iceberg.NestedField, count)
	for i := range fields {
		fields[i] = text(fmt.Sprint(prefix, i), comment)
	}
	return fields
}

// numbered returns the fields with the ids after *last, and leaves its argument unchanged.
func numbered(fields []iceberg.NestedField, last *int) []iceberg.NestedField {
	fields = slices.Clone(fields)
	for i := range fields {
		*last++
		fields[i].ID = *last
		if nested, ok := fields[i].Type.(*iceberg.StructType); ok {
			fields[i].Type = &iceberg.StructType{FieldList: numbered(nested.FieldList, last)}
		}
	}
	return fields
}

func createShaped(t *testing.T, s extcatalog.Settings, name string, first shape) chain.Catalog {
	t.Helper()
	objects, err := objstore.Open(t.Context(), "file:///", objstore.S3{})
	if err != nil {
		t.Fatal(err)
	}
	c, err := extcatalog.Open(s, objects)
	if err != nil {
		t.Fatal(err)
	}

	schema := iceberg.NewSchema(0, numbered(first.columns, new(0))...)
	properties := iceberg.Properties{"korvet.topic": name}
	maps.Copy(properties, first.properties)
	m, err := table.NewMetadata(schema, iceberg.UnpartitionedSpec, table.UnsortedSortOrder, "file://"+t.TempDir(), properties)
	if err != nil {
		t.Fatal(err)
	}

	created := c.Table("korvet", name)
	if _, _, err := created.Create(t.Context(), m); err != nil {
		t.Fatalf("create: %.500v", err)
	}
	expectShape(t, created, m.CurrentSchema(), first.properties)
	return created
}

// reshape replaces all columns of a table, and adds the properties.
func reshape(t *testing.T, c chain.Catalog, next shape) {
	t.Helper()
	m, _, err := c.Load(t.Context())
	if err != nil {
		t.Fatal(err)
	}

	schema := iceberg.NewSchema(len(m.Schemas()), numbered(next.columns, new(m.LastColumnID()))...)
	updates := []table.Update{
		table.NewAddSchemaUpdate(schema), table.NewSetCurrentSchemaUpdate(-1), table.NewSetPropertiesUpdate(next.properties),
	}
	if _, _, err := c.Commit(t.Context(), nil, updates); err != nil {
		t.Fatalf("commit: %.500v", err)
	}
	expectShape(t, c, schema, next.properties)
}

func expectShape(t *testing.T, c chain.Catalog, schema *iceberg.Schema, properties iceberg.Properties) {
	t.Helper()
	m, _, err := c.Load(t.Context())
	if err != nil {
		t.Fatal(err)
	}

	if !m.CurrentSchema().Equals(schema) { // This compares the comments too.
		t.Errorf("the schema is %.500v, want %.500v", m.CurrentSchema(), schema)
	}
	for name, want := range properties {
		if got := m.Properties()[name]; got != want {
			t.Fatalf("the property %.50q is %.50q, want %.50q", name, got, want)
		}
	}
}
