package flaws

import (
	"fmt"
	"strings"

	"github.com/apache/iceberg-go"

	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// StandIns returns one line that attaches an in-memory database under the catalog's name, with an empty table for each that
// was added, and selects one of its schemas.
func (c *Check) StandIns(catalog, schema string) string {
	c.mu.Lock()
	defer c.mu.Unlock()

	var sql strings.Builder
	fmt.Fprintf(&sql, "ATTACH ':memory:' AS %s; CREATE SCHEMA IF NOT EXISTS %[1]s.%s; ", catalog, sqltext.Identifier(schema))
	for name, t := range c.tables {
		in := catalog + "." + sqltext.Identifier(name.Schema)
		fmt.Fprintf(&sql, "CREATE SCHEMA IF NOT EXISTS %s; CREATE TABLE %[1]s.%s AS FROM query(%s); ",
			in, sqltext.Identifier(name.Name), sqltext.Data(emptyQuery(t.fields)))
	}
	fmt.Fprintf(&sql, "USE %s.%s; ", catalog, sqltext.Identifier(schema))
	return sql.String()
}

func emptyQuery(fields []iceberg.NestedField) string {
	var list []string
	for _, f := range fields {
		list = append(list, "NULL::"+sqlType(f.Type)+" AS "+sqltext.Identifier(f.Name))
	}
	return "SELECT " + strings.Join(list, ", ") + " LIMIT 0"
}

// sqlType returns the type that DuckDB gives an Iceberg type.
func sqlType(t iceberg.Type) string {
	switch t := t.(type) {
	case *iceberg.StructType:
		var members []string
		for _, f := range t.FieldList {
			members = append(members, sqltext.Identifier(f.Name)+" "+sqlType(f.Type))
		}
		return "STRUCT(" + strings.Join(members, ", ") + ")"
	case *iceberg.ListType:
		return sqlType(t.Element) + "[]"
	case *iceberg.MapType:
		return "MAP(" + sqlType(t.KeyType) + ", " + sqlType(t.ValueType) + ")"
	case iceberg.FixedType:
		return "BLOB"
	}
	return t.Type() // DuckDB knows the other names, such as long, string and decimal(10, 2).
}
