package cleanup

import (
	"maps"
	"math"
	"time"

	"github.com/apache/iceberg-go/table"

	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/snapshot"
)

// This file decides what the branches and tags of a table keep (Iceberg spec, "Snapshot Retention Policy").

// Rules determines which snapshots each branch keeps. The table's properties history.expire.* override MaxAge and
// MinCount, and a branch's own settings override those.
type Rules struct {
	MaxAge   time.Duration // older snapshots expire
	MinCount int           // the newest snapshots that are kept regardless of age, unless they hold removed rows
	MaxCount int           // the most that are kept, unless the branch has a maximum age of its own
	MaxBytes int           // if the metadata file is larger, no branch keeps more than half of the longest history

	countChosen bool // the table or the branch has set MinCount, which then also keeps removed rows
}

// forBranch applies a table's properties and the settings of one of its branches to the rules.
func (r Rules) forBranch(m table.Metadata, branch table.SnapshotRef) Rules {
	maxAgeMs := m.Properties().GetInt64(table.MaxSnapshotAgeMsKey, r.MaxAge.Milliseconds())
	if branch.MaxSnapshotAgeMs != nil {
		maxAgeMs = *branch.MaxSnapshotAgeMs
	}
	minCount := m.Properties().GetInt(table.MinSnapshotsToKeepKey, r.MinCount)
	if branch.MinSnapshotsToKeep != nil {
		minCount = *branch.MinSnapshotsToKeep
	}

	_, hasCount := m.Properties()[table.MinSnapshotsToKeepKey]
	r.countChosen = hasCount || branch.MinSnapshotsToKeep != nil
	r.MaxAge = time.Duration(min(maxAgeMs, snapshot.Forever.Milliseconds())) * time.Millisecond
	r.MinCount = max(minCount, 1)
	r.MaxCount = max(r.MaxCount, r.MinCount)
	return r
}

// retained returns the newest part of a line of snapshots that the rules keep.
func (r Rules) retained(line snapshot.Ancestry, now time.Time) snapshot.Ancestry {
	for i, s := range line {
		young := now.Sub(time.UnixMilli(s.TimestampMs)) <= r.MaxAge
		withinLimits := i < r.MaxCount && young
		if i >= r.MinCount && !withinLimits {
			return line[:i]
		}

		// The earlier snapshots hold what this one has removed, and an idle table would keep them for ever.
		if !young && !r.countChosen && mayRemoveFiles(s) {
			return line[:i+1]
		}
	}
	return line
}

func mayRemoveFiles(s *table.Snapshot) bool {
	onlyAdds := s.Summary != nil && s.Summary.Operation == table.OpAppend
	return !onlyAdds && !snapshot.IsCheckpoint(s)
}

// expireRefs returns the refs that stay, and the updates that remove those past their maximum age.
func expireRefs(m table.Metadata, now time.Time) (refs map[string]table.SnapshotRef, updates []table.Update) {
	refs = maps.Collect(m.Refs())
	defaultAge := m.Properties().GetInt64(table.MaxRefAgeMsKey, 0)
	for name, ref := range refs {
		maxAge := defaultAge
		if ref.MaxRefAgeMs != nil {
			maxAge = *ref.MaxRefAgeMs
		}

		expires := name != table.MainBranch && maxAge > 0
		if expires && now.UnixMilli()-m.SnapshotByID(ref.SnapshotID).TimestampMs > maxAge {
			updates = append(updates, table.NewRemoveSnapshotRefUpdate(name))
			delete(refs, name)
		}
	}
	return refs, updates
}

// heads returns the snapshots that refs point to.
func heads(refs map[string]table.SnapshotRef) map[int64]bool {
	ids := map[int64]bool{}
	for _, ref := range refs {
		ids[ref.SnapshotID] = true
	}
	return ids
}

// histories returns, by name, the snapshots that each branch among refs keeps. checkpoints is how many of those are kept
// anyway, and count against MaxCount.
func (r Rules) histories(
	s *tables.State, refs map[string]table.SnapshotRef, checkpoints int, now time.Time,
) map[string]snapshot.Ancestry {
	m := s.Metadata()
	all := m.Snapshots()
	lines := map[string]snapshot.Ancestry{}
	longest := 0
	for name, ref := range refs {
		if ref.SnapshotRefType != table.BranchRef {
			continue
		}
		rules := r.forBranch(m, ref)
		rules.MaxCount -= checkpoints
		if ref.MaxSnapshotAgeMs != nil {
			rules.MaxCount = math.MaxInt
		}

		line := snapshot.Ancestors(m.SnapshotByID(ref.SnapshotID), all)
		longest = max(longest, len(line))
		lines[name] = rules.retained(line, now)
	}

	if r.MaxBytes > 0 && len(s.Raw()) > r.MaxBytes {
		limit := max(longest/2, 1)
		for name, line := range lines {
			lines[name] = line[:min(len(line), limit)]
		}
	}
	return lines
}
