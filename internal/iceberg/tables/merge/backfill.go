package merge

import (
	"context"
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
)

// evolveColumns commits the pending schema changes: those in set, the promotion of pending columns that every file has,
// and the removal of retired columns that no file has. It returns base if there are none.
func evolveColumns(
	ctx context.Context, t *tables.Table, base *tables.State, fence int64, set *typedcolumns.Set, o datafile.Options,
) (*tables.State, error) {
	if s, _, err := Widen(ctx, t, base, fence, set, nil, o); s != nil || err != nil {
		return s, err
	}

	files, err := t.Files(ctx, base)
	if err != nil {
		return nil, err
	}

	// A pending column takes its field's name only when no file lacks it. Any earlier, and the rows that await the
	// backfill would turn null. The old column stays in the schema, retired, until no file has it.
	columns := set.Columns()
	untypedUntil := base.UntypedUntil()
	lacking := func(f *manifest.File) bool { return f.NeedsBackfill(columns, untypedUntil) }
	promotes := slices.ContainsFunc(columns, typedcolumns.Column.IsPending) && !files.Any(lacking)
	if promotes {
		set = set.Promoted()
	} else {
		set = set.Pruned(func(id int) bool {
			return files.Any(func(f *manifest.File) bool { return !f.ListsColumns() || f.Counts(id) })
		})
	}

	if set.Version() == 0 {
		return base, nil
	}

	change := &replacement{read: files, columns: set.Columns()}
	if promotes {
		change.blocks = lacking
		return commitPromotion(ctx, t, fence, change)
	}
	return commitReplacement(ctx, t, fence, change)
}
