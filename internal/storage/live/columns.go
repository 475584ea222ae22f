package live

import (
	"context"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/iceberg/jsoncolumns"
)

// A tail learns columns as a copy does, but their field ids hold only within its own views. The table gets its ids
// later, from the storage worker.

// newColumns returns the table's typed columns with the topic's declarations, or nil if the topic has only raw values.
func (j *job) newColumns() *jsoncolumns.Set {
	config := &j.topic.Config
	if !config.RemoteTypedColumns {
		return nil
	}
	set := j.base.Columns(j.settings.Columns)
	set.SetFormat(jsoncolumns.Format(config.ColumnFormat()))
	set.Declare(config.DeclaredColumns())
	return set
}

// prepare decides whether the tail replaces the table's rows, and lets wider columns take over if it can. It runs for a
// new tail, and whenever the columns or the table's files have changed.
func (j *job) prepare(ctx context.Context) error {
	t := j.tail
	if t.prepared {
		return nil
	}
	dirty := j.dirty()
	if dirty && !t.overlay.Small() {
		return errCompacting
	}

	if !t.replacesBase && t.overlay.Small() {
		lacking, _, err := j.lacksValues(ctx)
		if err != nil {
			return err
		}
		if dirty || lacking || j.widensTable() {
			j.replaceBase()
		}
	}

	widens := slices.ContainsFunc(t.columns.Columns(), isPending)
	if widens && (t.replacesBase || !j.widensTable()) {
		inTable := map[int]bool{}
		for _, c := range t.columns.Columns() {
			inTable[c.ID] = !c.New && !t.replacesBase
		}
		t.columns = t.columns.Promoted().Pruned(func(id int) bool { return inTable[id] })
		t.dropPieces(0)
	}

	t.unfilled = nil
	if !t.overlay.Small() {
		_, absent, err := j.lacksValues(ctx)
		if err != nil {
			return err
		}
		t.unfilled = absent
	}
	t.prepared = true
	return nil
}

// dirty reports whether the table of a compacted topic may have several rows of a key.
func (j *job) dirty() bool {
	return j.topic.Config.Compact && slices.ContainsFunc(j.logs, func(log partitionLog) bool {
		from, to := j.base.Dirty(log.number)
		return max(from, log.tableStart) < to
	})
}

func (j *job) lacksValues(ctx context.Context) (lacks bool, absent map[int]bool, _ error) {
	columns := jsoncolumns.Without(jsoncolumns.Retired, j.tail.columns.Columns())
	if len(columns) == 0 {
		return false, nil, nil
	}
	return j.tail.overlay.LacksValues(ctx, jsoncolumns.Without(jsoncolumns.Pending, columns))
}

// replaceBase starts the tail again, with the table's own rows.
func (j *job) replaceBase() {
	t := j.tail
	t.dropPieces(0)
	t.replacesBase = true
	t.view = nil
	for i := range t.parts {
		if start := j.logs[i].tableStart; start < j.base.Ends[int32(i)] {
			t.parts[i].next = start
		}
	}
}

func isPending(c jsoncolumns.Column) bool { return c.Role == jsoncolumns.Pending }

// replaces reports whether a column is to take the place of another.
func replaces(pending, primary jsoncolumns.Column) bool {
	sameField := pending.Source == primary.Source && pending.Field == primary.Field
	return sameField && isPending(pending) && primary.Role == jsoncolumns.Primary
}

// widensTable reports whether a pending column lacks values that the table's rows may have.
func (j *job) widensTable() bool {
	columns := j.tail.columns.Columns()
	return slices.ContainsFunc(columns, func(pending jsoncolumns.Column) bool {
		onlyInTail := func(primary jsoncolumns.Column) bool { return replaces(pending, primary) && primary.New }
		return isPending(pending) && !slices.ContainsFunc(columns, onlyInTail)
	})
}

// shownColumns returns the typed columns of a view. A column that is being widened or filled lacks values, so it gives
// up its name. Queries that use it then fail instead of giving wrong results. awaitsCopy means that this work cannot
// begin before the tail's records are copied.
func (j *job) shownColumns() (columns []jsoncolumns.Column, awaitsCopy bool) {
	set := j.tail.columns
	if set == nil {
		set = j.base.Columns(j.settings.Columns)
	}

	columns = set.Columns()
	for i, c := range columns {
		wider := slices.IndexFunc(columns, func(pending jsoncolumns.Column) bool { return replaces(pending, c) })
		if wider < 0 && !j.tail.unfilled[c.ID] {
			continue
		}
		awaitsCopy = awaitsCopy || c.New || (wider >= 0 && columns[wider].New)

		name := c.Name + "_incomplete"
		for slices.ContainsFunc(columns, func(o jsoncolumns.Column) bool { return strings.EqualFold(o.Name, name) }) {
			name += "_"
		}
		columns[i].Name = name
	}
	return columns, awaitsCopy
}

// onlyAdds reports whether files that were written with some columns can be read with later ones as they are.
func onlyAdds(before, after []jsoncolumns.Column) bool {
	if len(after) < len(before) {
		return false
	}
	return slices.EqualFunc(before, after[:len(before)], func(a, b jsoncolumns.Column) bool {
		return a.ID == b.ID && a.Type().Equals(b.Type())
	})
}
