package salvage

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/commit"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/rewrite"
	"github.com/korvet-io/korvet/internal/iceberg/tables/scan"
	"github.com/korvet-io/korvet/internal/iceberg/tables/snapshot"
	"github.com/korvet-io/korvet/internal/iceberg/tables/truncate"
)

// Commit carries out a plan in one commit, and deletes no file with rows. The table must exist. check runs just before
// the commit, and an error from it aborts that. After chain.ErrConflict or chain.ErrStale, the caller examines and
// plans again.
func (x *Salvager) Commit(
	ctx context.Context, s *Salvage, o datafile.Options, check func(context.Context) error,
) (*tables.State, error) {
	empty := func() *manifest.Files { return &manifest.Files{Data: map[int32][]manifest.File{}} }
	c := &salvageCommit{
		Salvager: x, base: s.State, options: o, listed: map[string]bool{},
		next: tables.Listing{Files: empty(), Hidden: &manifest.Hidden{Tombstones: empty(), Recent: empty()}},
		// The table's own fence keeps the running worker in charge.
		details: commit.Details{
			Fence: s.State.Fence, Operation: table.OpOverwrite, Properties: iceberg.Properties{}, Check: check,
		},
	}
	if s.other != nil {
		c.details.Fence = max(c.details.Fence, s.other.state.Fence)
	}
	for _, p := range s.all {
		if err := c.addPartition(ctx, p); err != nil {
			return nil, fmt.Errorf("partition %d: %w", p.Partition, err)
		}
	}

	if len(s.Faults) > 0 {
		return c.restartHistory(ctx)
	}
	return commit.Listing(ctx, x.table, s.State, s.newest.Listing, c.next, c.details)
}

// salvageCommit collects the version that a salvage commits.
type salvageCommit struct {
	*Salvager
	base    *tables.State
	options datafile.Options
	next    tables.Listing
	listed  map[string]bool // the delete files in next
	details commit.Details
}

func (c *salvageCommit) addPartition(ctx context.Context, p *Partition) error {
	if err := c.omitOutdated(ctx, p); err != nil {
		return err
	}

	// Only rows in data files supersede others. A tombstone that may have to delete a recovered row therefore returns
	// to the data files, and compaction hides it again.
	slices.SortFunc(p.tombstones.pieces, func(a, b piece) int { return cmp.Compare(b.From, a.From) })
	for _, one := range p.tombstones.pieces {
		target := c.next.Hidden.Tombstones
		if one.To > p.dirtyFrom || !one.usable() {
			target = c.next.Files
			one.rewrite = true
			p.dirtyFrom = min(p.dirtyFrom, one.From)
		}
		if err := c.addPiece(ctx, target, one); err != nil {
			return err
		}
	}

	for _, one := range p.data.pieces {
		if err := c.addPiece(ctx, c.next.Files, one); err != nil {
			return err
		}
	}

	// Consumers would get the copy of a record that a lost one has superseded, or that an engine has deleted.
	c.next.Hidden.Recent.Data[p.Partition] = slices.DeleteFunc(p.recent, func(f manifest.File) bool {
		return f.Last >= p.End || f.First < p.Lost.End() || p.KeptDeleted > 0
	})

	if p.needed() {
		p.setProperties(c.details.Properties)
	}
	return nil
}

// usable reports whether the piece's files can join the table as they are.
func (c *piece) usable() bool {
	extent := manifest.Extent(c.files)
	return !c.rewrite && c.From == extent.First && c.To == extent.Last+1
}

func (c *piece) deletes() (all []*manifest.Deletes) {
	for i := range c.files {
		all = append(all, c.of.DeletesOf(&c.files[i])...)
	}
	return all
}

// key identifies the piece's rows.
func (c *piece) key() string {
	var locations []string
	for _, f := range c.files {
		locations = append(locations, f.Location)
	}
	for _, d := range c.deletes() {
		locations = append(locations, d.Location)
	}

	omitted := uint64(0)
	if c.omitted != nil {
		omitted = c.omitted.GetCardinality() // later attempts only add to them
	}
	return fmt.Sprint(c.Range, locations, omitted)
}

func (c *salvageCommit) addPiece(ctx context.Context, target *manifest.Files, one piece) error {
	partition := one.files[0].Partition
	if !one.usable() {
		files, err := c.rewrite(ctx, one)
		target.Data[partition] = append(target.Data[partition], files...)
		return err
	}

	target.Data[partition] = append(target.Data[partition], one.files...)
	for _, d := range one.deletes() {
		if !c.listed[d.Location] {
			c.listed[d.Location] = true
			target.Deletes = append(target.Deletes, *d)
		}
	}
	return nil
}

// rewrite writes a piece's rows to a new data file. That has no typed columns until maintenance backfills it, unless
// the columns are all that is left of the values.
func (c *salvageCommit) rewrite(ctx context.Context, one piece) ([]manifest.File, error) {
	if written, done := c.rewritten[one.key()]; done {
		return manifest.UncommittedFiles(written, c.base.Metadata())
	}

	var columns rewrite.Columns
	mayLackValues := func(f manifest.File) bool { return f.Entry != nil && c.base.MayLackValues(&f) }
	if slices.ContainsFunc(one.files, mayLackValues) {
		columns = rewrite.FixedColumns(c.base)
	}
	g := &rewrite.Group{Partition: one.files[0].Partition, Files: one.files, Until: one.To}
	w := &rewrite.Writer{
		Table: c.table, Columns: columns, Options: c.options, Starts: map[int32]int64{g.Partition: one.From},
	}
	skipped, err := c.skippedRows(ctx, &one)
	if err != nil {
		return nil, err
	}
	written, err := w.WriteRows(ctx, g, skipped)
	if err != nil {
		return nil, err
	}

	c.rewritten[one.key()] = written
	return manifest.UncommittedFiles(written, c.base.Metadata())
}

// skippedRows returns the rows of a piece's files that are deleted or omitted.
func (c *salvageCommit) skippedRows(ctx context.Context, one *piece) (scan.RowSets, error) {
	skipped, err := c.table.Scanner.DeletedRows(ctx, one.of, one.files)
	if err != nil || one.omitted == nil {
		return skipped, err
	}

	for i := range one.files {
		f := &one.files[i]
		err := c.table.Scanner.EachOffset(ctx, f, one.From, one.To, func(position, offset int64) error {
			if !one.omits(offset) {
				return nil
			}
			return skipped.Add(f, position)
		})
		if err != nil {
			return nil, err
		}
	}
	return skipped, nil
}

// setProperties adds the properties that describe the repaired partition.
func (p *Partition) setProperties(properties iceberg.Properties) {
	partition := strconv.Itoa(int(p.Partition))
	truncate.Cut{At: p.End, End: p.End, Epochs: p.epochs}.SetProperties(properties, p.newest, p.Partition)
	if p.erased > 0 {
		properties[tables.ErasedProperty+partition] = strconv.FormatInt(min(p.erased, p.End), 10)
	}
	if p.adopted {
		p.setAdopted(properties)
	}
	if p.newest.Compacted() {
		p.markDirty(p.newest, p.End)
		tables.SetProgress(properties, p.Partition, p.dirtyFrom, p.End, p.End)
	}

	// Offsets beyond both the table and the log will be given to new records.
	lost := AcceptedLoss(p.newest, p.Partition).With(p.Lost...).Within(p.start, max(p.End, p.log.End))
	text, _ := json.Marshal(lost) // plain data cannot fail to encode
	properties[lostProperty+partition] = string(text)
}

// restartHistory commits a snapshot with new manifests, and removes the earlier snapshots. Those name missing files,
// which would fail every cleanup. An engine that expired them could also delete the files that have returned.
func (c *salvageCommit) restartHistory(ctx context.Context) (*tables.State, error) {
	m := c.base.Metadata()
	hidden, err := manifest.WriteHidden(ctx, c.table.Chain.Store, c.table.Chain.Location, c.next.Hidden)
	if err != nil {
		return nil, fmt.Errorf("write list of hidden files: %w", err)
	}
	properties := c.details.Fenced(c.details.Properties)
	maps.Copy(properties, c.base.CheckedProperties())
	properties[tables.HiddenProperty] = hidden
	if c.base.Version() > 0 { // some external catalogs do not number their versions
		properties[tables.HistoryProperty] = strconv.FormatInt(c.base.Version()+1, 10)
	}

	added, err := c.writeSnapshot(ctx)
	if err != nil {
		return nil, fmt.Errorf("write manifests: %w", err)
	}
	removals, err := c.removeSnapshots(ctx)
	if err != nil {
		return nil, err
	}
	if err := c.details.RunCheck(ctx); err != nil {
		return nil, err
	}

	updates := []table.Update{
		table.NewSetPropertiesUpdate(properties), table.NewAddSnapshotUpdate(added),
		snapshot.MoveMain(m, added.SnapshotID),
	}
	after, err := c.table.Change(ctx, c.base, append(updates, removals...))
	if err != nil {
		return nil, err
	}

	// If this fails, a process with an outdated hint finds the repair at its next commit, and cleanup deletes the files.
	_ = c.table.Chain.RemoveBeforeGap(ctx, after.ChainVersion())
	return after, nil
}

func (c *salvageCommit) writeSnapshot(ctx context.Context) (*table.Snapshot, error) {
	w := snapshot.NewWriter(c.table.Manifests, c.base.Metadata(), false)
	summary := table.Summary{Operation: table.OpOverwrite, Properties: c.details.Fenced(nil)}
	if err := w.EncodeAll(ctx, c.next.Files, summary); err != nil {
		return nil, err
	}
	return w.Snapshot, w.Upload(ctx)
}

// removeSnapshots returns the updates that remove all snapshots, except those of tags and branches whose manifests are
// readable.
func (c *salvageCommit) removeSnapshots(ctx context.Context) (updates []table.Update, _ error) {
	m := c.base.Metadata()
	keep := map[int64]bool{}
	for name, ref := range m.Refs() {
		if name == table.MainBranch {
			continue
		}
		_, err := c.table.Manifests.Files(ctx, m.SnapshotByID(ref.SnapshotID))
		switch {
		case name == snapshot.GuardTag || manifest.IsDamage(err):
			updates = append(updates, table.NewRemoveSnapshotRefUpdate(name))
		case err != nil:
			return nil, err
		default:
			keep[ref.SnapshotID] = true
		}
	}
	return append(updates, snapshot.RemoveAllExcept(m, keep)...), nil
}
