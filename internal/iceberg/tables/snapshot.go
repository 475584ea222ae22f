package tables

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"time"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"
	"github.com/google/uuid"
)

// newSnapshot describes a successor of the current snapshot. Its manifest list belongs in a folder.
func newSnapshot(m table.Metadata, folder string, summary table.Summary) *table.Snapshot {
	s := &table.Snapshot{
		SnapshotID: 1 + rand.Int64N(math.MaxInt64), SequenceNumber: m.LastSequenceNumber() + 1,
		TimestampMs: m.LastUpdatedMillis(), SchemaID: &m.CurrentSchema().ID, Summary: &summary,
	}
	s.ManifestList = fmt.Sprintf("%s/snap-%d-0-%s.avro", folder, s.SnapshotID, uuid.New())
	if parent := m.CurrentSnapshot(); parent != nil {
		s.ParentSnapshotID = &parent.SnapshotID
	}
	return s
}

// encodeList encodes a snapshot's manifest list.
func encodeList(m table.Metadata, s *table.Snapshot, manifests []iceberg.ManifestFile) ([]byte, error) {
	var list bytes.Buffer
	err := iceberg.WriteManifestList(
		m.Version(), &list, s.SnapshotID, s.ParentSnapshotID, &s.SequenceNumber, 0, manifests)
	return list.Bytes(), err
}

// writeList stores a snapshot's manifest list.
func (c *committer) writeList(
	ctx context.Context, m table.Metadata, s *table.Snapshot, manifests []iceberg.ManifestFile,
) error {
	list, err := encodeList(m, s, manifests)
	if err != nil {
		return err
	}
	return c.store.Put(ctx, s.ManifestList, bytes.NewReader(list))
}

// commitSnapshot applies updates and makes a snapshot the current one.
func (c *committer) commitSnapshot(
	ctx context.Context, base *State, s *table.Snapshot, updates ...table.Update,
) (*State, error) {
	updates = append(updates, table.NewAddSnapshotUpdate(s), moveMain(base.version.Metadata, s.SnapshotID))
	return c.change(ctx, base, updates)
}

// moveMain returns the update that makes a snapshot the current one. It replaces the whole branch, so it repeats the
// retention that an engine has set on it.
func moveMain(m table.Metadata, snapshot int64) table.Update {
	ref := maps.Collect(m.Refs())[table.MainBranch]
	return table.NewSetSnapshotRefUpdate(table.MainBranch, snapshot, table.BranchRef,
		orZero(ref.MaxRefAgeMs), orZero(ref.MaxSnapshotAgeMs), orZero(ref.MinSnapshotsToKeep))
}

func orZero[T any](p *T) (value T) {
	if p != nil {
		value = *p
	}
	return value
}

// appendWithoutRows commits the properties of an append that has no file. An external catalog compares only snapshots,
// so it gets an empty one. Otherwise a delayed commit on the same base could lower the ends again.
func (c *committer) appendWithoutRows(
	ctx context.Context, base *State, properties, summary iceberg.Properties,
) (*State, error) {
	if c.chain.Catalog == nil {
		return c.setProperties(ctx, base, properties)
	}
	s, err := c.commitSameFiles(ctx, base, table.Summary{Operation: table.OpAppend, Properties: summary},
		table.NewSetPropertiesUpdate(properties))
	if err != nil {
		return nil, fmt.Errorf("append to table: %w", err)
	}
	return s, nil
}

// commitSameFiles commits updates together with a snapshot that has the files of the current one.
func (c *committer) commitSameFiles(
	ctx context.Context, base *State, summary table.Summary, updates ...table.Update,
) (*State, error) {
	m := base.version.Metadata
	s := newSnapshot(m, base.Location()+"/metadata", summary)
	setTotals(s.Summary.Properties, c.reader.totals(ctx, base))
	s.TimestampMs = max(s.TimestampMs, time.Now().UnixMilli())
	manifests, err := c.reader.currentManifests(ctx, m)
	if err != nil {
		return nil, err
	}
	if err := c.writeList(ctx, m, s, manifests); err != nil {
		return nil, err
	}
	return c.commitSnapshot(ctx, base, s, updates...)
}
