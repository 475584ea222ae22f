package engine

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/apache/iceberg-go"
	"golang.org/x/sync/errgroup"

	"github.com/korvet-io/korvet/internal/query/catalogrelay"
	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// DuckDB lists a single column __ for a table that the transaction has not loaded, and takes several times as long as the broker
// to load one. So the broker reads the columns, and a macro adds them to duckdb_columns(), on which all of DuckDB's lists build.

// concurrentLoads is how many tables a listing loads at a time.
const concurrentLoads = 8

// listsColumns reports whether a query reads one of DuckDB's lists of columns.
func (o *outline) listsColumns() bool {
	names := o.names.has
	const showAllTables = "__show_tables_expanded"
	return (names("information_schema") && names("columns")) ||
		names("duckdb_columns") || names("pg_attribute") || names(showAllTables)
}

type tableName struct{ Schema, Name string }

// listColumns makes the lists of the present transaction show the columns of all tables.
func (x *execution) listColumns() error {
	if !x.hasListing {
		if err := x.readListing(); err != nil {
			return err
		}
		x.hasListing = true
	}

	const listed = `(SELECT unnest(from_json(text, '[{"schema": "VARCHAR", "table": "VARCHAR", "columns": [{"name": "VARCHAR", ` +
		`"position": "INTEGER", "doc": "VARCHAR", "required": "BOOLEAN", "kind": "INTEGER"}]}]'), max_depth := 2) ` +
		`FROM (SELECT getvariable('listed tables') AS text))`
	catalog := "database_name = " + sqltext.Literal(sqltext.CatalogAlias(x.settings.Namespace))

	// A table that was not loaded in time fails the query when its columns are unnested. DuckDB applies filters on a table's
	// name before that, so a query about other tables still gets its answer.
	const late = `error('there was no time to load the columns of ' || l.schema || '.' || l."table" || ` +
		`': filter by table_name, use DESCRIBE, or run the query again, which keeps the tables that are loaded')`
	columns := `(SELECT t.*, unnest(list_transform(coalesce(l.columns, ` + late + `),` +
		` lambda c: {c: c, facts: getvariable('listed kinds')[c.kind]}), max_depth := 2)` +
		` FROM listed l JOIN system.main.duckdb_tables() t ON t.` + catalog + ` AND t.schema_name = l.schema AND t.table_name = l."table")`

	return x.session.do("list the columns", "CREATE OR REPLACE TEMP MACRO duckdb_columns() AS TABLE WITH listed AS "+listed+
		` FROM system.main.duckdb_columns() ANTI JOIN listed l ON `+catalog+` AND schema_name = l.schema AND table_name = l."table"`+
		` UNION ALL (SELECT facts.* REPLACE (t.database_name AS database_name, t.database_oid AS database_oid,`+
		` t.schema_name AS schema_name, t.schema_oid AS schema_oid, t.table_name AS table_name, t.table_oid AS table_oid,`+
		` c.name AS column_name, c.position AS column_index, nullif(c.doc, '') AS comment, NOT c.required AS is_nullable)`+
		` FROM `+columns+` t ORDER BY t.schema_name, t.table_name, c.position);`)
}

// listedTable is an element of the variable "listed tables".
type listedTable struct {
	Schema  string         `json:"schema"`
	Table   string         `json:"table"`
	Columns []listedColumn `json:"columns"` // null if the table was not loaded in time
}

type listedColumn struct {
	Name     string `json:"name"`
	Position int    `json:"position"`
	Doc      string `json:"doc"`
	Required bool   `json:"required"`
	Kind     int    `json:"kind"` // the position of a column with its type in the variable "listed kinds"
}

// readListing sets the variables that the macro reads. What DuckDB lists of a type, such as its precision, comes from a table
// that has one column of each type.
func (x *execution) readListing() error {
	names, err := ask[tableName](x.session.shell, "SELECT json_array({schema: schema_name, name: table_name}) "+
		"FROM duckdb_tables() WHERE database_name = "+sqltext.Literal(sqltext.CatalogAlias(x.settings.Namespace))+";")
	if err != nil {
		return err
	}
	tables, err := x.loadListed(names)
	if err != nil {
		return err
	}

	listed := make([]listedTable, len(tables))
	kinds := []iceberg.NestedField{{Name: "none", Type: iceberg.PrimitiveTypes.Bool}} // A table needs a column.
	kindOf := map[string]int{}
	for n, t := range tables {
		listed[n] = listedTable{Schema: t.Namespace, Table: t.Name}
		for i, c := range t.Columns {
			typeName := catalogrelay.SQLType(c.Type)
			if _, isKnown := kindOf[typeName]; !isKnown {
				kinds = append(kinds, iceberg.NestedField{Name: strconv.Itoa(len(kinds)), Type: c.Type})
				kindOf[typeName] = len(kinds)
			}
			listed[n].Columns = append(listed[n].Columns, listedColumn{c.Name, i + 1, c.Doc, c.Required, kindOf[typeName]})
		}
	}

	encoded, _ := json.Marshal(listed) // These types always encode.
	create := "CREATE TEMP TABLE kinds AS FROM query(" + sqltext.Data(catalogrelay.EmptyQuery(kinds)) + ");"
	if err := x.session.do("describe the columns' types", create); err != nil {
		return err
	}
	err = x.setVariables(map[string]string{
		"listed tables": sqltext.Data(string(encoded)),
		"listed kinds": "(SELECT list(c ORDER BY column_index) FROM system.main.duckdb_columns() c " +
			"WHERE database_name = 'temp' AND table_name = 'kinds')",
	})
	if err != nil {
		return err
	}
	return x.session.do("describe the columns' types", "DROP TABLE temp.kinds;")
}

// loadListed returns some tables, and warns of those that cannot be read. A table that it has no time to load has no columns.
// It begins with the tables whose names are in the query or its parameters, since tools mostly ask about one table.
func (x *execution) loadListed(names []tableName) ([]*Table, error) {
	text := strings.ToLower(x.job.Text + string(x.job.Parameters))
	var named, others []tableName
	for _, name := range names {
		if strings.Contains(text, name.Name) {
			named = append(named, name)
		} else {
			others = append(others, name)
		}
	}
	names = slices.Concat(named, others)

	ctx, cancel := context.WithTimeout(x.job.ctx, x.engine.listingTimeout)
	defer cancel()
	loads, ctx := errgroup.WithContext(ctx)
	loads.SetLimit(concurrentLoads)
	tables := make([]*Table, len(names))
	for i, name := range names {
		tables[i] = &Table{Namespace: name.Schema, Name: name.Name}
		loads.Go(func() error {
			if ctx.Err() != nil {
				return nil
			}

			columns, err := x.engine.ListColumns(ctx, name.Name, name.Schema != x.settings.Namespace)
			switch {
			case err == nil:
				tables[i].Columns = columns
			case errors.Is(err, ErrStoreDown):
				return err
			case ctx.Err() == nil:
				tables[i] = nil
			}
			return nil
		})
	}
	if err := loads.Wait(); err != nil {
		return nil, err
	}

	var missing []string
	for i, name := range names {
		if tables[i] == nil {
			missing = append(missing, name.Schema+"."+name.Name)
		}
	}
	if len(missing) > 0 {
		x.visit.warn(fmt.Sprintf("%d tables are listed with a single column __, because they cannot be read. "+
			"DESCRIBE gives the cause: %.500s", len(missing), strings.Join(missing, ", ")))
	}
	return slices.DeleteFunc(tables, func(t *Table) bool { return t == nil }), nil
}
