package caveats

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/korvet-io/korvet/internal/iceberg/autotype"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/notices"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
)

// maxExampleRunes bounds the value in an example.
const maxExampleRunes = 60

// matcher recognizes the rows that a notice is about. It splits their records again, as the storage worker does.
type matcher struct {
	table    *table
	notice   notices.Notice
	ids      []int // of the notice's field, which has several during a backfill
	shredder *typedcolumns.Shredder
}

func newMatcher(t *table, n notices.Notice, format typedcolumns.Format) *matcher {
	m := &matcher{table: t, notice: n, ids: t.facts.FieldIDs(n), shredder: typedcolumns.NewShredder(t.facts.Columns)}
	m.shredder.Expect(format)
	return m
}

// endsWithItsRows reports whether deleting the matching rows ends the notice. A text field stays text.
func (m *matcher) endsWithItsRows() bool { return m.notice.Refuses == notices.RefusesComputing }

func (m *matcher) isAbout(kind typedcolumns.Misfit) bool {
	reason, _ := notices.Explain(kind.Cause)
	return reason == m.notice.Reason && slices.Contains(m.ids, kind.Column)
}

func (m *matcher) isAboutUnfilled(r typedcolumns.Reason) bool {
	reason, _, _ := notices.ExplainUnfilled(r)
	return reason == m.notice.Reason
}

// countIn returns how many such values or records a file's tally has.
func (m *matcher) countIn(f file) (n int64) {
	var misfits typedcolumns.Misfits
	f.AddMisfitsTo(&misfits)
	if id, family, isMixed := m.mixedField(); isMixed {
		counts := misfits.CountsOf(id)
		return counts.Held - counts.AsText[family]
	}

	for kind, count := range misfits.Counts {
		if m.isAbout(kind) {
			n += count
		}
	}

	var unfilled [typedcolumns.Reasons]int64
	f.AddUnfilledTo(&unfilled)
	for r, count := range unfilled {
		if m.isAboutUnfilled(typedcolumns.Reason(r)) {
			n += count
		}
	}
	return n
}

// mixedField returns the newest id of a text field that queries cannot order, and the family that it would have without
// its stray values. Those are its examples.
func (m *matcher) mixedField() (id int, family autotype.Family, isMixed bool) {
	if m.notice.Refuses != notices.RefusesOrdering || len(m.ids) == 0 {
		return 0, 0, false
	}
	id = slices.Max(m.ids)
	counts := m.table.facts.Misfits.CountsOf(id)
	family, isMixed = counts.Misordered()
	return id, family, isMixed
}

// markingColumns returns the map of the leftovers if it marks the matching rows of a file, so that no others are split.
func (m *matcher) markingColumns(f file) []datafile.Column {
	i := slices.IndexFunc(m.table.columns, typedcolumns.Column.HoldsLeftovers)
	if i < 0 || !m.notice.IsAboutLeftovers() || !f.has(m.table.columns[i]) {
		return nil
	}
	return []datafile.Column{m.table.columns[i].Column}
}

// match returns how many such values a row has, and the text of the first. The row has the cells of markingColumns.
func (m *matcher) match(ctx context.Context, row *datafile.Row) (n int64, value string, _ error) {
	if len(row.Cells) > 0 && !row.Cells[0].Valid {
		return 0, "", ctx.Err()
	}
	cells, _, err := m.shredder.Split(ctx, m.table.Schemas, &row.Record)
	if err != nil {
		return 0, "", err
	}

	if id, family, isMixed := m.mixedField(); isMixed {
		if stray, found := findStray(m.shredder.Typed(), cells, id, family); found {
			return 1, excerpt([]byte(strconv.Quote(string(stray)))), nil
		}
		return 0, "", ctx.Err()
	}
	if slices.ContainsFunc(m.shredder.Unfilled(), m.isAboutUnfilled) {
		return 1, excerpt(row.Value), nil
	}

	for _, misfit := range slices.Backward(m.shredder.Misfits()) {
		if m.isAbout(misfit.Misfit) {
			n++
			value = excerpt(misfit.JSON)
		}
	}
	return n, value, ctx.Err()
}

// findStray searches the cells of some fields, which repeat for each entry of a list or a map.
func findStray(fields []datafile.Column, cells []datafile.Cell, id int, family autotype.Family) (text []byte, found bool) {
	for i := 0; i < len(cells) && !found; i++ {
		switch field, cell := &fields[i%len(fields)], &cells[i]; {
		case !cell.Valid:
		case field.ID == id:
			text, found = cell.Bytes, autotype.IsStray(cell.Bytes, family)
		case len(field.Fields) > 0:
			text, found = findStray(field.Fields, cell.Items, id, family)
		}
	}
	return text, found
}

// excerpt returns the beginning of a value on one line, or "" if that is not text.
func excerpt(value []byte) string {
	text := fmt.Sprintf("%.*s", maxExampleRunes, value)
	isCut := len(text) < len(value)

	text = strings.Join(strings.Fields(text), " ")
	if !utf8.ValidString(text) || strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return ""
	}
	if isCut {
		text += "…"
	}
	return text
}
