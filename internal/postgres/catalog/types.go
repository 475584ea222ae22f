package catalog

import (
	"fmt"

	"github.com/apache/iceberg-go"

	"github.com/korvet-io/korvet/internal/postgres/types"
)

// typeRow has the columns of pg_type that differ between types.
type typeRow struct {
	OID      uint32 `json:"oid"`
	Name     string `json:"typname"`
	Size     int16  `json:"typlen"`
	Category string `json:"typcategory"`
	Element  uint32 `json:"typelem"`
	Array    uint32 `json:"typarray"`
}

func (v variables) setTypes() {
	var rows []typeRow
	named := newObjects()
	for _, t := range types.All() {
		row := typeRow{OID: t.OID, Name: t.Name, Size: t.Size, Category: string(t.Category), Array: t.ArrayOID}
		spellings := []string{t.SQLName, t.Name, "pg_catalog." + t.Name}
		if t.Element != nil {
			row.Element = t.Element.OID
			spellings = append(spellings, t.Element.Name+"[]")
		}

		rows = append(rows, row)
		named.add(int64(t.OID), spellings...)
	}

	setList(v, "types", rows)
	v.setObjects("type", named)
}

func newColumn(owner table, position int, name string, stored iceberg.Type) column {
	t := types.Of(duckDBType(stored))
	return column{Owner: owner.OID, Position: position, Name: name, Type: t.OID, Modifier: t.Modifier}
}

// duckDBTypes has DuckDB's names for Iceberg's types without parameters.
var duckDBTypes = map[string]string{
	"boolean": "BOOLEAN", "int": "INTEGER", "long": "BIGINT", "float": "FLOAT", "double": "DOUBLE", "date": "DATE",
	"time": "TIME", "timestamp": "TIMESTAMP", "timestamptz": "TIMESTAMP WITH TIME ZONE", "string": "VARCHAR",
	"uuid": "UUID", "binary": "BLOB",
}

// duckDBType returns the type that DuckDB reads a column as. Structs and maps count as JSON, as they do in results.
func duckDBType(stored iceberg.Type) string {
	switch t := stored.(type) {
	case iceberg.DecimalType:
		return fmt.Sprintf("DECIMAL(%d,%d)", t.Precision(), t.Scale())
	case iceberg.FixedType:
		return "BLOB"
	case *iceberg.ListType:
		return duckDBType(t.Element) + "[]"
	case iceberg.NestedType:
		return "JSON"
	}
	return duckDBTypes[stored.Type()]
}
