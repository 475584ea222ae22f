package evolve

import (
	"context"
	"fmt"
	"slices"

	"github.com/apache/iceberg-go/table"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
)

// keptUnusedSchemas is how many schemas stay that came after the last snapshot, for the engines that are writing with
// one of them. Without a limit, a polled table would keep a copy of its schema for every column.
const keptUnusedSchemas = 4

// CommitColumns gives the table the columns of a set that was read from base, ahead of the rows that need them. Any
// process may call it: it adds no snapshot and needs no fence. It reports whether the table now has other columns than
// base. Those are not the set's if another process has changed them first.
func CommitColumns(
	ctx context.Context, t *tables.Table, base *tables.State, set *typedcolumns.Set,
) (changed bool, err error) {
	err = t.WithLatest(ctx, func(s *tables.State) error {
		if s.Deleting() {
			return chain.ErrNoTable
		}
		changed = s.Schema().ID != base.Schema().ID || !s.Owns(set.Columns())
		if changed {
			return nil
		}

		settled, err := withoutNeedlessBackfill(ctx, t, s, set)
		if err != nil {
			return err
		}
		_, updates, err := s.WithColumns(settled.Columns())
		if err != nil || len(updates) == 0 {
			return err
		}
		// Not every external catalog can remove schemas.
		if unused := unusedSchemas(s); len(unused) > 0 && t.Chain.Catalog == nil {
			updates = slices.Insert(updates, 0, table.Update(table.NewRemoveSchemasUpdate(unused)))
		}

		_, err = t.Change(ctx, s, updates)
		changed = err == nil
		return err
	})
	if err != nil {
		return false, fmt.Errorf("commit columns: %w", err)
	}
	return changed, nil
}

// DeclareEmpty gives a table without rows its topic's declared columns, so that engines see them from the start.
func DeclareEmpty(ctx context.Context, t *tables.Table, base *tables.State, topic TopicSettings) error {
	declared := topic.Config.DeclaredColumns()
	if len(declared) == 0 || base.Snapshot() != 0 {
		return nil
	}

	set := base.ColumnsFor(topic.Limits, typedcolumns.Format(topic.Config.ColumnFormat()), declared)
	_, err := CommitColumns(ctx, t, base, set)
	return err
}

// withoutNeedlessBackfill lets the pending columns take over for which the table's rows have no values.
func withoutNeedlessBackfill(
	ctx context.Context, t *tables.Table, s *tables.State, set *typedcolumns.Set,
) (*typedcolumns.Set, error) {
	if s.Snapshot() == 0 {
		return set.Promoted().Pruned(func(int) bool { return false }), nil
	}
	if !slices.ContainsFunc(set.Columns(), typedcolumns.Column.IsPending) {
		return set, nil
	}

	files, err := t.Files(ctx, s)
	if err != nil {
		return nil, err
	}
	columns := s.SettledColumns()
	untyped := s.UntypedUntil()
	needsBackfill := func(f *manifest.File) bool { return f.NeedsBackfill(columns, untyped) }
	if files.Any(needsBackfill) { // a backfill may be writing the narrower column
		return set, nil
	}
	return set.WithoutBackfill(func(id int) bool {
		return !s.AddedAfterSnapshot(id) || files.Any(func(f *manifest.File) bool { return f.Counts(id) })
	}), nil
}

// unusedSchemas returns the ids of the schemas that came after the last snapshot, except the newest ones.
func unusedSchemas(s *tables.State) (ids []int) {
	m := s.Metadata()
	lastUsed := 0
	for _, one := range m.Snapshots() {
		if one.SchemaID == nil {
			return nil
		}
		lastUsed = max(lastUsed, *one.SchemaID)
	}

	for _, schema := range m.Schemas() {
		if schema.ID > lastUsed && schema.ID <= m.CurrentSchema().ID-keptUnusedSchemas {
			ids = append(ids, schema.ID)
		}
	}
	return ids
}
