package tables

import (
	"context"
	"maps"
	"slices"
	"strconv"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"
)

// Some engines answer count(*) from the totals in a snapshot's summary. Others leave some out, which korvet up to
// 0.4.0 took for 0 and carried forward. So only totals that go back to a count of the files are continued.

// countedProperty marks such totals in a summary.
const countedProperty = "korvet.counted"

// totals returns the counts by their names in a summary.
func (n *fileCounts) totals() map[string]*int64 {
	return map[string]*int64{
		"total-data-files":       &n.dataFiles,
		"total-records":          &n.records,
		"total-delete-files":     &n.deleteFiles,
		"total-position-deletes": &n.positions,
		"total-equality-deletes": new(int64),
		"total-files-size":       &n.bytes,
	}
}

// setTotals writes totals into a summary, unless they are nil.
func setTotals(summary iceberg.Properties, n *fileCounts) {
	if n == nil {
		return
	}
	for name, total := range n.totals() {
		summary[name] = strconv.FormatInt(*total, 10)
	}
	summary[countedProperty] = "true"
}

// countedTotals returns the totals that setTotals wrote into a snapshot's summary, or nil. s may be nil.
func countedTotals(s *table.Snapshot) *fileCounts {
	summary := orZero(orZero(s).Summary).Properties
	if summary[countedProperty] != "true" {
		return nil
	}

	n := &fileCounts{}
	for name, total := range n.totals() {
		*total = summary.GetInt64(name, -1)
		if *total < 0 {
			return nil
		}
	}
	return n
}

// contradicts reports whether a snapshot states other totals. It may leave them out.
func (n *fileCounts) contradicts(s *table.Snapshot) bool {
	for name, total := range n.totals() {
		stated, ok := orZero(s.Summary).Properties[name]
		if ok && stated != strconv.FormatInt(*total, 10) {
			return true
		}
	}
	return false
}

// totals counts the files of a state. It returns nil if that needs a manifest which cannot be read: totals are
// optional, and must not stop a copy.
func (fr *fileReader) totals(ctx context.Context, s *State) *fileCounts {
	if n := countedTotals(s.version.Metadata.CurrentSnapshot()); n != nil {
		return n
	}
	files, err := fr.listFiles(ctx, s)
	if err != nil {
		return nil
	}
	return files.totals()
}

func (f *Files) totals() *fileCounts {
	n := &fileCounts{}
	for entry := range f.entries() {
		n.add(entry)
	}
	return n
}

// totalsAfter is totals for a state with a change applied.
func (fr *fileReader) totalsAfter(ctx context.Context, s *State, change *fileChange) *fileCounts {
	n := fr.totals(ctx, s)
	if n == nil {
		return nil
	}

	counts := change.counts()
	added, removed := counts.added.totals(), counts.removed.totals()
	for name, total := range n.totals() {
		*total += *added[name] - *removed[name]
	}
	return n
}

// hasWrongTotals reports whether the current snapshot is known to misstate its totals.
func (fr *fileReader) hasWrongTotals(ctx context.Context, s *State) bool {
	current := s.version.Metadata.CurrentSnapshot()
	n := fr.totals(ctx, s)
	return current != nil && n != nil && n.contradicts(current)
}

// totals counts the files of a set.
func (s *fileSet) totals() *fileCounts {
	n := &fileCounts{}
	for _, e := range s.files {
		n.add(e.DataFile())
	}
	return n
}

// withTotals returns a copy of a snapshot, which must have a summary, with other totals.
func withTotals(s *table.Snapshot, n *fileCounts) *table.Snapshot {
	changed := *s
	changed.Summary = &table.Summary{Operation: s.Summary.Operation, Properties: iceberg.Properties{}}
	maps.Copy(changed.Summary.Properties, s.Summary.Properties)
	setTotals(changed.Summary.Properties, n)
	return &changed
}

// correctTotals returns an engine's validated updates with the right totals, which are given by snapshot id.
func correctTotals(updates table.Updates, totals map[int64]*fileCounts) table.Updates {
	updates = slices.Clone(updates)
	for i := range updates {
		for _, s := range sentSnapshots(updates[i : i+1]) {
			if n := totals[s.SnapshotID]; n != nil && n.contradicts(s) {
				updates[i] = table.NewAddSnapshotUpdate(withTotals(s, n))
			}
		}
	}
	return updates
}
