package salvage

import (
	"context"
	"slices"

	"github.com/RoaringBitmap/roaring/v2/roaring64"

	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/record/epoch"
	"github.com/korvet-io/korvet/internal/record/offsetset"
	"github.com/korvet-io/korvet/internal/util/pointer"
)

// Log is what Redis has of a partition. The zero value is a log that Redis does not know.
type Log struct {
	// TableStart is the offset below which the table needs no rows. It is below Start if the table keeps history.
	TableStart int64
	// Start is the log start, and LocalStart the first offset in Redis. TieredEnd is the table's end as Redis has
	// recorded it, and End is the log's end.
	Start, LocalStart, TieredEnd, End int64
	Epochs                            epoch.History
	Compacted                         bool
	// Unreadable has the offsets whose L0 objects are missing or damaged.
	Unreadable offsetset.Set
}

// Partition is the repair of one partition.
type Partition struct {
	Partition int32 `json:"partition"`
	// End is the table's end after the repair, at which copying continues.
	End int64 `json:"end"`
	// FromFiles is recovered from other files in the store, and FromRedis is copied again.
	FromFiles offsetset.Set `json:"from_files"`
	FromRedis offsetset.Set `json:"from_redis"`
	// Lost has no source. In a compacted table, some of its records may survive.
	Lost offsetset.Set `json:"lost"`
	// Undeletes means that rows which an engine has deleted may return with FromFiles or FromRedis.
	Undeletes bool `json:"undeletes,omitempty"`
	// KeptDeleted counts the rows that are left out of FromFiles, because an engine's delete file names them. No version
	// may be left to show that the engine committed that file.
	KeptDeleted int64 `json:"kept_deleted,omitempty"`
	// Sparse means that offsets in Lost may have had no row, because of transactions or compaction.
	Sparse bool `json:"-"`

	log     Log
	source  *remains      // the newest version; nil if the table does not exist
	newest  *tables.State // that of source
	adopted bool          // source belongs to the other table in the folder
	epochs  epoch.History
	// The table should have the offsets in [start, wanted).
	start, wanted    int64
	data, tombstones search
	recent           []manifest.File // the intact ones of the newest version
	damaged          offsetset.Set   // what the newest version cannot serve
	dirtyFrom        int64           // the records from here on may have yet to supersede recovered rows
	// seen has, by location, the data files and tombstone files of the versions that were searched.
	seen    map[string]manifest.File
	deleted *roaring64.Bitmap // by engines
	erased  int64             // the offset below which Redis's records must not be served: see tables.State.Erased
}

// search collects the rows of one kind of files. Each offset is in at most one piece, and then no longer open.
type search struct {
	open   offsetset.Set
	pieces []piece
}

// piece is the rows of some overlapping files within a range.
type piece struct {
	offsetset.Range
	files   []manifest.File
	of      *manifest.Files   // has their deletes
	rewrite bool              // the files cannot join the table as they are
	omitted *roaring64.Bitmap // the offsets to leave out besides the files' deletes; may be nil
}

// omit leaves some offsets out of the piece.
func (c *piece) omit(offsets *roaring64.Bitmap) {
	if offsets.IsEmpty() {
		return
	}
	if c.omitted == nil {
		c.omitted = roaring64.New()
	}
	c.omitted.Or(offsets)
	c.rewrite = true
}

func (c *piece) omits(offset int64) bool {
	return c.omitted != nil && c.omitted.Contains(uint64(offset))
}

func (s *Salvage) newPartition(partition int32, log Log, seen map[string]manifest.File) *Partition {
	source := s.sourceOf(partition)
	newest := pointer.OrZero(source).state
	state := pointer.OrZero(newest)
	p := &Partition{
		Partition: partition, log: log, newest: newest, epochs: state.Epochs[partition], wanted: state.Ends[partition],
		start: max(log.TableStart, state.TableStart(partition)), source: source, adopted: source != s.newest,
		seen: seen, deleted: roaring64.New(), erased: state.Erased[partition],
	}
	if log.TieredEnd > p.wanted {
		p.wanted = log.TieredEnd
		p.epochs = log.Epochs
	}

	// Copying records again that an engine has deleted from the table would bring them back.
	p.log.LocalStart = max(log.LocalStart, p.erased)
	p.dirtyFrom = p.wanted
	p.damaged = offsetset.Between(0, p.wanted)
	p.data.open = p.damaged
	p.log.Compacted = log.Compacted || (newest != nil && newest.Compacted())
	if p.log.Compacted {
		p.tombstones.open = p.damaged
	}

	mayBeTransactional := newest == nil || newest.Transactional() || p.wanted > p.tableEnd()
	p.Sparse = p.log.Compacted || mayBeTransactional
	return p
}

// tableEnd returns the partition's end in the newest version.
func (p *Partition) tableEnd() int64 { return pointer.OrZero(p.newest).Ends[p.Partition] }

// missing returns the offsets that have no source yet.
func (p *Partition) missing() offsetset.Set {
	return p.data.open.With(p.tombstones.open...).From(p.start)
}

func (p *Partition) needed() bool { return len(p.damaged)+len(p.Lost) > 0 || p.Undeletes }

// takeFrom takes the open offsets that a version has in intact files. Versions must come newest first.
func (p *Partition) takeFrom(ctx context.Context, in *objstore.Inventory, r *remains) error {
	m := r.state.Metadata()
	from := source{
		inventory: in, partition: p.Partition,
		// Rows beyond the fork belong to another history of the log.
		end: epoch.Fork(p.epochs, p.wanted, r.state.Epochs[p.Partition], r.state.Ends[p.Partition]),
	}
	for _, f := range slices.Concat(r.Files.Data[p.Partition], r.Hidden.Tombstones.Data[p.Partition]) {
		if f.Last < from.end {
			p.seen[f.Location] = f
		}
	}

	before := len(p.data.pieces) + len(p.tombstones.pieces)
	if err := p.tombstones.take(ctx, from, r.Hidden.Tombstones, r.allHidden); err != nil {
		return err
	}

	// Files from before a backfill lack values, and the newest version would not know that.
	from.rewrite = p.adopted || m.CurrentSchema().ID != p.newest.Metadata().CurrentSchema().ID
	if err := p.data.take(ctx, from, r.Files, r.allFiles); err != nil {
		return err
	}

	if r.state == p.newest {
		if !p.adopted {
			p.damaged = p.data.open.With(p.tombstones.open...)
		}
		return p.takeRecent(ctx, in, r.Hidden.Recent)
	}
	if len(p.data.pieces)+len(p.tombstones.pieces) > before {
		p.markDirty(r.state, from.end)
		p.Undeletes = p.Undeletes || p.newest.MayHaveChangedSince(m.LastSequenceNumber())
	}
	return nil
}

// markDirty includes what was dirty in a version, and all offsets from one on.
func (p *Partition) markDirty(s *tables.State, offset int64) {
	p.dirtyFrom = min(p.dirtyFrom, offset)
	if from, to := s.Dirty(p.Partition); from < to {
		p.dirtyFrom = min(p.dirtyFrom, from)
	}
}

// takeRecent keeps the intact copies of recent records. Without the others, compaction only takes effect earlier.
func (p *Partition) takeRecent(ctx context.Context, in *objstore.Inventory, recent *manifest.Files) error {
	for _, f := range recent.Data[p.Partition] {
		whole, err := in.Has(ctx, f.Location, f.Bytes)
		if err != nil {
			return err
		}
		if whole {
			p.recent = append(p.recent, f)
		}
	}
	return nil
}

// source says how a search may use one version.
type source struct {
	inventory *objstore.Inventory
	partition int32
	end       int64
	rewrite   bool
}

// take adds the intact files that have open offsets. complete means that files lists all of the version's.
func (s *search) take(ctx context.Context, from source, files *manifest.Files, complete bool) error {
	var taken, broken []offsetset.Range
	for group := range manifest.Overlapping(files.Data[from.partition]) {
		extent := manifest.Extent(group)
		wanted := s.open.Within(extent.First, min(extent.Last+1, from.end))
		if len(wanted) == 0 {
			continue
		}

		faults, err := faultsOfFiles(ctx, files, from.inventory, group)
		if err != nil {
			return err
		}
		if len(faults) > 0 {
			broken = append(broken, wanted...)
			continue
		}

		taken = append(taken, wanted...)
		for _, r := range wanted {
			s.pieces = append(s.pieces, piece{Range: r, files: group, of: files, rewrite: from.rewrite})
		}
	}

	if complete {
		// The other offsets have no rows in this version. Looking for them in earlier ones would undo their deletion.
		s.open = s.open.From(from.end).With(broken...)
	} else {
		s.open = s.open.Without(offsetset.Set{}.With(taken...))
	}
	return nil
}

// cut gives up the rows from an offset on.
func (s *search) cut(end int64) {
	s.open = s.open.Within(0, end)
	s.pieces = slices.DeleteFunc(s.pieces, func(c piece) bool { return c.From >= end })
	for i := range s.pieces {
		s.pieces[i].To = min(s.pieces[i].To, end)
	}
}

// finish decides on the offsets that no version has.
func (p *Partition) finish(ctx context.Context, x *Salvager) error {
	inRedis := offsetset.Between(p.log.LocalStart, p.log.End).Without(p.log.Unreadable)
	if err := p.takeUnlisted(ctx, x, p.missing().Without(inRedis)); err != nil {
		return err
	}

	p.End = p.resumeAt(inRedis)
	copiedAgain := offsetset.Between(p.End, p.wanted)
	notInRedis := p.missing().From(p.End).Without(inRedis)
	p.data.cut(p.End)
	p.tombstones.cut(p.End)
	if err := p.takeUnlisted(ctx, x, p.missing()); err != nil {
		return err
	}

	if err := p.omitDeleted(ctx, x); err != nil {
		return err
	}

	p.Lost = p.missing().With(notInRedis...).With(p.log.Unreadable.From(p.End)...)
	p.FromRedis = copiedAgain.Without(p.Lost)
	p.FromFiles = p.damaged.Within(p.start, p.End).Without(p.Lost)
	if p.newest != nil {
		// An earlier repair has accepted the loss of these offsets, whose references in Redis only await their copy.
		p.Lost = p.Lost.Without(AcceptedLoss(p.newest, p.Partition).From(p.End))
	}
	p.reconcileWithRedis()
	return nil
}

// reconcileWithRedis deals with records that Redis has, and that the table may lack on purpose.
func (p *Partition) reconcileWithRedis() {
	// The worker has yet to find out which of Redis's records an engine has deleted.
	unchecked := p.newest != nil && p.newest.Unchecked()
	if unchecked && len(p.FromRedis.Within(0, p.tableEnd())) > 0 {
		p.Undeletes = true
	}

	// Consumers must read the table wherever it may lack records that are not copied again. Those may have been
	// superseded by lost ones, or deleted by a commit to the other table, which the worker will never check.
	supersededByLost := p.log.Compacted && p.Lost.End() > p.log.LocalStart
	if p.End > p.log.LocalStart && (supersededByLost || (p.adopted && unchecked)) {
		p.erased = p.End
	}
}

// resumeAt returns the offset from which Redis's records are copied again. Copies only append, so the table must give
// up all later rows. That is allowed only if Redis has them too.
func (p *Partition) resumeAt(inRedis offsetset.Set) int64 {
	if len(p.missing()) == 0 {
		return p.wanted
	}

	var held []offsetset.Range
	for _, c := range slices.Concat(p.data.pieces, p.tombstones.pieces) {
		held = append(held, c.Range)
	}
	onlyInTable := offsetset.Set{}.With(held...).Without(inRedis)

	// A lost record of a compacted table has taken the earlier row of its key with it, which only a new copy restores.
	// That copy would also undo a DELETE that has yet to reach Redis.
	wanted := p.missing()
	if p.log.Compacted && p.newest != nil && !p.newest.Unchecked() {
		wanted = wanted.With(offsetset.Between(p.start, wanted.Without(inRedis).End())...)
	}

	candidates := wanted.Within(max(p.log.LocalStart, onlyInTable.End()), p.log.End)
	if len(candidates) == 0 {
		return p.wanted
	}
	return candidates[0].From
}
