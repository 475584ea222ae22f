package catalog

import (
	"maps"
	"slices"

	"github.com/korvet-io/korvet/internal/postgres/types"
	"github.com/korvet-io/korvet/internal/query/viewcatalog"
)

// row has texts, integers, booleans, lists of integers and nil, which DuckDB casts to the types of their columns.
type row []any

// filler gives a system relation the columns that differ between its rows. It may name some that the relation lacks.
type filler struct {
	columns string
	rows    func(*Reading) ([]row, error)
}

// fillers returns them by the relations' names. A relation in relations.txt that has none has one row.
func fillers() map[string]filler {
	return map[string]filler{
		"pg_type": {
			"oid typname typlen typbyval typtype typcategory typispreferred typelem typarray typalign typstorage typcollation " +
				"typinput typoutput typreceive typsend",
			typeRows,
		},
		"pg_proc":      {"oid proname prosrc prorettype", functionRows},
		"pg_collation": {"oid collname collprovider", collationRows},
		"pg_settings":  {"name setting reset_val", settingRows},

		"pg_namespace": {"oid nspname", schemaRows},
		"schemata":     {"oid schema_name", schemaRows},

		"pg_class":            {"oid relnamespace relname relkind relam relhasindex relispopulated", classRows},
		"pg_tables":           {"oid schemaname tablename type", tableRows(topicsTable)},
		"pg_stat_all_tables":  {"relid schemaname relname type", tableRows(topicsTable, materializedView)},
		"pg_stat_user_tables": {"relid schemaname relname type", tableRows(topicsTable, materializedView)},
		"tables":              {"oid table_schema table_name table_type", tableRows(topicsTable, plainView, materializedView)},
		"table_privileges":    {"oid table_schema table_name type", tableRows(topicsTable, plainView, materializedView)},
		"role_table_grants":   {"oid table_schema table_name type", tableRows(topicsTable, plainView, materializedView)},

		"pg_views":       {"schemaname viewname definition viewowner hasindexes ispopulated", viewRows(plainView)},
		"views":          {"table_schema table_name view_definition owner hasindexes ispopulated", viewRows(plainView)},
		"pg_matviews":    {"schemaname matviewname definition matviewowner hasindexes ispopulated", viewRows(materializedView)},
		"pg_description": {"objoid objsubid description", commentRows},

		"pg_am":      {"oid amname amtype", methodRows},
		"pg_index":   {"indexrelid indrelid indnatts indnkeyatts indisunique indkey indcollation indclass indoption", indexRows},
		"pg_indexes": {"schemaname tablename indexname indexdef", indexDefinitionRows},

		"pg_attribute": {"attrelid attname attnum atttypid atttypmod attlen attndims attbyval attalign attstorage attcollation", attributeRows},
		"columns": {
			"table_schema table_name column_name ordinal_position data_type udt_name " +
				"datetime_precision numeric_precision numeric_precision_radix numeric_scale character_maximum_length",
			standardColumnRows,
		},
	}
}

// rowsOf never returns nil, which would be JSON's null.
func rowsOf[T any](items []T, convert func(T) row) []row {
	rows := make([]row, len(items))
	for i, item := range items {
		rows[i] = convert(item)
	}
	return rows
}

func typeRows(*Reading) ([]row, error) {
	return rowsOf(allTypes(), func(t *typeFacts) row {
		cells := row{t.oid, t.name, t.size, t.isByValue, t.kind, t.category, t.isPreferred, t.element, t.array, t.alignment, t.storage, t.collation}
		for _, f := range t.functions {
			cells = append(cells, f.oid)
		}
		return cells
	}), nil
}

// functionRows lists the functions that pg_type refers to, by which some drivers tell arrays from other types.
func functionRows(*Reading) (rows []row, _ error) {
	const cstring, anyArray = 2275, 2277
	isListed := map[uint32]bool{0: true}
	for _, t := range allTypes() {
		read := t.oid
		if t.functions[0].name == "array_in" {
			read = anyArray
		}

		for i, result := range []uint32{read, cstring, read, types.Bytea.OID} {
			if f := t.functions[i]; !isListed[f.oid] {
				isListed[f.oid] = true
				rows = append(rows, row{f.oid, f.name, f.name, result})
			}
		}
	}
	return rows, nil
}

func collationRows(*Reading) ([]row, error) {
	return []row{{100, "default", "d"}, {950, "C", "c"}, {951, "POSIX", "c"}}, nil
}

func settingRows(r *Reading) ([]row, error) {
	return rowsOf(slices.Sorted(maps.Keys(r.session.Settings.All())), func(name string) row {
		spelled, value, _ := r.session.Settings.Get(name) // The name is known.
		_, initial, _ := r.session.Settings.ResetAll().Get(name)
		return row{spelled, value, initial}
	}), nil
}

func schemaRows(*Reading) ([]row, error) {
	return rowsOf(schemas, func(s schema) row { return row{s.oid, s.name} }), nil
}

func classRows(r *Reading) ([]row, error) {
	tables, err := r.tables()
	return rowsOf(tables, func(t table) row {
		isPopulated := t.kind() != materializedView || viewcatalog.IsFilled(t.view)
		return row{t.oid, t.schema.oid, t.name, t.kind(), t.methodOID(), t.hasIndexes(), isPopulated}
	}), err
}

// tableTypes has the values of information_schema.tables.table_type. PostgreSQL leaves materialized views out there, but
// dashboards would then not offer them.
var tableTypes = map[kind]string{topicsTable: "BASE TABLE", plainView: "VIEW", materializedView: "MATERIALIZED VIEW"}

// tableRows returns the filler's function for the tables of some kinds.
func tableRows(kinds ...kind) func(*Reading) ([]row, error) {
	return func(r *Reading) ([]row, error) {
		tables, err := r.tablesOf(kinds...)
		return rowsOf(tables, func(t table) row { return row{t.oid, t.schema.name, t.name, tableTypes[t.kind()]} }), err
	}
}

func attributeRows(r *Reading) ([]row, error) {
	columns, err := r.columns()
	return rowsOf(columns, func(c column) row {
		t := typesByOID()[c.typ.OID]
		dimensions := min(t.element, 1)
		return row{c.owner.oid, c.name, c.position, t.oid, c.typ.Modifier, t.size, dimensions, t.isByValue, t.alignment, t.storage, t.collation}
	}), err
}

func standardColumnRows(r *Reading) ([]row, error) {
	columns, err := r.columns()
	columns = slices.DeleteFunc(slices.Clone(columns), func(c column) bool { return c.owner.kind() == viewIndex })
	return rowsOf(columns, func(c column) row {
		t := c.typ
		dataType := t.SQLName
		if t.Element != nil {
			dataType = "ARRAY"
		}
		return append(row{c.owner.schema.name, c.owner.name, c.name, c.position, dataType, t.Name}, precisionOf(t)...)
	}), err
}

// precisionOf returns as many as apply of datetime_precision, numeric_precision, numeric_precision_radix, numeric_scale
// and character_maximum_length.
func precisionOf(t types.Type) row {
	switch {
	case t.Is(types.Date):
		return row{0}
	case t.Category == 'D' || t.Is(types.Interval):
		return row{6}
	case t.Is(types.Int2, types.Int4, types.Int8):
		return row{nil, 8 * t.Size, 2, 0}
	case t.Is(types.Float4):
		return row{nil, 24, 2}
	case t.Is(types.Float8):
		return row{nil, 53, 2}
	case t.Is(types.Varchar, types.BPChar) && t.Modifier != -1:
		return row{nil, nil, nil, nil, t.Length()}
	case t.Is(types.Numeric) && t.Modifier == -1:
		return row{nil, nil, 10}
	case t.Is(types.Numeric):
		return row{nil, t.DeclaredPrecision(), 10, t.Length() & 0xffff}
	}
	return nil
}
