package tables

import (
	"context"
	"errors"
	"fmt"

	"github.com/apache/iceberg-go/table"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/objstore"
)

const (
	// keptVersions is how many metadata files are kept regardless of age: as many as the metadata log lists.
	keptVersions = 100
	// batchVersions bounds the work of one Reclaim.
	batchVersions = 100
)

// cleaner deletes the files that no version of the table needs any more: those of old versions (Reclaim), those of all
// earlier versions (Shed), and orphans (Sweep).
type cleaner struct {
	chain     *chain.Chain
	store     objstore.Store
	reader    *fileReader
	committer *committer
	retained  retainedVersions
}

// Reclaimed is the result of a Reclaim.
type Reclaimed struct {
	Files    int // data files, deletes, manifests and manifest lists
	Versions int // metadata files
	More     bool
}

// Reclaim deletes the metadata files that were superseded more than a day ago, and the files that only they refer to. A
// reader that opened the table within the last day therefore finds all its files. Each call does a bounded amount of
// work, and a later call deletes what a failed one left.
func (t *Table) Reclaim(ctx context.Context, fence int64) (Reclaimed, error) {
	r, err := t.cleaner.reclaim(ctx, fence)
	if err != nil {
		return r, fmt.Errorf("reclaim table files: %w", err)
	}
	return r, nil
}

func (c *cleaner) reclaim(ctx context.Context, fence int64) (r Reclaimed, err error) {
	s, err := c.cleanable(ctx, fence)
	if s == nil || err != nil {
		return r, err
	}
	past, err := c.past(ctx, s)
	if err != nil {
		return r, err
	}
	all := past
	retained := c.retained.count(all)
	past = past[retained:]
	old := c.chain.Old(past, keptVersions, batchVersions)
	if len(old) == 0 {
		return r, c.retained.remove(ctx, c.chain, all[:retained])
	}
	oldest := s.version // the oldest version that is kept with its files
	if rest := withFiles(past[len(old):], s.version); len(rest) > 0 {
		oldest, err = c.chain.At(ctx, rest[0].Location)
		if err != nil {
			return r, err
		}
	}
	kept, expired := c.newReferences(ctx, false), c.newReferences(ctx, true)
	stay := &references{lists: map[string]bool{}}
	for _, s := range append(oldest.Metadata.Snapshots(), s.version.Metadata.Snapshots()...) {
		stay.lists[objstore.Plain(s.ManifestList)] = true
	}
	for _, v := range []*chain.Version{oldest, s.version} {
		stay.lists[objstore.Plain(v.Metadata.Properties()[hiddenProperty])] = true
	}
	for _, p := range old {
		v, err := c.chain.At(ctx, p.Location)
		if errors.Is(err, chain.ErrCorrupt) && p.Number < historyStart(s.version) { // a repair has replaced it
			continue
		}
		if err != nil {
			return r, err
		}
		if err := expired.add(v.Metadata, stay); err != nil {
			return r, err
		}
	}
	var failures objstore.Failures // undeletable files become orphans, which Sweep tries again
	if len(expired.lists)+len(expired.files) > 0 {
		if err := kept.add(oldest.Metadata, nil); err != nil {
			return r, err
		}
		r.Files, err = c.deleteOnly(ctx, expired, kept)
		failures.Add(err)
		if err != nil && !errors.Is(err, objstore.ErrUndeletable) {
			return r, err
		}
	}
	r.Versions = len(old)
	r.More = len(old) == batchVersions
	failures.Add(c.retained.remove(ctx, c.chain, all[:retained+len(old)]))
	return r, failures.Err()
}

// cleanable returns the table's state if its files may be deleted, and otherwise nil. An external catalog sets
// gc.enabled=false if files may belong to more than this table's history, as Nessie does for its branches.
func (c *cleaner) cleanable(ctx context.Context, fence int64) (*State, error) {
	s, err := newestState(ctx, c.chain)
	if err != nil {
		return nil, err
	}
	if err := s.checkFence(fence); err != nil {
		return nil, err
	}
	if c.chain.Catalog != nil && !s.version.Metadata.Properties().GetBool(table.GCEnabledKey, true) {
		return nil, nil
	}
	return s, nil
}

// past lists the versions before a state, or none if an external catalog stores them elsewhere.
func (c *cleaner) past(ctx context.Context, s *State) ([]chain.Past, error) {
	past, err := c.chain.Past(ctx, s.version)
	if errors.Is(err, chain.ErrElsewhere) {
		return nil, nil
	}
	return past, err
}

// deleteOnly deletes the files in expired that neither kept nor the newest version refers to.
func (c *cleaner) deleteOnly(ctx context.Context, expired, kept *references) (int, error) {
	if err := c.addNewest(ctx, kept); err != nil {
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
	if err := c.addNewest(ctx, kept); err != nil { // there may have been commits meanwhile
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
		err := c.store.Delete(ctx, locations)
		failures.Add(err)
		if err != nil && !errors.Is(err, objstore.ErrUndeletable) {
			return n, err
		}
		n += len(locations)
	}
	return n, failures.Err()
}

// addNewest adds the newest version's references to kept.
func (c *cleaner) addNewest(ctx context.Context, kept *references) error {
	v, err := c.chain.Current(ctx)
	if err != nil {
		return err
	}
	return kept.add(v.Metadata, nil)
}
