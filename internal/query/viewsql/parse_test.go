package viewsql

import (
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/metadata/views"
)

func named(names ...string) (all []Name) {
	for _, name := range names {
		all = append(all, Name{Name: name})
	}
	return all
}

var statements = map[string]Statement{
	"/* dbt */ create view \"korvet\".\"public\".\"A\" as (\nselect 1 -- one\n);;": {
		Action: Create, Kind: Plain, Tag: "CREATE VIEW", Names: []Name{{"korvet", "public", "A"}}, Query: "(\nselect 1 -- one\n)", QueryStart: 47,
	},
	"CREATE OR REPLACE MATERIALIZED VIEW A (x, \"Y\") WITH (key = 'x, \"Y\"', refresh = $$5s$$) AS FROM t WHERE s = ';' WITH DATA": {
		Action: Create, Kind: Materialized, Tag: "CREATE MATERIALIZED VIEW", Names: named("a"), OrReplace: true, ColumnNames: []string{"x", "Y"},
		Options: []Option{{Name: "key", Value: `x, "Y"`}, {Name: "refresh", Value: "5s"}}, Query: "FROM t WHERE s = ';'", QueryStart: 90,
	},
	"drop materialized view if exists a, b cascade": {
		Action: Drop, Kind: Materialized, Tag: "DROP MATERIALIZED VIEW", Names: named("a", "b"), IfExists: true, Cascade: true,
	},
	"alter table a rename to b": {Action: Rename, Kind: Either, Tag: "ALTER TABLE", Names: named("a"), NewName: "b"},
	"alter materialized view a reset (gauges)": {
		Action: SetOptions, Kind: Materialized, Tag: "ALTER MATERIALIZED VIEW", Names: named("a"), Options: []Option{{Name: "gauges", IsReset: true}},
	},
	"refresh materialized view concurrently a": {Action: Refresh, Kind: Materialized, Tag: "REFRESH MATERIALIZED VIEW", Names: named("a")},
	"create unique index if not exists i on a using hash (x, y)": {
		Action: CreateIndex, Kind: Materialized, Tag: "CREATE INDEX", Names: named("a"), IfNotExists: true,
		Index: views.Index{Name: "i", Method: "hash", Columns: []string{"x", "y"}, IsUnique: true},
	},
	"comment on column public.a.x is 'it''s'": {
		Action: CommentOnColumn, Kind: Either, Tag: "COMMENT", Names: []Name{{Schema: "public", Name: "a"}}, Column: "x", Comment: "it's",
	},
	"comment on view a is null": {Action: CommentOnView, Kind: Plain, Tag: "COMMENT", Names: named("a")},
	"SHOW VIEWS":                {Action: Show, Kind: Either, Tag: "SHOW"},
}

func TestStatementsAreRead(t *testing.T) {
	for text, want := range statements {
		if got, err := Parse(text); err != nil || !reflect.DeepEqual(got, &want) {
			t.Errorf("%s:\ngot  %+v, %v\nwant %+v", text, got, err, want)
		}
	}
}

func TestOtherStatementsAreLeftAlone(t *testing.T) {
	for _, text := range []string{
		"", ";", "SELECT 'create view'", "CREATE TABLE t AS SELECT 1", "CREATE TEMP VIEW v AS SELECT 1", "DROP TABLE t", "SHOW TABLES",
		"ALTER TABLE t ADD COLUMN x INT", "COMMENT ON TABLE t IS ''", `SHOW "views"`,
	} {
		if s, err := Parse(text); s != nil || err != nil {
			t.Errorf("%s: got %+v, %v", text, s, err)
		}
	}
}

func TestAMistakeHasItsPlace(t *testing.T) {
	for _, marked := range []string{
		"CREATE VIEW a ^SELECT 1", "CREATE VIEW a AS^", "CREATE VIEW a AS SELECT 1^; SELECT 2", "CREATE VIEW a (^) AS SELECT 1",
		"CREATE MATERIALIZED VIEW a AS SELECT 1 ^WITH NO DATA", "CREATE VIEW a WITH (key ^'x') AS SELECT 1", "DROP VIEW a ^b",
		"DROP VIEW a.b.c.d^", "ALTER VIEW a ^OWNER TO b", "CREATE INDEX ON a (x ^+ 1)", "COMMENT ON COLUMN x ^IS ''", "SHOW VIEWS ^LIKE 'a'",
	} {
		_, err := Parse(strings.Replace(marked, "^", "", 1))
		if wrong, ok := errors.AsType[*SyntaxError](err); !ok || wrong.Offset != strings.Index(marked, "^") {
			t.Errorf("%s: got %#v", marked, err)
		}
	}
}

func TestAListOfColumnsIsRead(t *testing.T) {
	if got, err := ParseColumns(` Hour,"a, ""b"""`); err != nil || !slices.Equal(got, []string{"hour", `a, "b"`}) {
		t.Errorf("got %q, %v", got, err)
	}
	for _, list := range []string{"", "a b", "a,", "a; b"} {
		if got, err := ParseColumns(list); err == nil {
			t.Errorf("%q gives %q", list, got)
		}
	}
}

func FuzzParse(f *testing.F) {
	for text := range statements {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		_, _ = ParseColumns(text)
		s, err := Parse(text)
		if wrong, ok := errors.AsType[*SyntaxError](err); ok && (wrong.Offset < 0 || wrong.Offset > len(text)) {
			t.Errorf("the error is at %d", wrong.Offset)
		}
		if s == nil {
			return
		}

		if !strings.HasPrefix(text[s.QueryStart:], s.Query) || (s.Action == Create) == (s.Query == "") {
			t.Errorf("the query is %q at %d", s.Query, s.QueryStart)
		}
		if (len(s.Names) == 0) != (s.Action == Show) {
			t.Errorf("the names are %v", s.Names)
		}
	})
}
