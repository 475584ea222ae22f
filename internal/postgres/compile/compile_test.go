package compile

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/postgres/builtin"
	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// test/postgres/answers runs the compiled queries, and compares them with a real PostgreSQL.

// trips is a catalog with one table.
type trips struct{}

func (trips) Relation(_, _, name string) (*Relation, error) {
	if name != "trips" {
		return nil, sqlstate.New(sqlstate.UndefinedTable, "no such table")
	}

	relation := &Relation{Schema: "public", Name: name, SQL: name}
	for _, field := range []types.Field{
		{Name: "id", Type: types.Int8}, {Name: "fare", Type: types.Declared(10, 2)}, {Name: "driverName", Type: types.Text},
		{Name: "started", Type: types.Timestamptz}, {Name: "tags", Type: types.Text.Array()}, {Name: "car", Type: types.JSONB},
	} {
		relation.Columns = append(relation.Columns, RelationColumn{Name: field.Name, Read: func(alias string) (builtin.Value, error) {
			return builtin.Stored(alias+"."+sqltext.Identifier(field.Name), field.Type), nil
		}})
	}
	return relation, nil
}

func describe(text string) (*Query, error) {
	parsed, err := Parse(text)
	if err != nil {
		return nil, err
	}

	parameters := make([]Parameter, min(strings.Count(text, "$"), 9))
	for i := range parameters {
		parameters[i] = Parameter{Type: types.Unknown, Text: func(types.Type) (*string, error) { return nil, nil }}
	}
	return parsed.Compile(&builtin.Env{Zone: time.UTC, IntervalStyle: "postgres"}, trips{}, parameters)
}

var descriptions = map[string]string{
	"SELECT id / 2, fare * 2 AS double, drivername FROM trips":                   "?column? int8, double numeric, drivername text",
	"SELECT sum(id), avg(fare), count(*) FROM trips GROUP BY car->>'make'":       "sum numeric, avg numeric, count int8",
	"SELECT started - started, tags[1], car['make'] FROM trips":                  "?column? interval, tags text, car jsonb",
	"SELECT $1 FROM trips WHERE id = ANY($2) AND started > now() - $3::interval": "?column? text, $1 text, $2 _int8, $3 interval",
	"SELECT 1 UNION SELECT 2.5":                                                  "?column? numeric",

	"SELECT id FROM trips GROUP BY fare":          "42803 at 8",
	"SELECT 'é', nope FROM trips":                 "42703 at 13",
	"SELECT car.make FROM trips":                  "42P01 at 8",
	`SELECT "driverName" + 1 FROM trips`:          "42883 at 21",
	"SELECT nope(1)":                              "42883 at 8",
	"SELECT to_tsvector('a')":                     "0A000 at 8",
	"SELECT jsonb_path_exists(NULL, NULL, NULL)":  "0A000 at 8",
	"SELECT round(1.5::float8, 2)":                "42883 at 8",
	"SELECT '1'::money":                           "0A000 at 13",
	"SELECT * FROM trips FOR UPDATE":              "25006 at 0",
	"SELECT 1" + strings.Repeat(" + 1", maxDepth): "54001 at 14",
}

func TestAQueryGetsPostgreSQLsNamesTypesAndErrors(t *testing.T) {
	for text, want := range descriptions {
		var parts []string
		q, err := describe(text)
		if failed, ok := errors.AsType[*sqlstate.Error](err); ok {
			parts = append(parts, fmt.Sprint(failed.Code, " at ", failed.Position))
			q = &Query{}
		}

		for _, column := range q.Columns {
			parts = append(parts, column.Name+" "+column.Type.Name)
		}
		for i, parameter := range q.Parameters {
			parts = append(parts, fmt.Sprintf("$%d %s", i+1, parameter.Name))
		}
		if got := strings.Join(parts, ", "); got != want {
			t.Errorf("%.80s: got %s, want %s", text, got, want)
		}
	}
}

// Each level repeats what is below it, so only a bound on the size keeps the memory in check.
func TestAQueryThatGrowsExponentiallyIsRefused(t *testing.T) {
	for _, level := range []string{"(%s BETWEEN false AND true)", "CASE %s WHEN true THEN true WHEN false THEN false END"} {
		expression := "id > 0"
		for range 100 {
			expression = fmt.Sprintf(level, "("+expression+")")
		}
		if _, err := describe("SELECT " + expression + " FROM trips"); sqlstate.From(err).Code != sqlstate.StatementTooComplex {
			t.Errorf("%s: %v", level, err)
		}
	}
}

// FuzzCompile checks that a query gets one line of SQL, or one of PostgreSQL's errors.
func FuzzCompile(f *testing.F) {
	for text := range descriptions {
		f.Add(text)
	}
	f.Add("WITH RECURSIVE r(n) AS (VALUES (1) UNION ALL SELECT n + 1 FROM r) SELECT (t).*, rank() OVER w FROM r, trips t WINDOW w AS ()")
	f.Add("SELECT DISTINCT ON (1) E'\\n''', x.* FROM trips NATURAL JOIN jsonb_each(car) WITH ORDINALITY x ORDER BY 1 FETCH FIRST ROW WITH TIES")

	f.Fuzz(func(t *testing.T, text string) {
		q, err := describe(text)
		if _, isWorded := errors.AsType[*sqlstate.Error](err); err != nil && !isWorded {
			t.Errorf("the error has no code: %v", err)
		}
		if err == nil && strings.ContainsAny(q.SQL, "\n\x00") {
			t.Errorf("the SQL has a control character: %q", q.SQL)
		}
	})
}
