package cleanup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/objstore"
)

const (
	// keptVersions is how many metadata files are kept for more than a day: as many as the metadata log lists.
	keptVersions = 100
	// maxVersionAge is how long those are kept after they were superseded. An idle table gets no further versions, so
	// they would otherwise keep the files of deleted rows for ever.
	maxVersionAge = 3 * 24 * time.Hour
	// batchVersions bounds the work of one Reclaim.
	batchVersions = 100
)

// Reclaimed is the result of a Reclaim.
type Reclaimed struct {
	Files    int  // data files, deletes, manifests and manifest lists
	Versions int  // metadata files
	More     bool // another call may find more to delete
}

// Reclaim deletes the metadata files that were superseded more than a day ago, and the files that only they refer to. A
// reader that opened the table within the last day therefore finds all its files. Each call does a bounded amount of
// work, and a later call deletes what a failed one left.
func Reclaim(ctx context.Context, t *tables.Table, fence int64) (Reclaimed, error) {
	r, err := reclaim(ctx, t, fence)
	if err != nil {
		return r, fmt.Errorf("reclaim table files: %w", err)
	}
	return r, nil
}

func reclaim(ctx context.Context, t *tables.Table, fence int64) (r Reclaimed, err error) {
	s, err := cleanable(ctx, t, fence)
	if s == nil || err != nil {
		return r, err
	}

	past, err := t.Past(ctx, s)
	if err != nil {
		return r, err
	}
	all := past
	retained := t.Chain.Retained(all)
	past = past[retained:]
	old := t.Chain.Old(past, min(keptVersions, countRecent(past, t.Chain.Now())), batchVersions)
	if len(old) == 0 {
		return r, t.Chain.Remove(ctx, all[:retained])
	}

	oldest := s.ChainVersion() // the oldest version that is kept with its files
	if rest := s.WithFiles(past[len(old):]); len(rest) > 0 {
		oldest, err = t.Chain.At(ctx, rest[0].Location)
		if err != nil {
			return r, err
		}
	}

	kept := newReferences(ctx, t, false)
	expired := newReferences(ctx, t, true)
	stay := &references{lists: map[string]bool{}}
	for _, s := range append(oldest.Metadata.Snapshots(), s.Metadata().Snapshots()...) {
		stay.lists[objstore.Plain(s.ManifestList)] = true
	}
	for _, v := range []*chain.Version{oldest, s.ChainVersion()} {
		stay.lists[objstore.Plain(v.Metadata.Properties()[tables.HiddenProperty])] = true
	}

	if err := expired.addPast(ctx, t, s, old, stay); err != nil {
		return r, err
	}

	var failures objstore.Failures // undeletable files become orphans, which Sweep tries again
	if len(expired.lists)+len(expired.files) > 0 {
		if err := kept.add(oldest.Metadata, nil); err != nil {
			return r, err
		}
		r.Files, err = deleteOnly(ctx, t, expired, kept)
		failures.Add(err)
		if err != nil && !errors.Is(err, objstore.ErrUndeletable) {
			return r, err
		}
	}

	r.Versions = len(old)
	r.More = len(old) == batchVersions
	failures.Add(t.Chain.Remove(ctx, all[:retained+len(old)]))
	return r, failures.Err()
}

// countRecent counts the last past versions, from the first one that was superseded within maxVersionAge.
func countRecent(past []chain.Past, now time.Time) int {
	first := slices.IndexFunc(past, func(p chain.Past) bool { return now.Sub(p.Followed) <= maxVersionAge })
	if first < 0 {
		return 0
	}
	return len(past) - first
}

// cleanable returns the table's state if its files may be deleted, and otherwise nil. An external catalog sets
// gc.enabled=false if files may belong to more than this table's history, as Nessie does for its branches.
func cleanable(ctx context.Context, t *tables.Table, fence int64) (*tables.State, error) {
	s, err := t.State(ctx)
	if err != nil {
		return nil, err
	}
	if err := s.CheckFence(fence); err != nil {
		return nil, err
	}
	if t.Chain.Catalog != nil && !s.AllowsCleanup() {
		return nil, nil
	}
	return s, nil
}

// deleteOnly deletes the files in expired that neither kept nor the newest version refers to.
func deleteOnly(ctx context.Context, t *tables.Table, expired, kept *references) (int, error) {
	if err := addNewest(ctx, t, kept); err != nil {
		return 0, err
	}

	if err := expired.readAll(kept); err != nil {
		return 0, err
	}
	if len(expired.files) > 0 {
		if err := kept.readAll(nil); err != nil {
			return 0, err
		}
	}

	if err := addNewest(ctx, t, kept); err != nil { // there may have been commits meanwhile
		return 0, err
	}
	if len(expired.files) > 0 {
		if err := kept.readAll(nil); err != nil {
			return 0, err
		}
	}

	n := 0
	var failures objstore.Failures
	files, manifests, lists := expired.only(kept)
	for _, locations := range [][]string{files, manifests, lists} {
		err := t.Chain.Store.Delete(ctx, locations)
		failures.Add(err)
		if err != nil && !errors.Is(err, objstore.ErrUndeletable) {
			return n, err
		}
		n += len(locations)
	}
	return n, failures.Err()
}

// addNewest adds the newest version's references to kept.
func addNewest(ctx context.Context, t *tables.Table, kept *references) error {
	v, err := t.Chain.Current(ctx)
	if err != nil {
		return err
	}
	return kept.add(v.Metadata, nil)
}
