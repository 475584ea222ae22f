package validate

import (
	"context"
	"fmt"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/keyindex"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/splitkeys"
)

// ErrOldRowReturns refuses a commit that deletes only the latest row of a key that is in several partitions.
var ErrOldRowReturns = Refused("an older row of a deleted key would return from another partition: delete by key, as in " +
	"WHERE key IN (SELECT key FROM ...)")

// checkDeletes checks the rows that a commit deletes by leading from one set of files to another.
func (v *Validator) checkDeletes(ctx context.Context, s *tables.State, before, after *FileSet) error {
	maySplitKeys := s.Compacted() && len(s.Ends) > 1
	if v.RefuseDeletes == nil && !maySplitKeys {
		return nil
	}

	removed, err := v.countRemovedRows(ctx, before, after)
	switch {
	case err != nil || removed <= 0:
		return err
	case v.RefuseDeletes != nil:
		return Refused("it deletes rows, and %w", v.RefuseDeletes)
	}
	return v.checkNoRowReturns(ctx, s, before, after)
}

// checkNoRowReturns refuses to delete a key's latest row while another partition has an older one, which would take its
// place in the live table.
func (v *Validator) checkNoRowReturns(ctx context.Context, s *tables.State, before, after *FileSet) error {
	done, err := v.turns.take(ctx)
	if err != nil {
		return err
	}
	defer done()

	was, err := v.keyVersion(ctx, s, before)
	if err != nil {
		return fmt.Errorf("%w: the table cannot be read: %w", chain.ErrConflict, err)
	}
	is, err := v.keyVersion(ctx, s, after)
	if err != nil {
		return ClassifyReadError(err)
	}

	rows, err := splitkeys.CountReturning(ctx, was, is)
	if err == nil && rows > 0 {
		return ErrOldRowReturns
	}
	return ClassifyReadError(err)
}

// keyVersion returns the records that a state would have with a set of files.
func (v *Validator) keyVersion(ctx context.Context, s *tables.State, set *FileSet) (*splitkeys.Version, error) {
	about, err := s.About()
	if err != nil {
		return nil, err
	}
	version := &splitkeys.Version{State: s, Scanner: v.scanner, Cache: keyindex.New(0).Table(""), KeyBytes: v.turns.bytes}
	for p := range about.Partitions {
		version.Starts = append(version.Starts, s.TableStart(p))
	}

	files := &manifest.Files{Data: map[int32][]manifest.File{}}
	for _, e := range set.Files {
		if err := files.Add(e); err != nil {
			return nil, err
		}
	}
	for f := range files.All() {
		if err := v.reader.LoadBounds(ctx, f); err != nil {
			return nil, err
		}
	}

	version.Listing.Files = files
	version.Listing.Hidden, err = v.reader.Hidden(ctx, s.Property(tables.HiddenProperty))
	return version, err
}
