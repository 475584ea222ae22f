package refresh

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/iceberg/tables/overlay"
	"github.com/korvet-io/korvet/internal/query/engine"
	"github.com/korvet-io/korvet/internal/query/periods"
	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// ledger describes the rows that a driver has in each period.
type ledger map[period]entry

// entry describes some rows of a driver. The zero value has none.
type entry struct {
	rows int64
	// valued counts the rows whose field is not NULL. If there are some, their values lie in span.
	valued int64
	span   span
}

// span is a range of a field's values, with both ends. Times are in Unix µs.
type span struct{ low, high int64 }

func (e entry) plus(other entry) entry {
	sum := entry{rows: e.rows + other.rows, valued: e.valued + other.valued, span: e.span}
	switch {
	case e.valued == 0:
		sum.span = other.span
	case other.valued > 0:
		sum.span = span{min(e.span.low, other.span.low), max(e.span.high, other.span.high)}
	}
	return sum
}

func (l ledger) rows() (rows int64) {
	for _, e := range l {
		rows += e.rows
	}
	return rows
}

// periodOf returns the SQL for the period of a value of the time column.
func (p *plan) periodOf(value string) string {
	if !p.isRollup {
		value = "date_trunc('hour', make_timestamp(epoch_us(" + value + ")))"
	}
	return fmt.Sprintf("coalesce(epoch_us(%s), %d)", value, nullPeriod)
}

// number returns the SQL for a driver's field as an integer with the same order, or "" if it has none.
func (d driver) number() string {
	switch {
	case periods.IsTime(d.FieldType):
		return "epoch_us(" + d.Field + ")"
	case d.FieldType == "BIGINT" || d.FieldType == "INTEGER":
		return d.Field
	}
	return ""
}

// within returns the condition that a driver's field lies in a span. It compares with constants, so that DuckDB skips files.
func (d driver) within(s span) string {
	if periods.IsTime(d.FieldType) {
		return d.Field + " BETWEEN " + timeLiteral(s.low) + " AND " + timeLiteral(s.high)
	}
	return fmt.Sprintf("%s BETWEEN %d AND %d", d.Field, s.low, s.high)
}

// timeLiteral returns a constant that DuckDB takes for a date or for either kind of timestamp, in UTC.
func timeLiteral(micros int64) string {
	return sqltext.Literal(time.UnixMicro(micros).UTC().Format("2006-01-02 15:04:05.999999"))
}

// readLedger counts the rows of a driver that meet a condition. It stops after more than maxPeriods.
func (j *job) readLedger(ctx context.Context, d driver, condition string) (ledger, error) {
	sql := fmt.Sprintf("SELECT %s, count(*), count(%s), coalesce(min(%[2]s), 0), coalesce(max(%[2]s), 0) FROM %s WHERE %s GROUP BY 1 LIMIT %d",
		j.plan.periodOf(d.ValueInUTC()), cmp.Or(d.number(), "0"), j.tableSQL(d.table), condition, maxPeriods+1)

	l := ledger{}
	err := j.eachRow(ctx, j.query(sql, engine.Views{}), func(cells [][]byte) error {
		n, err := integers(cells)
		if err == nil {
			l[period(n[0])] = entry{rows: n[1], valued: n[2], span: span{n[3], n[4]}}
		}
		return err
	})
	return l, err
}

func (j *job) countRows(ctx context.Context, table string) (rows int64, _ error) {
	err := j.eachRow(ctx, j.query("SELECT count(*) FROM "+j.tableSQL(table), engine.Views{}), func(cells [][]byte) (err error) {
		rows, err = strconv.ParseInt(string(cells[0]), 10, 64)
		return err
	})
	return rows, err
}

func integers(cells [][]byte) (numbers []int64, _ error) {
	for _, cell := range cells {
		number, err := strconv.ParseInt(string(cell), 10, 64)
		if err != nil {
			return nil, fmt.Errorf("read a count: %w", err)
		}
		numbers = append(numbers, number)
	}
	return numbers, nil
}

// isAfter returns the condition that a row was appended since an earlier position, or "" if none was. Its first term lets
// DuckDB skip the older files.
func (s *source) isAfter(before overlay.Position) string {
	var ends []int64
	var cases string
	for partition, log := range s.position.Logs {
		if end := before.Logs[partition].End; log.End > end {
			ends = append(ends, end)
			cases += fmt.Sprintf(" WHEN %d THEN %s >= %d", partition, s.offset(), end)
		}
	}
	if len(ends) == 0 {
		return ""
	}
	return fmt.Sprintf("%s >= %d AND CASE %s%s END", s.offset(), slices.Min(ends), s.partition(), cases)
}

// maxScans bounds the ranges in which a driver is read. Each has its own scan, since DuckDB skips no files for an OR.
const maxScans = 4

// rowsIn returns a query for a driver's rows in some periods, and perhaps others.
func (j *job) rowsIn(d driver, l ledger, wanted map[period]bool) string {
	all := "FROM " + j.tableSQL(d.table) + " WHERE "
	if d.number() == "" {
		return all + j.plan.periodOf(d.ValueInUTC()) + " IN " + listOf(wanted)
	}

	var spans []span
	hasNulls := false
	for p := range wanted {
		e := l[p]
		hasNulls = hasNulls || e.valued < e.rows
		if e.valued > 0 {
			spans = append(spans, e.span)
		}
	}

	var scans []string
	for _, s := range cover(spans, maxScans) {
		scans = append(scans, all+d.within(s))
	}
	if hasNulls {
		scans = append(scans, all+d.Field+" IS NULL")
	}
	if len(scans) == 0 {
		return all + "false"
	}
	return strings.Join(scans, " UNION ALL ")
}

// cover returns at most some spans that contain the given ones and do not overlap. It keeps the widest gaps.
func cover(spans []span, most int) (merged []span) {
	slices.SortFunc(spans, func(a, b span) int { return cmp.Compare(a.low, b.low) })
	for _, s := range spans {
		if last := len(merged) - 1; last >= 0 && s.low <= merged[last].high {
			merged[last].high = max(merged[last].high, s.high)
		} else {
			merged = append(merged, s)
		}
	}

	gap := func(i int) uint64 { return uint64(merged[i].low) - uint64(merged[i-1].high) }
	for len(merged) > most {
		narrowest := 1
		for i := 2; i < len(merged); i++ {
			if gap(i) < gap(narrowest) {
				narrowest = i
			}
		}
		merged[narrowest-1].high = merged[narrowest].high
		merged = slices.Delete(merged, narrowest, narrowest+1)
	}
	return merged
}

// listOf returns some periods for IN. There must be one at least.
func listOf(set map[period]bool) string {
	var texts []string
	for p := range set {
		texts = append(texts, strconv.FormatInt(int64(p), 10))
	}
	return "(" + strings.Join(texts, ", ") + ")"
}
