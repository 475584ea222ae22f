package catalogrelay

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/apache/iceberg-go"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
)

// Table is the catalog's response to the loading of a table.
type Table struct {
	Response   []byte
	Topic      string
	Properties map[string]string
	Schema     *iceberg.Schema // the current one

	position int // of that schema in the response
}

// ParseTable reads such a response.
func ParseTable(response []byte) (*Table, error) {
	var loaded struct {
		Metadata struct {
			SchemaID   int               `json:"current-schema-id"`
			Schemas    []json.RawMessage // Decoding the earlier ones would take long in a wide table.
			Properties map[string]string
		}
	}
	if err := json.Unmarshal(response, &loaded); err != nil {
		return nil, fmt.Errorf("decode table: %w", err)
	}

	m := &loaded.Metadata
	t := &Table{Response: response, Topic: m.Properties["korvet.topic"], Properties: m.Properties}
	for position, schema := range slices.Backward(m.Schemas) {
		t.Schema, t.position = new(iceberg.Schema), position
		if err := json.Unmarshal(schema, t.Schema); err != nil {
			return nil, fmt.Errorf("decode schema: %w", err)
		}
		if t.Schema.ID == m.SchemaID {
			return t, nil
		}
	}
	return nil, fmt.Errorf("decode table: it has no schema %d", m.SchemaID)
}

// Guarded returns the response with other fields, such that every use of a guarded one fails. Such a column gets the id of
// the offset, which no row lacks, and a type to which an offset cannot be cast. DuckDB's errors show that type, and so the
// reason.
func (t *Table) Guarded(fields []iceberg.NestedField, guarded []string, reason string) ([]byte, error) {
	fields = slices.Clone(fields)
	nextID := t.Schema.HighestFieldID()
	for i, f := range fields {
		if slices.Contains(guarded, f.Name) {
			nextID++
			member := iceberg.NestedField{ID: nextID, Name: "this column " + reason, Type: iceberg.PrimitiveTypes.Bool}
			guard := &iceberg.StructType{FieldList: []iceberg.NestedField{member}}
			fields[i] = iceberg.NestedField{ID: datafile.OffsetID, Name: f.Name, Type: guard}
		}
	}

	return EditMetadata(t.Response, func(metadata map[string]any) {
		if schemas, _ := metadata["schemas"].([]any); t.position < len(schemas) {
			schemas[t.position] = map[string]any{"type": "struct", "schema-id": t.Schema.ID, "fields": fields}
		}
		delete(metadata, "metadata-log") // An older transaction would find a version without guards there.
	})
}

// EditMetadata returns the catalog's response with a change of the table's metadata.
func EditMetadata(response []byte, edit func(metadata map[string]any)) ([]byte, error) {
	decoder := json.NewDecoder(bytes.NewReader(response))
	decoder.UseNumber() // A float cannot hold the id of a snapshot.
	var loaded map[string]any
	if err := decoder.Decode(&loaded); err != nil {
		return nil, fmt.Errorf("decode table: %w", err)
	}

	if metadata, ok := loaded["metadata"].(map[string]any); ok {
		edit(metadata)
	}
	return json.Marshal(loaded)
}
