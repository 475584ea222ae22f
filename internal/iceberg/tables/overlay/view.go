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
	"github.com/korvet-io/korvet/internal/objstore"
)

// backdating is how much older a view claims to be than its base. DuckDB passes over a version that is newer than the
// start of its transaction, by its own clock.
const backdating = 10 * time.Minute

// View is the metadata of a table with one snapshot and no history.
type View struct {
	// Location names a metadata file with the same rows and columns, for engines that read it themselves.
	Location string
	Metadata []byte // the view's metadata, as JSON

	// Serial is different for each view that a process has built, and never 0.
	Serial uint64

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
	// Missed has no rows either: its records have left the log before their copy. It begins at the copied table's end.
	Missed Range
	// History is the same for as long as no offset can have got another record.
	History string
}

// Range is the offsets in [Start, End).
type Range struct{ Start, End int64 }

// Expired returns the offsets whose rows retention has removed, and not DeleteRecords.
func (l Log) Expired() (ranges []Range) {
	for _, gone := range []Range{{0, l.Start}, l.Missed} {
		gone.Start = max(gone.Start, l.Trimmed)
		if gone.Start < gone.End {
			ranges = append(ranges, gone)
		}
	}
	return ranges
}

// Form says where the files of a view are.
type Form int

const (
	// Stored is for any engine. The view's files are in the store, in the format of the table.
	Stored Form = iota
	// InMemory is for this process's own DuckDB. The view's new files are Difference.Held, so it needs no write, and its deletes
	// are vectors. It needs CanHold.
	InMemory
	// Forms is how many there are.
	Forms
)

// Content is what a view shows besides the base's rows that are not hidden.
type Content struct {
	Added   []MixedFile
	Held    Held // the added files that are not in the store; empty for a Stored view
	Columns []typedcolumns.Column
	// Incomplete has the ids of the columns that lack values in the base.
	Incomplete map[int]bool
}

// draft is a view that is being written.
type draft struct {
	schema     *iceberg.Schema
	properties iceberg.Properties
	metadata   table.Metadata // of the base, in the view's version of the format
	change     snapshot.Change
	store      objstore.Store
	kept       *keptManifests
}

// View writes what an engine needs to read the base's rows that are not hidden, and some added files. If the view is the base
// itself, it writes nothing.
func (o *Overlay) View(ctx context.Context, form Form, c Content, options datafile.Options) (view *View, err error) {
	d := &draft{metadata: o.base.Metadata(), properties: viewProperties(o.base.Metadata()), store: o.store, kept: &o.kept[form]}
	d.schema, err = o.schemaWith(c.Columns)
	if err != nil {
		return nil, err
	}
	if len(c.Incomplete) > 0 || slices.ContainsFunc(c.Columns, typedcolumns.Column.IsPending) {
		notices.SetBackfill(d.properties, c.Incomplete)
	}
	facts, err := o.explain(ctx, c.Added, c.Columns)
	if err != nil {
		return nil, err
	}

	for _, f := range c.Added {
		d.change.Add(f.Entry, manifest.Unsequenced)
	}
	held := Held{}
	if form == InMemory {
		d.store = &holder{files: held}
		err = o.addVectors(ctx, d, held)
	} else {
		err = o.addMasks(ctx, d, options)
	}
	if err != nil {
		return nil, err
	}

	view, err = o.writeView(ctx, d, options.Turns)
	if err != nil {
		return nil, fmt.Errorf("write snapshot: %w", err)
	}
	d.kept.shareFiles(held)
	maps.Copy(held, c.Held)

	view.Difference = o.difference(c.Added, facts, d.schema)
	view.Difference.Held = held
	return view, nil
}

// addMasks hides rows with position delete files, beside those of the base.
func (o *Overlay) addMasks(ctx context.Context, d *draft, options datafile.Options) error {
	if err := o.writeMasks(ctx, options); err != nil {
		return err
	}

	for _, m := range o.masks {
		for _, layer := range m.layers {
			d.change.Add(layer.entry, manifest.Unsequenced)
		}
	}
	for _, entries := range o.removed {
		d.change.Removed = append(d.change.Removed, entries...)
	}
	return nil
}

// addVectors hides rows with deletion vectors, in place of the base's delete files.
func (o *Overlay) addVectors(ctx context.Context, d *draft, into Held) error {
	if err := o.updateVectors(ctx); err != nil {
		return err
	}
	entries, err := o.encodeVectors(into)
	if err != nil {
		return err
	}

	d.metadata = version3{d.metadata}
	for _, entry := range entries {
		d.change.Add(entry, manifest.Unsequenced)
	}
	d.change.Removed = slices.Clone(o.vectors.replaced)
	for _, entries := range o.removed {
		d.change.Removed = append(d.change.Removed, entries[0]) // The others are its delete files.
	}
	return nil
}

// version3 is a table in the first version of the format that has deletion vectors.
type version3 struct{ table.Metadata }

// Version implements table.Metadata.
func (version3) Version() int { return 3 }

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

// keptManifests are the manifests of the base without the files that the views of one form remove.
type keptManifests struct {
	list    []iceberg.ManifestFile // nil until a view has been written
	without int                    // how many files were removed when list was made
	held    Held                   // those of the list that are only in memory
}

// shareFiles keeps those of a view's files that later views need, and gives it those that it needs of earlier ones.
func (k *keptManifests) shareFiles(view Held) {
	maps.Copy(view, k.held)
	k.held = Held{}
	for _, m := range k.list {
		if content, isHeld := view[m.FilePath()]; isHeld {
			k.held[m.FilePath()] = content
		}
	}
}

// writeView puts the snapshot and the metadata file of a view into the draft's store, unless the view is the base itself.
func (o *Overlay) writeView(ctx context.Context, d *draft, turns *datafile.Turns) (view *View, err error) {
	base := o.base.Metadata()
	if len(d.change.Added)+len(d.change.Removed) == 0 && d.schema.ID == base.CurrentSchema().ID {
		d.metadata = base
		raw, err := o.encodeMetadata(d, base.CurrentSnapshot())
		return &View{Location: o.base.MetadataLocation(), Metadata: raw}, err
	}

	folder := manifest.LiveFolder(o.reader.Location)
	w := snapshot.NewDetachedWriter(ctx, d.store, o.reader, d.metadata, folder, &d.change)

	kept := d.kept.list
	if kept == nil || d.kept.without != len(o.removed) {
		kept, err = w.KeptManifests(ctx)
		if err != nil {
			return nil, err
		}
	}
	added, err := w.AddedManifests(d.schema, o.spec, turns)
	if err != nil {
		return nil, err
	}

	// ClickHouse takes the number at the start of the name for the version.
	view = &View{Location: fmt.Sprintf("%s/%05d-%s.metadata.json", folder, w.Snapshot().SequenceNumber, uuid.New())}
	view.Metadata, err = o.encodeMetadata(d, w.Snapshot())
	if err != nil {
		return nil, err
	}
	listed, err := w.Upload(ctx, slices.Concat(kept, added), view.Location, view.Metadata)
	if err != nil {
		return nil, err
	}

	d.kept.list = slices.Clip(listed[:len(kept)])
	d.kept.without = len(o.removed)
	return view, nil
}

// encodeMetadata encodes a view (Iceberg spec, "Table Metadata Fields"). current is nil for an empty table.
func (o *Overlay) encodeMetadata(d *draft, current *table.Snapshot) ([]byte, error) {
	m, schema := d.metadata, d.schema
	atMs := m.LastUpdatedMillis() - backdating.Milliseconds()
	schemas := []*iceberg.Schema{m.CurrentSchema()}
	if schema.ID != schemas[0].ID {
		schemas = append(schemas, schema)
	}

	fields := map[string]any{
		"format-version": m.Version(), "table-uuid": m.TableUUID(), "location": m.Location(),
		"last-updated-ms": atMs, "last-sequence-number": m.LastSequenceNumber(), "properties": d.properties,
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
		if m.Version() >= 3 { // No query of korvet's asks for the ids of rows.
			fields["next-row-id"] = 0
			only.FirstRowID = new(int64(0))
			only.AddedRows = new(int64(0))
		}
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
