package chain

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/apache/iceberg-go/table"
)

// catalogAttempts bounds how often a commit is sent while the catalog reports conflicts but the requirements hold.
const catalogAttempts = 3

// commitExternal commits to the external catalog. want is base with the updates applied.
//
// The catalog's error does not show the outcome: an SDK or proxy that repeats a request after a lost response gets a
// conflict with its own first attempt. Callers delete files after ErrConflict, so that error needs proof from a reload.
func (c *Chain) commitExternal(
	ctx context.Context, base table.Metadata, updates []table.Update, want table.Metadata,
) (*Version, error) {
	required := requirements(base)
	for attempt := 1; ; attempt++ {
		began := c.Now()
		m, location, err := c.Catalog.Commit(ctx, required, updates)
		if err == nil {
			return externalVersion(m, location, began)
		}
		if attempt == 1 && errors.Is(err, ErrNotSent) {
			return nil, err
		}
		// Errors are not wrapped from here on, so that an unproven conflict does not match ErrConflict.
		current, loadErr := c.loadExternal(ctx)
		if loadErr != nil {
			return nil, errors.Join(fmt.Errorf("outcome unknown: %v; reload: %v", err, loadErr), ctx.Err())
		}
		now := current.Metadata
		superseded := slices.ContainsFunc(required, func(r table.Requirement) bool { return r.Validate(now) != nil })
		switch {
		case applied(base, want, now):
			return current, nil
		case superseded && !mayHaveExpired(base, want, now):
			return nil, fmt.Errorf("%w: %v", ErrConflict, err)
		case superseded || attempt == catalogAttempts || !errors.Is(err, ErrConflict):
			return nil, fmt.Errorf("outcome unknown: %v", err)
		}
	}
}

// requirements pin the identity, the snapshot and the columns that a commit was planned on.
func requirements(base table.Metadata) []table.Requirement {
	var current *int64
	if s := base.CurrentSnapshot(); s != nil {
		current = &s.SnapshotID
	}
	return []table.Requirement{
		table.AssertTableUUID(base.TableUUID()),
		table.AssertRefSnapshotID(table.MainBranch, current),
		table.AssertCurrentSchemaID(base.CurrentSchema().ID),
	}
}

// addedSnapshot returns the current snapshot of want if base does not have it, and otherwise nil.
func addedSnapshot(base, want table.Metadata) *table.Snapshot {
	if s := want.CurrentSnapshot(); s != nil && base.SnapshotByID(s.SnapshotID) == nil {
		return s
	}
	return nil
}

// applied reports whether now includes the change from base to want.
func applied(base, want, now table.Metadata) bool {
	if added := addedSnapshot(base, want); added != nil {
		found := now.SnapshotByID(added.SnapshotID)
		return found != nil && found.ManifestList == added.ManifestList
	}
	before, after := flatten(base), flatten(want)
	current := flatten(now)
	for _, key := range slices.AppendSeq(slices.Collect(maps.Keys(before)), maps.Keys(after)) {
		if before[key] != after[key] && current[key] != after[key] {
			return false
		}
	}
	return true
}

// SameContent reports whether two versions have the same schemas, snapshots, refs, statistics and properties.
func SameContent(a, b table.Metadata) bool { return maps.Equal(flatten(a), flatten(b)) }

// flatten lists what a commit without a new snapshot can change. No value is empty.
func flatten(m table.Metadata) map[string]string {
	parts := map[string]string{"current schema": m.CurrentSchema().String()}
	add := func(kind string, key, value any) {
		text, _ := json.Marshal(value) // plain data cannot fail to encode
		parts[fmt.Sprint(kind, " ", key)] = string(text)
	}
	for name, value := range m.Properties() {
		add("property", name, value)
	}
	for name, ref := range m.Refs() {
		add("ref", name, ref)
	}
	for _, s := range m.Snapshots() {
		add("snapshot", s.SnapshotID, s.ManifestList)
	}
	for _, s := range m.Schemas() {
		add("schema", s.ID, true)
	}
	for s := range m.Statistics() {
		add("statistics", s.SnapshotID, s.StatisticsPath)
	}
	for s := range m.PartitionStatistics() {
		add("partition statistics", s.SnapshotID, s.StatisticsPath)
	}
	return parts
}

// mayHaveExpired reports whether the commit's snapshot could have been added and expired again before the reload:
// its sequence number is used, and no remaining snapshot has it.
func mayHaveExpired(base, want, now table.Metadata) bool {
	added := addedSnapshot(base, want)
	return added != nil && now.LastSequenceNumber() >= added.SequenceNumber &&
		!slices.ContainsFunc(now.Snapshots(),
			func(s table.Snapshot) bool { return s.SequenceNumber == added.SequenceNumber })
}
