package refresh

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/query/engine"
	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// change is a record for the view's topic. Its slices are valid only for the call that gets it.
type change struct {
	key, value []byte // The value of a tombstone is nil.
	origins    []byte // see originsHeader; may be nil
}

// tally counts what a comparison has found.
type tally struct {
	inserted, updated, deleted int64
	before                     int64 // the rows of the view's table; only if everything was compared
	final                      map[period]bool
}

func (t tally) changes() int64 { return t.inserted + t.updated + t.deleted }

// The first cell of a comparison's row says what the others are.
const (
	insertRow = "insert" // the key, the value and the origins
	updateRow = "update" // likewise
	deleteRow = "delete" // the key
	finalRow  = "final"  // a period that was left alone
	countRow  = "count"  // the rows of the view's table
)

// compare computes a part of the view, and passes on how its topic differs from that.
func (j *job) compare(ctx context.Context, work scope, take func(change) error) (tally, error) {
	counts := tally{final: map[period]bool{}}
	sql, definitions := j.comparison(work, j.origins(work))
	err := j.eachRow(ctx, j.query(sql, definitions), func(cells [][]byte) error {
		switch kind := string(cells[0]); kind {
		case finalRow, countRow:
			return counts.noteSummary(kind, cells[1])
		case insertRow:
			counts.inserted++
		case updateRow:
			counts.updated++
		case deleteRow:
			counts.deleted++
		}
		return take(change{key: cells[1], value: cells[2], origins: cells[3]})
	})
	return counts, err
}

func (t *tally) noteSummary(kind string, cell []byte) error {
	number, err := strconv.ParseInt(string(cell), 10, 64)
	if kind == finalRow {
		t.final[period(number)] = true
	} else {
		t.before = number
	}
	return err
}

// comparisonTemplate takes the queries for the stored rows, the final periods, the computed rows and the origins, the condition
// that a period is in scope, the error for a key that two rows have, and further rows for the result.
//
// A stored row outside the scope or in a final period is kept. It can meet a computed row only if the key lacks the time column.
const comparisonTemplate = `
WITH "stored rows" AS NOT MATERIALIZED (%[1]s),
"final periods" AS (%[2]s),
"computed rows" AS (
	SELECT key, any_value(value) AS value, any_value(period) AS period, count(*) AS copies
	FROM (%[3]s) WHERE period NOT IN (FROM "final periods") GROUP BY key
),
"differences" AS (
	SELECT coalesce(c.key, s.key) AS key, c.value, c.period, CASE
		WHEN c.copies > 1 OR (c.key IS NOT NULL AND s.is_kept) THEN error(%[6]s)
		WHEN s.is_kept OR c.value = s.value THEN NULL
		WHEN c.key IS NULL THEN '` + deleteRow + `' WHEN s.key IS NULL THEN '` + insertRow + `' ELSE '` + updateRow + `' END AS kind
	FROM "computed rows" AS c FULL JOIN (
		SELECT key, value, NOT (%[5]s) OR period IN (FROM "final periods") AS is_kept FROM "stored rows"
	) AS s ON c.key = s.key
)
SELECT kind, key, value, origins FROM "differences" LEFT JOIN (%[4]s) USING (period) WHERE kind IS NOT NULL
UNION ALL SELECT '` + finalRow + `', period::VARCHAR, NULL, NULL FROM "final periods"%[7]s`

// comparison returns the query for the differences, and the views that it needs. origins is the query for their headers.
func (j *job) comparison(work scope, origins string) (string, engine.Views) {
	definitions := j.views
	inScope := "true"
	summary := " UNION ALL SELECT '" + countRow + `', count(*)::VARCHAR, NULL, NULL FROM "stored rows"`
	if !work.isEverything {
		definitions = j.restrictedViews(work)
		inScope = "period IN " + listOf(work.periods)
		summary = ""
	}

	duplicate := "concat('several rows have the key ', left(c.key, 200), ': add columns to the key, or make the query give one row for it')"
	return fmt.Sprintf(comparisonTemplate, j.storedRows(work, inScope), j.finalPeriods(inScope), j.computedRows(inScope),
		origins, inScope, duplicate, summary), definitions
}

// computedRows returns the query for the keys, values and periods of the view's rows in scope.
func (j *job) computedRows(inScope string) string {
	layout := j.plan.layout
	rowPeriod := fmt.Sprint(nullPeriod)
	if j.plan.time != "" {
		rowPeriod = j.plan.periodOf(sqltext.Identifier(j.plan.time))
	}

	// The names come from a list, so that the expressions cannot take them for the view's columns.
	rows := fmt.Sprintf("FROM (SELECT %s, %s, %s FROM %s) AS t(key, value, period) WHERE %s",
		cmp.Or(layout.Key, "NULL"), layout.Value, rowPeriod, sqltext.Identifier(viewQuery), inScope)
	if layout.Key != "" {
		return rows
	}

	// A tombstone keeps its key for a day, so the key must not have the row's text.
	return "SELECT sha256(value) || '-' || row_number() OVER (PARTITION BY value) AS key, value, period FROM (" + rows + ")"
}

// storedRows returns the query for the keys, values, periods and origins in the view's table.
func (j *job) storedRows(work scope, inScope string) string {
	if j.own == nil {
		return "SELECT '' AS key, '' AS value, 0::BIGINT AS period, '' AS origins WHERE false"
	}

	rowPeriod := fmt.Sprint(nullPeriod)
	if j.storesTime() {
		rowPeriod = j.plan.periodOf(sqltext.Identifier(j.plan.time))
	}
	header := fmt.Sprintf(`decode(list_filter(%s, lambda "a header": struct_extract("a header", 'key') = '%s')[1].value)`,
		j.own.column(datafile.HeadersID), originsHeader)
	rows := fmt.Sprintf("FROM (SELECT decode(%s), decode(%s), %s, %s FROM %s) AS t(key, value, period, origins)",
		j.own.column(datafile.KeyID), j.own.column(datafile.ValueID), rowPeriod, header, j.own.table.SQL())

	// Only a key with the time column cannot meet a row of another period.
	if keyHasTime := len(j.plan.key) == 0 || slices.Contains(j.plan.key, j.plan.time); keyHasTime && !work.isEverything {
		rows += " WHERE " + inScope
	}
	return rows
}

// storesTime reports whether the view's table has the plan's time column, as a date or a time.
func (j *job) storesTime() bool {
	field, isColumn := j.own.table.Stored.Schema.FindFieldByName(j.plan.time)
	return isColumn && (field.Type.Type() == "date" || strings.HasPrefix(field.Type.Type(), "timestamp"))
}

func restrictedName(d driver) string { return "rows of " + d.table }

// restrictedViews returns the view's definitions, in which the drivers have fewer rows. That only saves work: the drivers keep
// all rows of the periods in scope, and the comparison ignores what the query gives for other periods.
func (j *job) restrictedViews(work scope) engine.Views {
	restricted := engine.Views{Tables: j.views.Tables}
	names := map[string]string{}
	for i, d := range j.plan.drivers {
		names[d.table] = sqltext.Identifier(restrictedName(d))
		rows := engine.Definition{Name: restrictedName(d), SQL: j.rowsIn(d, work.ledgers[i], work.periods)}
		restricted.Definitions = append(restricted.Definitions, rows)

		if !slices.ContainsFunc(j.views.Definitions, func(other engine.Definition) bool { return other.Name == d.table }) {
			alias := engine.Definition{Name: d.table, SQL: "FROM " + names[d.table], HidesTable: true}
			restricted.Definitions = append(restricted.Definitions, alias)
		}
	}

	for _, definition := range j.views.Definitions {
		var edits []sqltext.Edit
		for _, name := range sqltext.QualifiedNames(definition.SQL, sqltext.CatalogAlias(j.Namespace), j.liveNamespace()) {
			if names[name.Name] != "" && name.HasAlias {
				edits = append(edits, sqltext.Edit{Start: name.Start, End: name.End, Replacement: names[name.Name]})
			}
		}
		definition.SQL = sqltext.Apply(definition.SQL, edits).Text
		restricted.Definitions = append(restricted.Definitions, definition)
	}
	return restricted
}
