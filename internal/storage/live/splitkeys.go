package live

import (
	"context"

	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/splitkeys"
)

// splitIndex is a table's outdated rows in the cache. It outlives the tails, because it is small and takes a read of all
// keys to rebuild.
type splitIndex struct {
	*splitkeys.Index
	weight int64
}

// maySplitKeys reports whether a key can have a latest record in each of several partitions.
func (j *job) maySplitKeys() bool { return j.topic.Config.Compact && len(j.logs) > 1 }

// findOutdated hides the table's rows whose keys have a later record in another of its partitions.
func (j *job) findOutdated(ctx context.Context) error {
	t := j.tail
	if t.split != nil || !j.maySplitKeys() {
		return nil
	}
	version, err := j.keyVersion(ctx)
	if err != nil {
		return err
	}

	index := &splitkeys.Index{}
	if !t.replacesBase {
		index = j.takeSplitIndex(j.entry.Location)
		defer j.putSplitIndex(j.entry.Location, index)
	}
	if err := index.Update(ctx, version); err != nil {
		return err
	}
	if err := t.overlay.HideRows(ctx, index.Outdated()); err != nil {
		return err
	}

	t.split = index.Clone()
	return nil
}

// compareWithTable compares some of the tail's records with the table's other partitions, and hides the table's rows
// that become outdated.
func (j *job) compareWithTable(ctx context.Context, keys *splitkeys.Keys) error {
	t := j.tail
	if !j.maySplitKeys() || !t.split.MayShareKeys(keys) {
		return nil
	}
	version, err := j.keyVersion(ctx)
	if err != nil {
		return err
	}

	outdated, err := t.split.Compare(ctx, version, keys)
	if err != nil {
		return err
	}
	return t.overlay.HideRows(ctx, outdated) // It sends no request, since keyVersion has listed the files.
}

// keyVersion returns the table's records that are not in the pieces.
func (j *job) keyVersion(ctx context.Context) (_ *splitkeys.Version, err error) {
	v := &splitkeys.Version{
		State: j.base, Scanner: j.table.Scanner, Cache: j.index.Table(j.entry.Location), KeyBytes: j.settings.keyBytes(),
	}
	for i := range j.logs {
		v.Starts = append(v.Starts, j.logs[i].tableStart)
	}

	v.Listing.Files, err = j.tail.overlay.Files(ctx)
	if err != nil {
		return nil, err
	}
	if j.tail.replacesBase {
		v.Listing.Files = &manifest.Files{}
	}

	v.Listing.Hidden, err = j.table.Hidden(ctx, j.base)
	return v, err
}

// takeSplitIndex removes a table's index from the cache, or returns an empty one.
func (l *Tables) takeSplitIndex(location string) *splitkeys.Index {
	l.mu.Lock()
	defer l.mu.Unlock()
	cached, isCached := l.splits.Get(location)
	if !isCached {
		return &splitkeys.Index{}
	}
	l.splits.Remove(location)
	return cached.Index
}

func (l *Tables) putSplitIndex(location string, index *splitkeys.Index) {
	cached := splitIndex{index, index.Weight()}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.splits.Add(location, cached)
}
