package life

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
)

// A period has periodLength records by their numbers. Every fifth record is lateBy periods late.
const periodLength, lateBy = 100, 3

func periodOf(n int64) int64 {
	if n%5 == 0 {
		return n / periodLength
	}
	return n/periodLength + lateBy
}

// The views of a topic. The copy has the column n in whichever type the topic's table has declared for it.
func (t *topic) plainView() string  { return t.name + "_rows" }
func (t *topic) copyView() string   { return t.name + "_copy" }
func (t *topic) rollupView() string { return t.name + "_sums" }

func (t *topic) viewStatements() []string {
	hour := fmt.Sprintf("to_timestamp(3600 * (n::BIGINT // %d + CASE WHEN n::BIGINT %% 5 = 0 THEN 0 ELSE %d END))", periodLength, lateBy)
	return []string{
		fmt.Sprintf("CREATE VIEW IF NOT EXISTS %s AS SELECT n, customer FROM %s WHERE n IS NOT NULL", t.plainView(), t.name),
		fmt.Sprintf("CREATE MATERIALIZED VIEW IF NOT EXISTS %s WITH (refresh = '2s') AS FROM %s", t.copyView(), t.plainView()),
		fmt.Sprintf("CREATE MATERIALIZED VIEW IF NOT EXISTS %s WITH (key = 'hour', refresh = '2s') AS "+
			"SELECT %s AS hour, count(*) AS records, sum(n::BIGINT) AS total FROM %s GROUP BY 1", t.rollupView(), hour, t.plainView()),
	}
}

func (w *world) ensureViews(t *topic) error {
	if t.hasViews {
		return nil
	}

	for _, statement := range t.viewStatements() {
		if _, err := w.query(statement, nil); err != nil {
			return err
		}
	}
	t.hasViews = true
	return nil
}

func (w *world) change(statement string) {
	w.t.Helper()
	w.t.Log("    ", statement)
	w.await(statement, func() error {
		_, err := w.query(statement, nil)
		return err
	})
}

// replaceView gives the copy another key, another column or both.
func (w *world) replaceView(t *topic, r *rand.Rand) {
	w.ensureTiered(t)
	w.await("the views of "+t.name, func() error { return w.ensureViews(t) })
	w.change(fmt.Sprintf("CREATE OR REPLACE MATERIALIZED VIEW %s WITH (refresh = '2s'%s) AS SELECT *%s FROM %s",
		t.copyView(), pick(r, "", ", key = 'n'"), pick(r, "", ", [n] AS list", ", {'n': n} AS nested"), t.plainView()))
}

// dropRollup precedes the deletion of a topic. A rollup with final periods would refuse the next topic of that name.
func (w *world) dropRollup(t *topic) { w.change("DROP MATERIALIZED VIEW IF EXISTS " + t.rollupView()) }

// noteExpiry raises finalBelow above every record that retention, and not DeleteRecords, may have removed.
func (w *world) noteExpiry(t *topic) {
	for _, p := range t.partitions {
		if p.tableStart <= p.trimmed {
			continue
		}

		newest := w.traffic.sent
		if i := slices.IndexFunc(p.records, func(r record) bool { return r.offset >= p.tableStart }); i >= 0 {
			newest = p.records[i].n
		}
		t.finalBelow = max(t.finalBelow, newest/periodLength+lateBy+2) // Several producers share a partition.
	}
}

// compareViews takes the model's records that the live table has. The model leaves some to korvet's choice.
func (w *world) compareViews(t *topic, records []record) error {
	if !slices.Contains(allTopics, t.name) {
		return nil
	}
	if err := w.ensureViews(t); err != nil {
		return err
	}
	w.noteExpiry(t)

	copied, sums := t.expectViews(records)
	return worst([]error{
		w.compareView(t.copyView(), "SELECT n::BIGINT, customer FROM "+t.copyView(), copied),
		w.compareView(t.rollupView(), fmt.Sprintf("SELECT epoch(hour)::BIGINT // 3600 AS period, records, total FROM %s WHERE period >= %d",
			t.rollupView(), t.finalBelow), sums),
	})
}

// recordsOf returns the model's records that are among a partition's rows.
func (p *partition) recordsOf(rows []row) (records []record) {
	for _, r := range p.records {
		_, isRow := slices.BinarySearchFunc(rows, r.offset, func(row row, offset int64) int { return cmp.Compare(row.offset, offset) })
		if isRow && !r.tombstone {
			records = append(records, r)
		}
	}
	return records
}

// expectViews computes the views' queries.
func (t *topic) expectViews(records []record) (copied, sums []string) {
	type sum struct{ records, total int64 }
	periods := map[int64]sum{}
	for _, r := range records {
		copied = append(copied, fmt.Sprint(r.n, " ", r.customer))
		s := periods[periodOf(r.n)]
		periods[periodOf(r.n)] = sum{s.records + 1, s.total + r.n}
	}

	maps.DeleteFunc(periods, func(period int64, _ sum) bool { return period < t.finalBelow })
	for period, s := range periods {
		sums = append(sums, fmt.Sprint(period, s.records, s.total))
	}
	return copied, sums
}

// compareView asks for a refresh only if the view is failing, because it would then pause for up to half a minute.
func (w *world) compareView(name, query string, want []string) error {
	table, err := w.query(query, nil)
	if err != nil {
		return err
	}

	var got []string
	for cells := range table.Cells() {
		var texts []string
		for _, cell := range cells {
			texts = append(texts, cell.Text())
		}
		got = append(got, strings.Join(texts, " "))
	}
	slices.Sort(got)
	slices.Sort(want)
	if slices.Equal(got, want) {
		return nil
	}

	if w.isFailing(name) {
		if _, err := w.query("REFRESH MATERIALIZED VIEW "+name, nil); err != nil {
			return err
		}
	}
	differ := func(a, b []string) []string {
		return slices.DeleteFunc(slices.Clone(a), func(row string) bool {
			_, found := slices.BinarySearch(b, row)
			return found
		})
	}
	return pending("the view %s has %d rows of %d: it lacks %.500s, and adds %.500s", name, len(got), len(want),
		fmt.Sprint(differ(want, got)), fmt.Sprint(differ(got, want)))
}

func (w *world) isFailing(view string) bool {
	table, err := w.query("SHOW VIEWS", nil)
	if err != nil {
		return false
	}
	for cells := range table.Cells() {
		if cells[0].Text() == view {
			return !cells[len(cells)-1].IsNull()
		}
	}
	return false
}
