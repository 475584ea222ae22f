package tables

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/apache/iceberg-go/table"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/objstore"
)

const (
	// historyProperty is the number of the oldest version whose files Shed has kept. Of earlier versions, only the
	// metadata files remain.
	historyProperty = "korvet.history-start"
	// minShedBytes is how much a table must store besides its current data files to lose its history.
	minShedBytes = 1 << 20
)

// Shed is the result of Table.Shed.
type Shed struct {
	Files int   // that were deleted
	Start int64 // no version below it has files of its own any more
}

// historyStart returns the number of the oldest version that may still be read.
func historyStart(v *chain.Version) int64 {
	return v.Metadata.Properties().GetInt64(historyProperty, 0)
}

// withFiles returns the past versions that Shed has not given up.
func withFiles(past []chain.Past, current *chain.Version) []chain.Past {
	start := historyStart(current)
	for len(past) > 0 && past[0].Number < start {
		past = past[1:]
	}
	return past
}

// Shed frees a disk that is almost full. It expires all snapshots but those of branches and tags, and deletes at once
// the files that only earlier versions refer to. Queries that still read those fail. from is the Start of an earlier
// result, or 0. A table in an external catalog is left alone.
func (t *Table) Shed(ctx context.Context, fence, from int64) (Shed, error) {
	shed, err := t.cleaner.shed(ctx, fence, from)
	if err != nil {
		return Shed{Start: from}, fmt.Errorf("give up the table's history: %w", err)
	}
	return shed, nil
}

func (c *cleaner) shed(ctx context.Context, fence, from int64) (Shed, error) {
	unchanged := Shed{Start: from}
	s, err := c.cleanable(ctx, fence)
	if err != nil || c.chain.Catalog != nil || !s.version.Metadata.Properties().GetBool(table.GCEnabledKey, true) {
		return unchanged, err
	}
	spare, err := c.spareBytes(ctx, s)
	if err != nil || spare < minShedBytes {
		return unchanged, err
	}
	if historyStart(s.version) < s.Version() {
		s, err = c.cutHistory(ctx, s)
		if err != nil {
			return unchanged, err
		}
	}
	past, err := c.chain.Past(ctx, s.version)
	if err != nil {
		return unchanged, err
	}
	files, err := c.deleteEarlier(ctx, s, past, from)
	if err != nil {
		return unchanged, err
	}
	return Shed{files, s.Version()}, c.retained.remove(ctx, c.chain, c.chain.Unusable(past))
}

// spareBytes returns the size of the table's folder without its current data files.
func (c *cleaner) spareBytes(ctx context.Context, s *State) (bytes int64, _ error) {
	files, err := c.reader.listFiles(ctx, s)
	if err != nil {
		return 0, err
	}
	for _, list := range files.Data {
		for _, f := range list {
			bytes -= f.Bytes
		}
	}
	err = c.store.List(ctx, c.chain.Location+"/", func(o objstore.Object) error {
		bytes += o.Size
		return nil
	})
	return bytes, err
}

// cutHistory commits a version that has only the snapshots of refs, and with which the table's history begins. It
// overrides the retention of branches.
func (c *cleaner) cutHistory(ctx context.Context, base *State) (*State, error) {
	m := base.version.Metadata
	refs, updates := expireRefs(m, c.chain.Now())
	updates = append(updates, removeSnapshotsExcept(m, heads(refs))...)
	properties := base.checkedProperties()
	properties[historyProperty] = strconv.FormatInt(base.Version()+1, 10)
	return c.committer.change(ctx, base, append(updates, table.NewSetPropertiesUpdate(properties)))
}

// removeSnapshotsExcept returns the updates that remove the other snapshots and their statistics.
func removeSnapshotsExcept(m table.Metadata, keep map[int64]bool) (updates []table.Update) {
	var ids []int64
	for _, s := range m.Snapshots() {
		if !keep[s.SnapshotID] {
			ids = append(ids, s.SnapshotID)
		}
	}
	if len(ids) > 0 {
		updates = append(updates, table.NewRemoveSnapshotsUpdate(ids, false))
	}
	for s := range m.Statistics() {
		if !keep[s.SnapshotID] {
			updates = append(updates, table.NewRemoveStatisticsUpdate(s.SnapshotID))
		}
	}
	return updates
}

// deleteEarlier deletes the files that only the past versions from a number on refer to.
func (c *cleaner) deleteEarlier(ctx context.Context, s *State, past []chain.Past, from int64) (int, error) {
	kept, expired := c.newReferences(ctx, false), c.newReferences(ctx, true)
	if err := kept.add(s.version.Metadata, nil); err != nil {
		return 0, err
	}
	for _, p := range past {
		if p.Number < from {
			continue
		}
		v, err := c.chain.At(ctx, p.Location)
		if errors.Is(err, chain.ErrCorrupt) && p.Number < historyStart(s.version) { // a repair has replaced it
			continue
		}
		if err != nil {
			return 0, err
		}
		if err := expired.add(v.Metadata, kept); err != nil {
			return 0, err
		}
	}
	return c.deleteOnly(ctx, expired, kept)
}
