package inspect

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/notices"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/record"
)

const (
	// maxMisfitBytes bounds the text of a listed value.
	maxMisfitBytes = 80
	// sampleRecords is how many uncopied records decide the types of new columns together.
	sampleRecords = 200_000
)

var errEnoughMisfits = errors.New("the limit is reached")

// misfitScan splits records again, as the storage worker does, because tables store only counts.
type misfitScan struct {
	source *Source
	table  *Table
	query  MisfitQuery
	found  []Misfit

	set      *typedcolumns.Set // learns from the uncopied records; never committed
	columns  []typedcolumns.Column
	shredder *typedcolumns.Shredder
	cells    tables.StoredCells
}

func newMisfitScan(s *Source, t *Table, set *typedcolumns.Set, q MisfitQuery) *misfitScan {
	return &misfitScan{
		source: s, table: t, query: q, found: []Misfit{}, set: set, columns: set.Columns(), shredder: set.Shredder(),
	}
}

func (m *misfitScan) partition(ctx context.Context, p *Part) error {
	t := m.table
	start := t.found.State.TableStart(p.Partition)
	files := slices.DeleteFunc(slices.Clone(t.files.Data[p.Partition]), func(f manifest.File) bool {
		return m.isClean(&f)
	})
	m.cells = t.found.State.StoredCells()
	err := t.found.Open.RowsWithCells(ctx, t.files, files, m.cells, func(row *datafile.Row) error {
		if row.Offset < start {
			return nil
		}
		return m.check(ctx, p.Partition, row)
	})
	if err != nil {
		return err
	}

	var row datafile.Row
	return m.uncopied(ctx, p, func(r *record.Record) error {
		row.Record = *r
		return m.check(ctx, p.Partition, &row)
	})
}

// learnUncopied chooses the types of new columns from many uncopied records at once, as a live table does. The scan reads
// these records again, and reports any failure.
func (m *misfitScan) learnUncopied(ctx context.Context) {
	m.shredder.Learn(ctx, m.source.Columns.Schemas, func(yield func(*record.Record) bool) {
		left := sampleRecords
		for _, p := range m.table.Partitions {
			err := m.uncopied(ctx, &p, func(r *record.Record) error {
				left--
				if !yield(r) || left == 0 {
					return io.EOF
				}
				return nil
			})
			if err != nil {
				return
			}
		}
	})
	m.useLearned()
}

func (m *misfitScan) useLearned() {
	m.columns = m.set.Columns()
	m.shredder = m.set.Shredder()
}

// isClean reports whether a file's tally shows that it has nothing to list.
func (m *misfitScan) isClean(f *manifest.File) bool {
	misfits, counted := f.Misfits()
	for kind := range misfits.Counts {
		if m.lists(kind) {
			return false
		}
	}
	for r, n := range f.Unfilled() {
		reason, _, _ := notices.ExplainUnfilled(typedcolumns.Reason(r))
		if n > 0 && m.query.wants(reason) {
			return false
		}
	}
	return counted && !f.NeedsBackfill(m.columns, m.table.found.State.UntypedUntil())
}

// lists reports whether the query asks for a kind of value. In a column that was turned into text, the numbers are not
// the odd values.
func (m *misfitScan) lists(kind typedcolumns.Misfit) bool {
	isRetyped := func(c typedcolumns.Column) bool { return c.ID == kind.Column && c.Retyped != nil }
	if kind.Cause.AsText() && slices.ContainsFunc(m.columns, isRetyped) {
		return false
	}

	reason, _ := notices.Explain(kind.Cause)
	return m.query.wants(reason)
}

// uncopied calls do for the committed records that follow the table's end.
func (m *misfitScan) uncopied(ctx context.Context, p *Part, do func(*record.Record) error) error {
	if p.Log.Problem != "" {
		return fmt.Errorf("partition %d: %s", p.Partition, p.Log.Problem)
	}
	if p.Log.Lag == 0 {
		return nil
	}

	log := m.source.newLogReader(m.table, p, max(p.End, p.Log.Start), toStableEnd)
	err := log.each(ctx, do)
	if err == nil && log.overtaken {
		return fmt.Errorf("records of partition %d have left Redis meanwhile: repeat the command", p.Partition)
	}
	return err
}

func (m *misfitScan) check(ctx context.Context, partition int32, r *datafile.Row) error {
	if err := m.split(ctx, r); err != nil {
		return fmt.Errorf("partition %d, offset %d: %w", partition, r.Offset, err)
	}

	at := typedcolumns.Position{Partition: partition, Offset: r.Offset}
	for _, unfilled := range m.shredder.Unfilled() {
		reason, cause, _ := notices.ExplainUnfilled(unfilled)
		if m.query.wants(reason) {
			m.found = append(m.found, Misfit{Position: at, Reason: reason, Message: cause})
		}
	}
	listed := map[typedcolumns.Misfit]bool{}
	for _, v := range m.shredder.Misfits() {
		repeatsInList := v.Column != 0 && listed[v.Misfit]
		listed[v.Misfit] = true
		if m.lists(v.Misfit) && !repeatsInList {
			column, _ := notices.ColumnName(m.columns, v.Column)
			reason, message := notices.Explain(v.Cause)
			m.found = append(m.found, Misfit{at, column, excerpt(v.JSON), reason, message})
		}
	}

	if len(m.found) > m.query.Limit {
		m.found = m.found[:m.query.Limit]
		return errEnoughMisfits
	}
	return ctx.Err()
}

// split splits a record with the columns that the table will have once it has the record.
func (m *misfitScan) split(ctx context.Context, r *datafile.Row) error {
	for {
		_, err := m.shredder.SplitRow(ctx, m.source.Columns.Schemas, m.cells.Stored, r)
		if err != nil || !m.shredder.Stale() {
			return err
		}
		m.useLearned()
	}
}

func excerpt(text []byte) string {
	if len(text) <= maxMisfitBytes {
		return string(text)
	}
	return strings.ToValidUTF8(string(text[:maxMisfitBytes]), "") + "…"
}
