package duckdb

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/korvet-io/korvet/internal/query/sqltext"
	"github.com/korvet-io/korvet/internal/query/viewexport"
)

// viewsDatabase is DuckDB's in-memory database with the stored views.
const viewsDatabase = "korvet_views"

// placeholderQuery is the text that a view has while it is created.
const placeholderQuery = "'SELECT NULL AS __'"

// viewFiles is a temporary folder for the files that give DuckDB its views. The zero value has no folder yet.
// It is safe for concurrent use.
type viewFiles struct {
	mu     sync.Mutex
	folder string
	count  int
}

func (f *viewFiles) newPath() (_ string, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.folder == "" {
		f.folder, err = os.MkdirTemp("", "korvet-views-")
	}
	f.count++
	return filepath.Join(f.folder, fmt.Sprint(f.count)), err
}

func (f *viewFiles) remove() {
	f.mu.Lock()
	defer f.mu.Unlock()
	_ = os.RemoveAll(f.folder)
}

// placement says how views fit into a running DuckDB.
type placement struct {
	// searchesViews means that the session has not selected another schema, so the views go into its search path.
	searchesViews bool
	// awaitsBackfill means that the search path has views in place of tables. A name with the catalog would pass them by.
	awaitsBackfill bool
}

// command returns the shell's command that defines the views, or "" if there are none.
func (v *storedViews) command(files *viewFiles, p placement) (string, error) {
	if len(v.all()) == 0 {
		return "", nil
	}

	path, err := files.newPath()
	if err == nil {
		err = os.WriteFile(path, []byte(v.statements(p)), 0o600)
	}
	if err != nil {
		return "", fmt.Errorf("write the views for DuckDB: %w", err)
	}
	return ".read " + sqltext.Literal(path), nil
}

// statements create the views in a new database. DuckDB binds a view when it is created, which would load its tables. So each
// reads its query from a variable, which gets its real value afterwards.
func (v *storedViews) statements(p placement) string {
	var sql strings.Builder
	sql.WriteString(v.attach())
	for _, d := range v.all() {
		fmt.Fprintf(&sql, "SET VARIABLE %s = %s;\n", sqltext.Identifier(variableOf(d)), placeholderQuery)
		sql.WriteString(v.create(d, v.storedQuery(d)))
		fmt.Fprintf(&sql, "SET VARIABLE %s = %s;\n", sqltext.Identifier(variableOf(d)), sqltext.Data(v.queryOf(d, p)))
	}
	if p.searchesViews {
		sql.WriteString(v.searchPath())
	}
	return sql.String()
}

// standIns create some views in a DuckDB that only plans, on the stand-ins of their tables.
func (v *storedViews) standIns(definitions []viewexport.Definition) string {
	if len(definitions) == 0 {
		return ""
	}

	sql := v.attach() + "CREATE SCHEMA " + v.firstSchema() + ";\n"
	for _, d := range definitions {
		sql += v.create(d, sqltext.Data(v.queryOf(d, placement{})))
	}
	return sql + v.searchPath()
}

func (v *storedViews) attach() string {
	return fmt.Sprintf("ATTACH ':memory:' AS %s;\nCREATE SCHEMA %s;\n", viewsDatabase, v.aliasSchema())
}

func variableOf(d viewexport.Definition) string { return "korvet view " + d.Name }

// aliasSchema has the views for the names that have the live tables' schema. It comes last in the search path, so that such a
// name finds a materialized view's table.
func (v *storedViews) aliasSchema() string {
	return viewsDatabase + "." + sqltext.Identifier(v.session.Namespace)
}

// firstSchema is an empty schema of the catalog. The views must come before the live tables in the search path, since a
// materialized view hides its table. But the path's first database must stay the catalog: DuckDB looks there for the copied
// tables, and would otherwise let CREATE VIEW succeed at the prompt without storing anything.
func (v *storedViews) firstSchema() string {
	return sqltext.CatalogAlias(v.session.copiedNamespace()) + "." + sqltext.Identifier(v.session.emptyNamespace())
}

func (s *Session) emptyNamespace() string { return s.Namespace + "_and_views" }

// serveEmptyNamespace answers the reads of firstSchema, which the broker does not know.
func (s *Session) serveEmptyNamespace(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		path := strings.ReplaceAll(r.URL.Path, "\x1f", ".") // DuckDB splits a name with dots into levels.
		_, rest, found := strings.Cut(path, "/namespaces/"+s.emptyNamespace())
		switch {
		case !found || r.Method == http.MethodPost:
			next.ServeHTTP(w, r)
		case strings.Count(rest, "/") > 1:
			writeError(w, http.StatusNotFound, "NoSuchTableException", "the namespace is empty")
		default:
			w.Header().Set("Content-Type", "application/json")
			_, _ = io.WriteString(w, `{"namespace":[],"properties":{},"identifiers":[]}`) // DuckDB may have been stopped.
		}
	})
}

func (v *storedViews) searchPath() string {
	return fmt.Sprintf("SET search_path = %s || current_setting('search_path') || %s;\n",
		sqltext.Literal(v.firstSchema()+","+viewsDatabase+".main,"), sqltext.Literal(","+v.aliasSchema()))
}

// create takes an expression for the text of a view's query.
func (v *storedViews) create(d viewexport.Definition, query string) string {
	definition := sqltext.Identifier(d.Name) + " AS FROM query(" + query + ");\n"
	sql := "CREATE VIEW " + viewsDatabase + ".main." + definition

	// SHOW TABLES lists an alias as a second view.
	needsAlias := !v.session.Prompts() && (!v.isKnown || v.script.Mentions(v.session.Namespace))
	if needsAlias {
		sql += "CREATE VIEW " + v.aliasSchema() + "." + definition
	}
	return sql
}

// storedQuery returns an expression for the text of a view's query. It fails in a time zone that the view was not compiled for.
func (v *storedViews) storedQuery(d viewexport.Definition) string {
	query := "getvariable(" + sqltext.Literal(variableOf(d)) + ")"

	v.mu.Lock()
	defer v.mu.Unlock()
	if !v.compiled[d.Name] {
		return query
	}

	cure := fmt.Sprintf("the view %s is in PostgreSQL's dialect, and was compiled for the time zone %s: "+
		"for another, set the variable TZ instead of TimeZone", d.Name, v.zone)
	return fmt.Sprintf("CASE WHEN current_setting('TimeZone') = %s OR %s = %s THEN %[2]s ELSE error(%[4]s) END",
		sqltext.Literal(v.zone), query, placeholderQuery, sqltext.Literal(cure))
}

// queryOf returns a view's query, in which no table or view of the user's own can take the place of a live table.
func (v *storedViews) queryOf(d viewexport.Definition, p placement) string {
	switch {
	case d.Error != "":
		return failingQuery(d.Error)
	case d.IsVolatile && v.session.Prompts():
		return failingQuery("the view " + d.Name + " is in PostgreSQL's dialect, and its present time would stand still at the " +
			"prompt: give the query to korvet sql as an argument")
	}

	catalog := sqltext.CatalogAlias(v.session.copiedNamespace())
	schema := sqltext.Identifier(v.session.Namespace) + "."
	if !p.awaitsBackfill {
		schema = catalog + "." + schema
	}

	var edits []sqltext.Edit
	for _, name := range sqltext.QualifiedNames(d.SQL, catalog, v.session.Namespace) {
		edits = append(edits, sqltext.Edit{Start: name.Start, End: name.NameStart, Replacement: schema})
	}
	query := sqltext.Apply(d.SQL, edits).Text
	if len(d.Tables) == 0 {
		return query
	}

	var tables []string
	for _, name := range d.Tables {
		tables = append(tables, fmt.Sprintf("%s AS NOT MATERIALIZED (FROM %s%[1]s)", sqltext.Identifier(name), schema))
	}
	return "WITH " + strings.Join(tables, ", ") + " FROM (" + query + ")"
}

// failingQuery fails as soon as DuckDB binds it.
func failingQuery(message string) string {
	return "FROM query(error(" + sqltext.Data(escapeLines(message)) + "))"
}
