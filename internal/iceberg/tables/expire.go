package tables

import (
	"context"
	"fmt"
	"time"

	"github.com/apache/iceberg-go/table"
)

// Rules determines which snapshots a table keeps. The table properties history.expire.max-snapshot-age-ms and
// history.expire.min-snapshots-to-keep override MaxAge and MinCount.
type Rules struct {
	MaxAge   time.Duration // older snapshots expire
	MinCount int           // the newest snapshots that are kept regardless of age
	MaxCount int           // the most that are kept regardless of age
	MaxBytes int           // if the metadata file is larger, the older half of the snapshots expires
}

// Expire removes snapshots from the table's history and returns their number. It also adds a checkpoint when one is
// due. It changes only metadata, and returns base if there is too little to do. Snapshots of branches and tags stay
// until those pass their max-ref-age-ms. Reclaim deletes the files later, once they are unreferenced and no reader can
// be using them.
func (t *Table) Expire(ctx context.Context, base *State, fence int64, r Rules) (*State, int, error) {
	if err := base.checkFence(fence); err != nil {
		return nil, 0, fmt.Errorf("expire snapshots: %w", err)
	}
	m := base.version.Metadata
	if !m.Properties().GetBool(table.GCEnabledKey, true) {
		return base, 0, nil
	}
	now := t.chain.Now()
	r = r.forTable(m)
	keep, updates := expireRefs(m, now)
	kept := checkpoints(m, r, now)
	for _, s := range kept {
		keep[s.SnapshotID] = true
	}
	ids, due := expired(m, r.besides(len(kept), base), keep, now)
	checkpoint := checkpointDue(m, r, kept, due, now)
	guarded := len(guardUpdates(m, m)) == 0
	if !due && !checkpoint && len(updates) == 0 && guarded {
		return base, 0, nil
	}

	if len(ids) > 0 {
		updates = append(updates, base.expiring(ids)...)
	}
	var s *State
	var err error
	if checkpoint {
		s, err = t.committer.commitCheckpoint(ctx, base, fence, updates)
	} else {
		s, err = t.committer.change(ctx, base, updates)
	}
	if err != nil {
		return nil, 0, fmt.Errorf("expire snapshots: %w", err)
	}
	return s, len(ids), nil
}

// expiring returns the updates that remove snapshots. Only snapshots show which sequence numbers are korvet's own, so
// the updates also record that.
func (s *State) expiring(ids []int64) []table.Update {
	return []table.Update{table.NewRemoveSnapshotsUpdate(ids, false), table.NewSetPropertiesUpdate(s.checkedProperties())}
}

// forever stands for ages that a time.Duration cannot hold, such as Java's Long.MAX_VALUE.
const forever = 100 * 365 * 24 * time.Hour

// expireRefs returns the snapshots that refs keep, and the updates that remove the refs past their maximum age (Iceberg
// spec, "Snapshot Retention Policy").
func expireRefs(m table.Metadata, now time.Time) (keep map[int64]bool, updates []table.Update) {
	keep = map[int64]bool{}
	defaultAge := m.Properties().GetInt64(table.MaxRefAgeMsKey, 0)
	for name, ref := range m.Refs() {
		maxAge := defaultAge
		if ref.MaxRefAgeMs != nil {
			maxAge = *ref.MaxRefAgeMs
		}
		if name != table.MainBranch && maxAge > 0 &&
			now.UnixMilli()-m.SnapshotByID(ref.SnapshotID).TimestampMs > maxAge {
			updates = append(updates, table.NewRemoveSnapshotRefUpdate(name))
		} else {
			keep[ref.SnapshotID] = true
		}
	}
	return keep, updates
}

// forTable applies a table's properties to the rules.
func (r Rules) forTable(m table.Metadata) Rules {
	p := m.Properties()
	maxAgeMs := p.GetInt64(table.MaxSnapshotAgeMsKey, r.MaxAge.Milliseconds())
	r.MaxAge = time.Duration(min(maxAgeMs, forever.Milliseconds())) * time.Millisecond
	r.MinCount = max(p.GetInt(table.MinSnapshotsToKeepKey, r.MinCount), 1)
	r.MaxCount = max(r.MaxCount, r.MinCount)
	return r
}

// besides returns the rules for the snapshots that are not checkpoints, given the size of the metadata file.
func (r Rules) besides(checkpoints int, s *State) Rules {
	r.MaxCount -= checkpoints
	if r.MaxBytes > 0 && len(s.version.Raw) > r.MaxBytes {
		count := len(s.version.Metadata.Snapshots())
		r.MaxCount = max((count-checkpoints)/2, 1)
		r.MinCount = min(r.MinCount, r.MaxCount)
	}
	return r
}

// retained returns the newest part of a line of snapshots that the rules keep.
func (r Rules) retained(line ancestry, now time.Time) ancestry {
	for i, s := range line {
		withinLimits := i < r.MaxCount && now.Sub(time.UnixMilli(s.TimestampMs)) <= r.MaxAge
		if i >= r.MinCount && !withinLimits {
			return line[:i]
		}
	}
	return line
}

// expired returns the snapshots to remove, and whether that is worth a commit: they are a tenth of the snapshots that
// are not checkpoints, or one of them is an hour overdue or lies behind a gap in the history.
func expired(m table.Metadata, r Rules, keep map[int64]bool, now time.Time) (ids []int64, due bool) {
	all := m.Snapshots()
	line := ancestors(m.CurrentSnapshot(), all)
	retained := r.retained(line, now)
	for _, s := range retained {
		keep[s.SnapshotID] = true
	}

	others := 0
	for _, s := range all {
		if !isCheckpoint(&s) {
			others++
		}
		age := now.Sub(time.UnixMilli(s.TimestampMs))
		// A reverted truncation, for example, lies beside the retained line and not behind it.
		besideLine := !isCheckpoint(&s) && !retained.strands(&s)
		if keep[s.SnapshotID] || besideLine && age <= r.MaxAge {
			continue
		}
		ids = append(ids, s.SnapshotID)
		due = due || age > r.MaxAge+time.Hour || line.strands(&s)
	}
	return ids, len(ids) > 0 && (due || len(ids)*10 >= others)
}
