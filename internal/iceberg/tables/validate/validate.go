package validate

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/scan"
	"github.com/korvet-io/korvet/internal/iceberg/tables/snapshot"
	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/util/pointer"
)

// ErrRefused means that an engine's commit makes a change that engines may not make. Retrying does not help.
var ErrRefused = errors.New("commit refused")

// Refused returns an error that wraps ErrRefused, with a reason that is formatted as by fmt.Errorf.
func Refused(format string, args ...any) error {
	return fmt.Errorf("%w: %w", ErrRefused, fmt.Errorf(format, args...))
}

// Validator checks one commit of an engine. It only reads.
type Validator struct {
	reader  *manifest.Reader
	scanner scan.Scanner
	schemas schema.Source // may be nil
	turns   *Turns

	// RefuseDeletes is the reason why the commit may not delete rows, or nil.
	RefuseDeletes error

	totals map[int64]*snapshot.Counts
}

// New returns the validator for one commit to a table.
func New(t *tables.Table, turns *Turns) *Validator {
	return &Validator{reader: t.Manifests, scanner: t.Scanner, schemas: t.Schemas, turns: turns}
}

// Totals returns the counts of the snapshots that CheckFiles has accepted, by snapshot id.
func (v *Validator) Totals() map[int64]*snapshot.Counts { return v.totals }

// CheckCommit refuses a commit that would add or change a row, remove rows without saying so, or block later
// commits. It compares the table before and after the commit, so the updates that led there do not matter.
func (v *Validator) CheckCommit(ctx context.Context, base *tables.State, after table.Metadata) error {
	added, err := v.CheckMetadata(base, after)
	if err != nil || len(added) == 0 {
		return err
	}
	return v.CheckFiles(ctx, base, base.Metadata().CurrentSnapshot(), added)
}

// CheckMetadata is the part of CheckCommit that reads no file. It returns the new snapshots, oldest first.
func (v *Validator) CheckMetadata(base *tables.State, after table.Metadata) ([]*table.Snapshot, error) {
	before := base.Metadata()
	if err := validateProperties(before.Properties(), after.Properties()); err != nil {
		return nil, err
	}

	added, err := v.validateHistory(before, after)
	if err != nil {
		return nil, err
	}
	if err := validateCounters(before, after, added); err != nil {
		return nil, err
	}
	return added, validateEncoding(base, after)
}

// CheckFiles checks every added snapshot, of which there must be one, since tags and time travel expose them all. Rows
// are compared with root, which the first one follows, and not with the parent: PyIceberg rewrites by a delete followed
// by an append.
func (v *Validator) CheckFiles(
	ctx context.Context, base *tables.State, root *table.Snapshot, added []*table.Snapshot,
) error {
	before := base.Metadata()
	original, err := ReadFileSet(ctx, v.reader, root, nil)
	if err != nil {
		return fmt.Errorf("%w: the table cannot be read: %w", chain.ErrConflict, err)
	}

	v.totals = map[int64]*snapshot.Counts{}
	parent := original
	var compared *comparison
	for _, s := range added {
		set, err := ReadFileSet(ctx, v.reader, s, parent)
		if err != nil {
			return ClassifyReadError(err)
		}
		if err := set.validateManifests(s, parent, before.DefaultPartitionSpec()); err != nil {
			return err
		}
		compared = newComparison(v, before, original.Files, set.Files)
		if err := compared.check(ctx); err != nil {
			return err
		}
		if err := v.validateOperation(ctx, s, parent, set); err != nil {
			return err
		}

		if isRollback(before, root, parent, set, s) {
			return Refused("snapshot %d returns to the manifests of an earlier snapshot: "+
				"consumers have read later records", s.SnapshotID)
		}

		v.totals[s.SnapshotID] = set.totals()
		parent = set
	}

	if err := v.checkDeletes(ctx, base, original, parent); err != nil {
		return err
	}
	return compared.checkSeen(ctx, before, original, parent)
}

// validateOperation checks that only a delete or an overwrite removes rows. Incremental readers rely on the operation.
func (v *Validator) validateOperation(ctx context.Context, s *table.Snapshot, parent, set *FileSet) error {
	operation := table.OpAppend
	if s.Summary != nil {
		operation = s.Summary.Operation
	}
	if operation == table.OpDelete || operation == table.OpOverwrite {
		return nil
	}

	removed := parent.Without(set)
	if operation != table.OpReplace && len(removed) > 0 {
		return Refused("snapshot %d claims to append but removes %s", s.SnapshotID, removed[0].FilePath())
	}

	if operation == table.OpReplace {
		rows, err := v.countRemovedRows(ctx, parent, set)
		if err == nil && rows > 0 {
			return Refused("snapshot %d claims to replace files but removes %d rows", s.SnapshotID, rows)
		}
		return err
	}

	for _, f := range set.Without(parent) {
		if f.ContentType() != iceberg.EntryContentData {
			return Refused("snapshot %d claims to append but deletes rows with %s", s.SnapshotID, f.FilePath())
		}
	}
	return nil
}

// countRemovedRows returns how many fewer rows readers see in one set of files than in another.
func (v *Validator) countRemovedRows(ctx context.Context, before, after *FileSet) (int64, error) {
	changed := map[int32]bool{}
	for _, f := range append(before.Without(after), after.Without(before)...) {
		partition, _ := manifest.PartitionOf(f)
		changed[partition] = true
	}

	was, err := v.countRows(ctx, before, changed)
	if err != nil {
		return 0, ClassifyReadError(err)
	}
	is, err := v.countRows(ctx, after, changed)
	return was - is, ClassifyReadError(err)
}

// countRows counts the rows that readers see in some partitions.
func (v *Validator) countRows(ctx context.Context, set *FileSet, partitions map[int32]bool) (rows int64, err error) {
	files := &manifest.Files{Data: map[int32][]manifest.File{}}
	for _, e := range set.Files {
		if err := files.Add(e); err != nil {
			return 0, err
		}
	}

	for p := range partitions {
		deleted, err := v.scanner.DeletedRows(ctx, files, files.Data[p])
		if err != nil {
			return 0, err
		}
		for _, f := range files.Data[p] {
			rows += f.Rows - deleted[f.Location].Count()
		}
	}
	return rows, nil
}

// isRollback reports whether a snapshot drops files by reusing old manifests only. An engine that deletes files writes
// a new manifest, or a new, empty manifest list; a caller without access to the store can do neither.
func isRollback(before table.Metadata, root *table.Snapshot, parent, set *FileSet, s *table.Snapshot) bool {
	if len(parent.Without(set)) == 0 {
		return false
	}

	newest := before.LastSequenceNumber()
	overtaken := root != nil && root.SnapshotID != pointer.OrZero(before.CurrentSnapshot()).SnapshotID
	if overtaken {
		newest = root.SequenceNumber
	}

	for _, m := range set.manifests {
		if m.SequenceNum() > newest {
			return false
		}
	}

	return len(set.manifests) > 0 || slices.ContainsFunc(before.Snapshots(), func(old table.Snapshot) bool {
		return manifest.SameLocation(old.ManifestList, s.ManifestList)
	})
}
