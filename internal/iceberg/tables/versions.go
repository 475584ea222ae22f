package tables

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/apache/iceberg-go/table"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
)

// At reads an earlier version. It returns objstore.ErrNotFound if that has been deleted.
func (t *Table) At(ctx context.Context, version int64) (*State, error) {
	location, err := t.Chain.LocationOf(ctx, version)
	if err != nil {
		return nil, err
	}
	v, err := t.Chain.At(ctx, location)
	if err != nil {
		return nil, err
	}
	return ParseState(v)
}

// Past lists the versions before a state, or none if an external catalog stores them elsewhere.
func (t *Table) Past(ctx context.Context, s *State) ([]chain.Past, error) {
	past, err := t.Chain.Past(ctx, s.ChainVersion())
	if errors.Is(err, chain.ErrElsewhere) {
		return nil, nil
	}
	return past, err
}

// HistoryProperty is the number of the oldest version that has kept its files through a full disk, an erasure or a
// repair. Of earlier versions, only the metadata files remain.
const HistoryProperty = "korvet.history-start"

// HistoryStart returns the number of the oldest version that may still be read.
func (s *State) HistoryStart() int64 {
	return s.Metadata().Properties().GetInt64(HistoryProperty, 0)
}

// WithFiles returns the past versions from HistoryStart on.
func (s *State) WithFiles(past []chain.Past) []chain.Past {
	start := s.HistoryStart()
	for len(past) > 0 && past[0].Number < start {
		past = past[1:]
	}
	return past
}

// AllowsCleanup reports whether snapshots may expire and files be deleted: see gc.enabled.
func (s *State) AllowsCleanup() bool {
	return s.Metadata().Properties().GetBool(table.GCEnabledKey, true)
}

// Expiring returns the updates that remove snapshots. Only snapshots show which sequence numbers are korvet's own, so
// the updates also record that.
func (s *State) Expiring(ids []int64) []table.Update {
	return []table.Update{
		table.NewRemoveSnapshotsUpdate(ids, false), table.NewSetPropertiesUpdate(s.CheckedProperties()),
	}
}

// SweepProperty is the time in ms until which an erasure deletes young orphans. Engines cannot add snapshots until
// then, and a commit that has checked or written its files before the property changed is a conflict.
const SweepProperty = "korvet.sweeping-until"

// ErrSwept marks a commit whose files an erasure may have taken for orphans.
var ErrSwept = fmt.Errorf("%w: an erasure is deleting the table's unreferenced files", ErrObsolete)

// CheckNotSwept returns ErrSwept if a sweep has begun or ended between two states.
func (s *State) CheckNotSwept(earlier *State) error {
	if s.Property(SweepProperty) != earlier.Property(SweepProperty) {
		return ErrSwept
	}
	return nil
}

// Sweeping reports whether an erasure may be deleting orphans.
func (s *State) Sweeping(now time.Time) bool {
	return now.UnixMilli() < s.Metadata().Properties().GetInt64(SweepProperty, 0)
}
