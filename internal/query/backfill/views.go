package backfill

import (
	"fmt"
	"net/http"
	"strings"
	"sync"

	"github.com/korvet-io/korvet/internal/query/catalogrelay"
	"github.com/korvet-io/korvet/internal/query/sqltext"
)

const (
	// database is DuckDB's in-memory database with the views.
	database = `"awaiting a backfill"`
	// sourceSuffix makes the name under which a view reads its table. No table's name has a hyphen.
	sourceSuffix = "-unguarded"
)

// Views has the views of one query. A view names the columns of one version of its table, so it keeps that version.
// The zero value is empty. It is safe for concurrent use.
type Views struct {
	mu     sync.Mutex
	tables map[name]*Table
}

// name is that of a table as the query spells it, in lower case.
type name struct{ schema, table string }

func nameIn(urlPath string) name {
	table, _ := catalogrelay.TableOf(urlPath)
	return name{strings.ToLower(catalogrelay.NamespaceOf(urlPath)), strings.ToLower(table)}
}

// Add gives a view to the table that a request to the catalog has loaded. It returns false if that has one already.
func (v *Views) Add(urlPath string, t *Table) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.tables[nameIn(urlPath)] != nil {
		return false
	}

	if v.tables == nil {
		v.tables = map[name]*Table{}
	}
	v.tables[nameIn(urlPath)] = t
	return true
}

// Has reports whether the table that a request to the catalog addresses has a view.
func (v *Views) Has(urlPath string) bool { return v.find(urlPath) != nil }

func (v *Views) find(urlPath string) *Table {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.tables[nameIn(urlPath)]
}

// Clear forgets the views, for a query that loads its tables again.
func (v *Views) Clear() {
	v.mu.Lock()
	defer v.mu.Unlock()
	clear(v.tables)
}

// Len returns the number of views.
func (v *Views) Len() int {
	v.mu.Lock()
	defer v.mu.Unlock()
	return len(v.tables)
}

// ServeSource answers a request to the catalog for the table that a view reads. It returns false for any other request.
func (v *Views) ServeSource(w http.ResponseWriter, request *http.Request) bool {
	urlPath, isSource := strings.CutSuffix(request.URL.Path, sourceSuffix)
	t := v.find(urlPath)
	if !isSource || t == nil {
		return false
	}

	w.Header().Set("Content-Type", "application/json")
	_, _ = w.Write(t.loaded.Response) // DuckDB may have been stopped.
	return true
}

// Statements returns one line that creates the views, and makes DuckDB find them before their tables. catalog is the name
// of the attached catalog. DuckDB then finds only the given schemas in it, and the first is that of the tables which the
// query names without one.
func (v *Views) Statements(catalog string, schemas []string) string {
	v.mu.Lock()
	defer v.mu.Unlock()

	if len(v.tables) == 0 {
		return ""
	}

	var sql strings.Builder
	sql.WriteString("ATTACH IF NOT EXISTS ':memory:' AS " + database + "; ")
	var searched []string
	for _, s := range schemas {
		s = sqltext.Identifier(s)
		fmt.Fprintf(&sql, "CREATE SCHEMA IF NOT EXISTS %s.%s; ", database, s)
		searched = append(searched, database+"."+s, catalog+"."+s)
	}

	for n, t := range v.tables {
		s := sqltext.Identifier(n.schema)
		query := t.query(catalog + "." + s + "." + sqltext.Identifier(n.table+sourceSuffix))
		fmt.Fprintf(&sql, "CREATE OR REPLACE VIEW %s.%s.%s AS FROM query(%s); ", database, s, sqltext.Identifier(n.table),
			sqltext.Data(query))
	}
	fmt.Fprintf(&sql, "SET search_path = %s; ", sqltext.Literal(strings.Join(searched, ",")))
	return sql.String()
}

// DropStatement removes the views of Statements.
const DropStatement = "DETACH DATABASE IF EXISTS " + database + ";"
