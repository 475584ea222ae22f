package catalog

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sync/semaphore"

	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// maxListings of columns run at a time. They come before the engine's queue, so its limits do not bound their memory.
const maxListings = 8

// Catalog is safe for concurrent use.
type Catalog struct {
	source   Source
	listings *semaphore.Weighted
}

// New returns the catalog of a source's tables.
func New(source Source) *Catalog { return &Catalog{source, semaphore.NewWeighted(maxListings)} }

// Session is what the system functions tell about a connection.
type Session struct {
	Database, User, Schema string
	ProcessID              int32
	Settings               map[string]string // SHOW's values, by their names in lower case
}

// need is how much a query needs. Each level includes those before it.
type need int

const (
	needsNothing need = iota
	needsSession      // and the types and schemas, none of which takes a request
	needsTables
	needsColumns
)

// needAt returns what one lexeme needs. It errs on the side of more, as for a column that is named user.
func needAt(query sqltext.Lexemes, i int) need {
	name := sqltext.FoldCase(query[i].Name())
	if isQualifier(query, i-2, "information_schema") {
		name = "information_schema." + name
	}

	switch name {
	case "pg_attribute", "information_schema.columns":
		return needsColumns
	case "pg_class", "pg_tables", "information_schema.tables", "regclass", "to_regclass", "has_table_privilege":
		return needsTables
	case "current_catalog", "current_database", "current_role", "current_schema", "current_schemas", "current_setting",
		"current_user", "session_user", "user", "version", "format_type", "regtype", "to_regtype", "regnamespace",
		"has_schema_privilege", "set_config", "information_schema":
		return needsSession
	}
	if strings.HasPrefix(name, "pg_") {
		return needsSession
	}
	return needsNothing
}

// Variables returns the values of the DuckDB variables that Setup's objects read in a query. It takes the query as the
// client wrote it, and its parameters as they were sent. It asks the source only for what the query may show.
func (c *Catalog) Variables(
	ctx context.Context, session Session, query sqltext.Lexemes, parameters []string,
) (map[string]string, error) {
	needed := needsNothing
	for i := range query {
		needed = max(needed, needAt(query, i))
	}
	if needed == needsNothing {
		return nil, nil
	}

	v := sessionVariables(session)
	if needed == needsSession {
		return v, nil
	}

	names, err := c.source.TableNames(ctx)
	if err != nil {
		return nil, fmt.Errorf("list the tables: %w", err)
	}
	tables := numberTables(names)
	v.setTables(tables, session.Schema)
	if needed == needsTables {
		return v, nil
	}

	if err := c.listings.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	defer c.listings.Release(1)

	mayShow := columnFilter(query, parameters)
	columns, err := loadColumns(ctx, c.source, slices.DeleteFunc(tables, func(t table) bool { return !mayShow(t) }))
	if err != nil {
		return nil, err
	}
	setList(v, "columns", columns)
	return v, nil
}

type variables map[string]string

func sessionVariables(session Session) variables {
	v := variables{
		"database": session.Database, "user": session.User, "schema": session.Schema,
		"process": strconv.Itoa(int(session.ProcessID)),
	}

	// JDBC's driver asks for this limit before it lists foreign keys.
	settings := map[string]string{"max_index_keys": "32", "default_table_access_method": "iceberg"}
	maps.Copy(settings, session.Settings)
	v.setJSON("settings", settings)

	schemas := newObjects()
	schemas.add(11, "pg_catalog")
	schemas.add(liveSchemaOID, liveSchema)
	schemas.add(copiedSchemaOID, copiedSchema)
	schemas.add(13000, "information_schema")
	v.setObjects("schema", schemas)

	v.setTypes()
	return v
}

// catalogOIDs are PostgreSQL's. Clients cast these names to regclass when they look for comments.
var catalogOIDs = map[string]int64{
	"pg_type": 1247, "pg_attribute": 1249, "pg_proc": 1255, "pg_class": 1259, "pg_database": 1262,
	"pg_constraint": 2606, "pg_namespace": 2615,
}

func (v variables) setTables(tables []table, currentSchema string) {
	relations := newObjects()
	for _, t := range tables {
		if t.Schema == currentSchema {
			relations.add(t.OID, sqltext.Name(t.Name), t.Name, t.Schema+"."+t.Name)
		} else {
			relations.add(t.OID, t.Schema+"."+sqltext.Name(t.Name), t.Schema+"."+t.Name)
		}
	}
	for name, oid := range catalogOIDs {
		relations.add(oid, name, "pg_catalog."+name)
	}

	v.setObjects("relation", relations)
	setList(v, "tables", tables)
}

// objects are those of one kind, as the casts to regclass and its like find them.
type objects struct {
	names map[int64]string
	oids  map[string]int64
}

func newObjects() objects { return objects{map[int64]string{}, map[string]int64{}} }

// add takes the spellings of an object's name. The first is the one to print.
func (o objects) add(oid int64, spellings ...string) {
	o.names[oid] = spellings[0]
	for _, spelling := range spellings {
		o.oids[spelling] = oid
	}
}

func (v variables) setObjects(kind string, o objects) {
	v.setJSON(kind+" names", o.names)
	v.setJSON(kind+" oids", o.oids)
}

// setList leaves an empty list unset, because DuckDB cannot tell the columns of JSON's null.
func setList[Row any](v variables, name string, rows []Row) {
	if len(rows) > 0 {
		v.setJSON(name, rows)
	}
}

func (v variables) setJSON(name string, value any) {
	text, _ := json.Marshal(value) // Strings and integers always encode.
	v[name] = string(text)
}
