package backfill

import (
	"github.com/apache/iceberg-go"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
)

// guardedFields returns the table's fields, such that every use of a column that lacks values fails. Such a column gets
// the id of the offset, which no row lacks, and a type to which an offset cannot be cast. DuckDB's errors show that type.
func (t *Table) guardedFields() (fields []iceberg.NestedField) {
	nextID := t.schema.HighestFieldID()
	t.eachColumn(func(c iceberg.NestedField, f *field) {
		if f != nil {
			nextID++
			reason := iceberg.NestedField{ID: nextID, Name: "this column " + awaits, Type: iceberg.PrimitiveTypes.Bool}
			guard := &iceberg.StructType{FieldList: []iceberg.NestedField{reason}}
			c = iceberg.NestedField{ID: datafile.OffsetID, Name: f.name, Type: guard}
		}
		fields = append(fields, c)
	})
	return fields
}

// GuardedResponse returns the catalog's response with guarded columns.
func (t *Table) GuardedResponse() ([]byte, error) {
	return editMetadata(t.response, func(metadata map[string]any) {
		if schemas, _ := metadata["schemas"].([]any); t.position < len(schemas) {
			schemas[t.position] = map[string]any{"type": "struct", "schema-id": t.schema.ID, "fields": t.guardedFields()}
		}
		delete(metadata, "metadata-log") // An older transaction would find a version without guards there.
	})
}
