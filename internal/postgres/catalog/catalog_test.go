package catalog

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/apache/iceberg-go"

	"github.com/korvet-io/korvet/internal/postgres/builtin"
	"github.com/korvet-io/korvet/internal/postgres/compile"
	"github.com/korvet-io/korvet/internal/postgres/types"
	"github.com/korvet-io/korvet/internal/query/engine"
	"github.com/korvet-io/korvet/internal/query/viewcatalog"
)

// source gives each of its tables one column, and cannot read the table broken.
type source struct {
	mu       sync.Mutex
	listings int
	loaded   []string
}

func (s *source) tableNames(context.Context) ([]string, error) {
	s.listings++
	return []string{"trips", "city", "tri_ps", "broken"}, nil
}

func (s *source) loadTable(_ context.Context, name string, isLive bool) (*engine.Table, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.loaded = append(s.loaded, map[bool]string{false: "copied."}[isLive]+name)
	if name == "broken" {
		return nil, errors.New("no store")
	}
	return &engine.Table{Columns: []iceberg.NestedField{{ID: 1, Name: "id", Type: iceberg.PrimitiveTypes.Int64}}}, nil
}

func (s *source) listColumns(ctx context.Context, name string, isLive bool) ([]iceberg.NestedField, error) {
	table, err := s.loadTable(ctx, name, isLive)
	if err != nil {
		return nil, err
	}
	return table.Columns, nil
}

func noViews(viewcatalog.Use) (*viewcatalog.Reader, error) { return nil, nil }

// compile returns the texts that travel beside a query.
func (s *source) compile(t *testing.T, query string, use Use, texts ...string) (variables string, _ error) {
	parsed, err := compile.Parse(query)
	if err != nil {
		t.Fatal(query, err)
	}
	var parameters []compile.Parameter
	for _, text := range texts {
		parameters = append(parameters, compile.Parameter{Type: types.Unknown, Text: func(types.Type) (*string, error) { return &text, nil }})
	}

	env := &builtin.Env{}
	reading := New(Source{s.tableNames, s.loadTable, s.listColumns}).Read(t.Context(), Session{ReadViews: noViews}, env, Statement{parsed.Tree, parameters, use})
	_, err = parsed.Compile(env, reading, parameters)
	return fmt.Sprint(env.Variables), err
}

func TestOIDsAreStableAndUnique(t *testing.T) {
	if got := numberTables([]string{"trips"})[0].oid; got != 983047990 {
		t.Errorf("trips has the OID %d", got)
	}

	// So many names have some equal hashes.
	var names []string
	for i := range 200_000 {
		names = append(names, fmt.Sprintf("%x", i*i))
	}
	seen := map[uint32]bool{}
	for _, table := range numberTables(names) {
		if seen[table.oid] || table.oid < firstOID || table.oid >= 1<<31 {
			t.Fatalf("%+v", table)
		}
		seen[table.oid] = true
	}
}

func TestTheTablesAreListedOnlyForRowsThatShowThem(t *testing.T) {
	for query, use := range map[string]Use{
		"SELECT current_user, 'pg_class'::regclass::oid, typname FROM pg_type": ToRun,
		"SELECT * FROM pg_class, pg_attribute, information_schema.columns":     ToDescribe,
	} {
		var s source
		if _, err := s.compile(t, query, use); err != nil || s.listings > 0 || s.loaded != nil {
			t.Errorf("%s: %d listings, loaded %v, error %v", query, s.listings, s.loaded, err)
		}
	}
}

func TestAnUnreadableTableIsAnErrorOrHasItsCauseAsAColumn(t *testing.T) {
	const list = "SELECT column_name FROM information_schema.columns WHERE table_schema = 'public'"
	const cause = "read the columns of public.broken: no store"

	if _, err := new(source).compile(t, list+" AND table_name = 'broken'", ToRun); err == nil || err.Error() != cause {
		t.Error(err)
	}
	if rows, err := new(source).compile(t, list, ToRun); err != nil || !strings.Contains(rows, `"error: `+cause) {
		t.Error(rows, err)
	}
}

func TestOnlyTheColumnsThatAQueryCanShowAreLoaded(t *testing.T) {
	const (
		all    = "broken city copied.broken copied.city copied.tri_ps copied.trips tri_ps trips"
		live   = "broken city tri_ps trips"
		list   = "SELECT 1 FROM information_schema.columns c WHERE table_schema = 'public' AND "
		joined = "SELECT 1 FROM pg_class c LEFT JOIN pg_attribute a ON c.oid = a.attrelid JOIN pg_namespace n ON n.oid = c.relnamespace "
	)
	for query, want := range map[string]string{
		"SELECT * FROM pg_class": "",
		"SELECT 1 FROM pg_attribute a WHERE a.attrelid = '983047991' ORDER BY 1":                "copied.trips",
		"SELECT 1 FROM pg_attribute WHERE attrelid = $2":                                        "copied.trips",
		`SELECT 1 FROM pg_attribute WHERE attrelid = '"city"'::regclass`:                        "city copied.city",
		"SELECT 1 FROM pg_attribute, pg_attribute b, pg_constraint WHERE contype = 'f'":         "",
		"SELECT 1 FROM pg_type JOIN pg_attribute ON attrelid = typrelid":                        "",
		"SELECT 1 FROM pg_index LEFT JOIN pg_attribute ON attrelid = indrelid":                  "",
		"SELECT 1 FROM pg_attribute LEFT JOIN pg_index ON attrelid = indrelid":                  all,
		"SELECT 1 FROM pg_attribute, pg_class WHERE relname = 'trips'":                          all,
		"SELECT 1 FROM pg_attribute a JOIN pg_attribute b USING (attname) WHERE a.attrelid = 1": all,

		joined + "WHERE c.oid = $2":                                   "copied.trips",
		joined + "WHERE relname = 'city' AND nspname = 'copied'":      "copied.city",
		joined + "WHERE relname ~ '^(city)$' AND relnamespace = 2200": "city",
		joined + ", pg_namespace o WHERE o.nspname = 'pg_catalog'":    all,

		list + "c.table_name = $1::text":                       "trips",
		list + "table_name IN ('trips', 'city');":              "city trips",
		list + "table_name = ANY ('{trips,city}')":             "city trips",
		list + "table_name ILIKE 'TRI_%'":                      "tri_ps trips",
		list + `table_name LIKE 'tri\_%'`:                      "tri_ps",
		list + "(table_name = 'trips' OR table_name = 'city')": "city trips",
		list + "CASE WHEN true THEN quote_ident(table_name) = (parse_ident('a.city'))[2] ELSE table_name = $1 END": "city trips",

		list + "column_name = 'city'":                                  live,
		list + "table_name <> 'trips'":                                 live,
		list + "table_name NOT IN ('trips')":                           live,
		list + "NOT (table_name = 'trips')":                            live,
		list + "table_name = 'tri' || 'ps'":                            live,
		list + "table_name = 'tripsy'::varchar(5)":                     live,
		list + "table_name = column_name":                              live,
		list + "table_name = 'trips' IS FALSE":                         live,
		list + "table_name IS DISTINCT FROM 'trips'":                   live,
		list + "EXISTS (SELECT FROM pg_class WHERE relname = 'trips')": live,
		list + "table_name = 'trips' OR true":                          all,

		list + "table_name = 'trips' UNION SELECT 1 FROM pg_attribute":                                all,
		list + "table_name = 'trips' AND 1 IN (SELECT attnum FROM pg_attribute)":                      all,
		list + "table_name IN ('city') AND (" + strings.Repeat("table_name = 'a' OR ", 500) + "true)": "city",
		"SELECT count(*) FILTER (WHERE table_name = 'trips') FROM information_schema.columns":         all,
	} {
		var s source
		if _, err := s.compile(t, query, ToRun, "trips", "983047991"); err != nil {
			t.Errorf("%s: %v", query, err)
		}
		if got := strings.Join(slices.Sorted(slices.Values(s.loaded)), " "); got != want {
			t.Errorf("%.200s\nloaded: %s\n  want: %s", query, got, want)
		}
	}
}
