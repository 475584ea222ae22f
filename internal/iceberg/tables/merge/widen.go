package merge

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/commit"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/rewrite"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
)

// A column that must become wider, such as a long that meets 19.99, is replaced by a pending column, which is filled
// from the raw values. Package typedcolumns chooses the type. There are two ways to fill the column:
//
//   - A small table is rewritten whole by Widen, before the append that needs the column. One commit takes it from the
//     old type to the new. This is the common case, since most types settle with the first records.
//   - In a large table that would hold up copying for too long. The append goes ahead with both columns, Run backfills
//     the old files in steps, and evolveColumns gives the pending column its name after the last one.
//
// Widen is only a shortcut. If it takes too long, cannot read a file or loses a race, it changes nothing and leaves the
// work to Run.

const (
	// widenTimeout limits the widening of a small table, because copying waits for it.
	widenTimeout = 5 * time.Second
	widenThreads = 8
)

// MayAwaitBackfill reports, without a request, whether Widen may have work for a set that was read from the state.
// Besides pending columns, those that evolve.CommitColumns has added count: rows of an earlier format may have their
// fields.
func MayAwaitBackfill(s *tables.State, set *typedcolumns.Set) bool {
	committedAhead := func(c typedcolumns.Column) bool { return !c.New && s.AddedAfterSnapshot(c.ID) }
	return AwaitsWidening(s, set) || (s.Snapshot() != 0 && slices.ContainsFunc(set.Columns(), committedAhead))
}

// AwaitsWidening reports whether a set has a pending column whose backfill has not begun.
func AwaitsWidening(s *tables.State, set *typedcolumns.Set) bool {
	return slices.ContainsFunc(set.Columns(), func(c typedcolumns.Column) bool {
		return c.IsPending() && s.AddedAfterSnapshot(c.ID)
	})
}

// Review has a set change its types as the counts call for: those of a state's files, and of incoming
// ones that were written with the set.
func Review(
	ctx context.Context, t *tables.Table, s *tables.State, set *typedcolumns.Set, incoming []manifest.Added,
) error {
	if set == nil {
		return nil
	}
	files, err := t.Files(ctx, s)
	if err != nil {
		return err
	}

	counts, complete := tables.Census(files, s, set)
	if !complete {
		return nil
	}
	for _, a := range incoming {
		if a.Tally != nil {
			counts.Add(&a.Tally.Misfits)
		}
	}
	set.Review(&counts)
	return nil
}

// Widen changes the types of a small table's columns and backfills them in one commit, if base awaits that.
// incoming are files that were written with set and are about to be appended: Widen deletes them and returns
// replacements with the columns of the new state. A nil state without an error means that nothing was changed, and that
// the backfill is left to Run.
func Widen(
	ctx context.Context, t *tables.Table, base *tables.State, fence int64, set *typedcolumns.Set,
	incoming []manifest.Added, o datafile.Options,
) (*tables.State, []manifest.Added, error) {
	if !MayAwaitBackfill(base, set) {
		return nil, nil, nil
	}

	files, err := t.Files(ctx, base)
	if err != nil {
		return nil, nil, nil // appending does not depend on the old files; Run reports the failure
	}

	change := replacement{base: base, read: files, blocks: func(*manifest.File) bool { return true }}
	var groups []rewrite.Group
	for _, a := range incoming {
		f := manifest.File{
			Location: a.Location, Partition: a.Partition, Rows: a.Rows, Bytes: a.Bytes, First: a.FirstOffset,
			Last: a.LastOffset,
		}
		groups = append(groups, rewrite.Group{Partition: a.Partition, Files: []manifest.File{f}})
	}
	for p, list := range files.Data {
		groups = append(groups, rewrite.Group{Partition: p, Files: list})
		change.sources = append(change.sources, list...)
	}

	// This commit removes the replaced columns from the schema. A row that has lost its raw value cannot be converted
	// again, and still needs its old cell.
	if !small(groups) || files.Any(base.MayLackValues) {
		return nil, nil, nil
	}
	if lacks, _ := tables.LacksValues(files, base, set.Format()); !lacks && !AwaitsWidening(base, set) {
		return nil, nil, nil
	}

	written, set := rewritePromoted(ctx, t, files, groups, set, o)
	if set == nil {
		return nil, nil, nil
	}

	// The commit has only the table's own files. The caller appends the incoming ones afterwards, in a pure append,
	// which incremental readers do not skip.
	replacements := written[:len(incoming)]
	for i, a := range incoming {
		replacements[i].End = a.End
		replacements[i].Epochs = a.Epochs
		replacements[i].Transactional = a.Transactional
	}
	change.written = written[len(incoming):]
	change.columns = set.Columns()

	s, err := commitReplacement(ctx, t, fence, &change)
	if err != nil {
		commit.Discard(ctx, t, replacements)
		if errors.Is(err, tables.ErrObsolete) {
			return nil, nil, nil
		}
		return nil, nil, fmt.Errorf("widen columns: %w", err)
	}

	commit.Discard(ctx, t, incoming)
	return s, replacements, nil
}

func small(groups []rewrite.Group) bool {
	var files, rows, bytes int64
	for _, g := range groups {
		for _, f := range g.Files {
			files++
			rows += f.Rows
			bytes += f.Bytes
		}
	}
	return tables.IsSmall(files, rows, bytes)
}

// rewritePromoted writes one file for each group that has rows, and returns the files and their final columns. It
// starts again if old values need even wider columns. On failure it returns nil, and the background backfill reports
// any lasting cause.
func rewritePromoted(
	ctx context.Context, t *tables.Table, files *manifest.Files, groups []rewrite.Group, set *typedcolumns.Set,
	o datafile.Options,
) ([]manifest.Added, *typedcolumns.Set) {
	ctx, cancel := context.WithTimeout(ctx, widenTimeout)
	defer cancel()

	for {
		set = set.Promoted().Pruned(func(int) bool { return false })
		version := set.Version()
		w := &rewrite.Writer{Table: t, Columns: rewrite.LearningColumns(nil, set), Options: o}
		written, err := w.WriteGroups(ctx, files, groups, widenThreads)
		if err != nil {
			return nil, nil
		}
		if set.Version() == version {
			return written, set
		}
		commit.Discard(ctx, t, written)
	}
}
