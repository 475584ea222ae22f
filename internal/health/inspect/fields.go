package inspect

import (
	"slices"

	"github.com/apache/iceberg-go"
)

// NestedField is a field of a struct within a column.
type NestedField struct {
	Path []string `json:"path" doc:"The names of the column and of the fields down to this one. Lists and maps add none."`
	Type string   `json:"type"`
}

// NestedFields lists the fields within the table's columns, at any depth.
func (t *Table) NestedFields() (list []NestedField) {
	if t.files == nil {
		return nil
	}
	for _, column := range t.found.State.Schema().Fields() {
		list = append(list, fieldsBelow([]string{column.Name}, column.Type)...)
	}
	return list
}

func fieldsBelow(parent []string, t iceberg.Type) (list []NestedField) {
	switch t := t.(type) {
	case *iceberg.ListType:
		return fieldsBelow(parent, t.Element)
	case *iceberg.MapType:
		return fieldsBelow(parent, t.ValueType)
	case *iceberg.StructType:
		for _, f := range t.Fields() {
			path := append(slices.Clip(parent), f.Name)
			list = append(list, NestedField{path, f.Type.Type()})
			list = append(list, fieldsBelow(path, f.Type)...)
		}
	}
	return list
}
