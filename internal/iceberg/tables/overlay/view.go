package overlay

import (
	"context"
	"encoding/json"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"
	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/notices"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/snapshot"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
)

// backdating is how much older a view claims to be than its base. DuckDB passes over a version that is newer than the
// start of its transaction, by its own clock.
const backdating = 10 * time.Minute

// View is the metadata of a table with one snapshot and no history.
type View struct {
	// Location names a metadata file with the same rows and columns, for engines that read it themselves.
	Location string
	Metadata []byte // the view's metadata, as JSON

	Difference Difference
	// Position is set only by live.Tables.LoadTogether.
	Position Position
}

// Position says how far a live table has got. Two equal ones of a topic have the same rows.
type Position struct {
	// Version changes with each commit that adds or deletes rows of the copied table.
	Version     int64
	IsCompacted bool  // A new record may remove an earlier row.
	Logs        []Log // by partition
}

// Log is a partition of a live table, which has rows at offsets in [Start, End).
type Log struct {
	Start, End int64
	// Trimmed is the offset below which DeleteRecords has removed the rows. Retention has removed those from there to Start.
	Trimmed int64
	// History is the same for as long as no offset can have got another record.
	History string
}

// View uploads what an engine needs to read the base's rows that are not hidden and the added files, with some typed
// columns. incomplete has the ids of those that lack values in the base. If the view is the base itself, View writes
// nothing.
func (o *Overlay) View(
	ctx context.Context, added []MixedFile, columns []typedcolumns.Column, incomplete map[int]bool,
	options datafile.Options,
) (*View, error) {
	schema, err := o.schemaWith(columns)
	if err != nil {
		return nil, err
	}

	m := o.base.Metadata()
	properties := viewProperties(m)
	if len(incomplete) > 0 || slices.ContainsFunc(columns, typedcolumns.Column.IsPending) {
		notices.SetBackfill(properties, incomplete)
	}
	facts, err := o.explain(ctx, added, columns)
	if err != nil {
		return nil, err
	}

	if len(added)+len(o.masks)+len(o.removed) == 0 && schema.ID == m.CurrentSchema().ID {
		raw, err := o.encodeMetadata(schema, properties, m.CurrentSnapshot())
		difference := o.difference(nil, facts, schema)
		return &View{Location: o.base.MetadataLocation(), Metadata: raw, Difference: difference}, err
	}

	if err := o.writeMasks(ctx, options); err != nil {
		return nil, err
	}

	view, err := o.writeView(ctx, o.change(added), schema, properties, options.Turns)
	if err != nil {
		return nil, fmt.Errorf("write snapshot: %w", err)
	}
	view.Difference = o.difference(added, facts, schema)
	return view, nil
}

// schemaWith returns the base's schema if it has the columns. Another schema gets an id that follows from its fields
// and that no version of the table uses, because engines cache schemas by id.
func (o *Overlay) schemaWith(columns []typedcolumns.Column) (*iceberg.Schema, error) {
	schema := typedcolumns.Evolve(o.base.Schema(), columns)
	if schema.Equals(o.base.Schema()) {
		return o.base.Schema(), nil
	}

	fields, err := json.Marshal(schema.Fields())
	if err != nil {
		return nil, fmt.Errorf("encode schema: %w", err)
	}

	hash := fnv.New32a()
	_, _ = hash.Write(fields) // cannot fail
	id := int(1<<30 | hash.Sum32()>>2)
	return iceberg.NewSchemaWithIdentifiers(id, schema.IdentifierFieldIDs, schema.Fields()...), nil
}

// change lists how a view's files differ from those of the base.
func (o *Overlay) change(added []MixedFile) *snapshot.Change {
	c := &snapshot.Change{}
	for _, f := range added {
		c.Add(f.Entry, manifest.Unsequenced)
	}
	for _, m := range o.masks {
		for _, layer := range m.layers {
			c.Add(layer.entry, manifest.Unsequenced)
		}
	}
	for _, entries := range o.removed {
		c.Removed = append(c.Removed, entries...)
	}
	return c
}

// writeView uploads the snapshot and the metadata file of a view.
func (o *Overlay) writeView(
	ctx context.Context, change *snapshot.Change, schema *iceberg.Schema, properties iceberg.Properties,
	turns *datafile.Turns,
) (view *View, err error) {
	folder := manifest.LiveFolder(o.reader.Location)
	w := snapshot.NewDetachedWriter(ctx, o.store, o.reader, o.base.Metadata(), folder, change)

	kept := o.kept
	if kept == nil || o.keptWithout != len(o.removed) {
		kept, err = w.KeptManifests(ctx)
		if err != nil {
			return nil, err
		}
	}
	added, err := w.AddedManifests(schema, o.spec, turns)
	if err != nil {
		return nil, err
	}

	// ClickHouse takes the number at the start of the name for the version.
	view = &View{Location: fmt.Sprintf("%s/%05d-%s.metadata.json", folder, w.Snapshot().SequenceNumber, uuid.New())}
	view.Metadata, err = o.encodeMetadata(schema, properties, w.Snapshot())
	if err != nil {
		return nil, err
	}
	listed, err := w.Upload(ctx, slices.Concat(kept, added), view.Location, view.Metadata)
	if err != nil {
		return nil, err
	}

	o.kept = slices.Clip(listed[:len(kept)])
	o.keptWithout = len(o.removed)
	return view, nil
}

// encodeMetadata encodes a view (Iceberg spec, "Table Metadata Fields"). current is nil for an empty table.
func (o *Overlay) encodeMetadata(
	schema *iceberg.Schema, properties iceberg.Properties, current *table.Snapshot,
) ([]byte, error) {
	m := o.base.Metadata()
	atMs := m.LastUpdatedMillis() - backdating.Milliseconds()
	schemas := []*iceberg.Schema{m.CurrentSchema()}
	if schema.ID != schemas[0].ID {
		schemas = append(schemas, schema)
	}

	fields := map[string]any{
		"format-version": m.Version(), "table-uuid": m.TableUUID(), "location": m.Location(),
		"last-updated-ms": atMs, "last-sequence-number": m.LastSequenceNumber(), "properties": properties,
		"schemas": schemas, "current-schema-id": schema.ID,
		"last-column-id":        max(m.LastColumnID(), schema.HighestFieldID()),
		"partition-specs":       append(slices.Clone(m.PartitionSpecs()), o.mixed),
		"default-spec-id":       m.DefaultPartitionSpec(),
		"last-partition-id":     m.LastPartitionSpecID(),
		"sort-orders":           m.SortOrders(),
		"default-sort-order-id": m.DefaultSortOrder(),
		// Without a snapshot log, most engines refuse to travel to a time.
		"snapshots": []any{}, "snapshot-log": []any{}, "metadata-log": []any{},
	}

	if current != nil {
		only := *current
		only.ParentSnapshotID = nil
		only.TimestampMs = atMs
		only.SchemaID = &schema.ID
		maps.Copy(fields, map[string]any{
			"current-snapshot-id": only.SnapshotID, "snapshots": []*table.Snapshot{&only},
			"last-sequence-number": max(m.LastSequenceNumber(), only.SequenceNumber),
			"refs": map[string]table.SnapshotRef{
				table.MainBranch: {SnapshotID: only.SnapshotID, SnapshotRefType: table.BranchRef},
			},
		})
	}

	raw, err := json.Marshal(fields)
	if err != nil {
		return nil, fmt.Errorf("encode table metadata: %w", err)
	}
	return raw, nil
}

// viewProperties leaves out the progress of the table, which is not that of the view. It also stops engines from
// deleting the files that only the table's history refers to.
func viewProperties(m table.Metadata) iceberg.Properties {
	properties := iceberg.Properties{}
	for name, value := range m.Properties() {
		if !strings.HasPrefix(name, "korvet.") || name == tables.TopicProperty || name == tables.TopicIDProperty {
			properties[name] = value
		}
	}
	properties["gc.enabled"] = "false"

	// Engines name a mode that they do not know, and stop before they write a file. DuckDB would otherwise fail on the
	// tail's partition spec, with an error that reads like damage.
	properties["write.delete.mode"] = "read-only"
	return properties
}

// explain returns the facts about a view with some added files. Those can repeat the base's rows, which then count twice.
func (o *Overlay) explain(ctx context.Context, added []MixedFile, columns []typedcolumns.Column) (*notices.Table, error) {
	t := o.base.Explain(columns)
	if len(columns) == 0 {
		return t, nil
	}

	var err error
	t.Misfits, err = o.Misfits(ctx, added)
	if err != nil {
		return nil, err
	}
	t.Unfilled = o.unfilled
	for _, f := range added {
		f.AddUnfilledTo(&t.Unfilled)
	}
	return t, nil
}
