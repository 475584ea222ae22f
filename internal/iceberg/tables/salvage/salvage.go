package salvage

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"sort"
	"strconv"

	"github.com/RoaringBitmap/roaring/v2/roaring64"
	"github.com/apache/iceberg-go"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/fileio"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/scan"
	"github.com/korvet-io/korvet/internal/iceberg/tables/snapshot"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/record/offsetset"
	"github.com/korvet-io/korvet/internal/util/pointer"
)

// lostProperty + partition holds the partition's AcceptedLoss as JSON.
const lostProperty = "korvet.lost."

// maxSalvageManifests bounds the cache during a search through thousands of versions.
const maxSalvageManifests = 500

// AcceptedLoss returns the offsets of a partition whose loss an operator has accepted.
func AcceptedLoss(s *tables.State, partition int32) offsetset.Set {
	var ranges []offsetset.Range
	if json.Unmarshal([]byte(s.Property(lostProperty+strconv.Itoa(int(partition)))), &ranges) != nil {
		return nil
	}
	return offsetset.Set{}.With(ranges...)
}

// Salvager examines and repairs one table. It remembers what it has read and written, so that another attempt after a
// conflict is quick. It is not safe for concurrent use.
type Salvager struct {
	table     *tables.Table
	inventory *objstore.Inventory
	manifests map[string]*manifest.Files         // by location; nil for a damaged one
	unlisted  map[int32][]manifest.File          // see unlistedFiles
	rewritten map[string][]manifest.Added        // by piece.key
	live      map[string]*roaring64.Bitmap       // by piece.key
	deletes   map[string]scan.RowSets            // see engineFile; by location
	outdated  map[int32]*roaring64.Bitmap        // see findOutdated
	seen      map[int32]map[string]manifest.File // see Partition.seen
	// useless has the earlier versions that settled no offset. If each attempt read them again, it would always lose to
	// the next commit of a busy table.
	useless map[string]bool
}

// New returns a salvager. It sends no request.
func New(t *tables.Table) *Salvager {
	return &Salvager{
		table: t, inventory: newInventory(t), manifests: map[string]*manifest.Files{}, useless: map[string]bool{},
		unlisted: map[int32][]manifest.File{}, rewritten: map[string][]manifest.Added{},
		live: map[string]*roaring64.Bitmap{}, deletes: map[string]scan.RowSets{},
		outdated: map[int32]*roaring64.Bitmap{}, seen: map[int32]map[string]manifest.File{},
	}
}

// Salvage is the condition of a table, and after Salvager.Plan the way to repair it.
type Salvage struct {
	// State is the newest readable version, or nil if the table does not exist.
	State  *tables.State
	Faults []Fault // the missing and damaged files of State
	// Partitions has the partitions that need a repair, in order.
	Partitions []*Partition

	newest        *remains
	other         *remains // the last version of a second table in the folder, or nil: see addRestart
	skipsVersions bool     // the versions after State are damaged
	all           []*Partition
}

// remains is what can be read of one version.
type remains struct {
	tables.Listing
	state *tables.State
	// allFiles and allHidden report that the lists are complete, so that an offset without a file has no row.
	allFiles, allHidden bool
	faults              []Fault // of the lists
}

// Examine reads the newest version, and checks that the store has its files. It reads no data file.
func (x *Salvager) Examine(ctx context.Context) (*Salvage, error) {
	survey, err := x.table.Chain.Survey(ctx)
	if errors.Is(err, chain.ErrNoTable) && !errors.Is(err, chain.ErrForeign) {
		return &Salvage{}, nil
	}
	if err != nil {
		return nil, err
	}

	newest, err := x.read(ctx, survey.Newest)
	if err != nil {
		return nil, err
	}
	s := &Salvage{newest: newest, skipsVersions: survey.Skipped}
	if err := x.addRestart(ctx, s, survey); err != nil {
		return nil, err
	}
	s.State = s.newest.state
	if survey.Broken != "" && len(s.Faults) == 0 {
		s.newest.addFault(survey.Broken)
	}

	faults, err := faultsOfVersion(ctx, s.newest.Listing, x.inventory, nil)
	s.Faults = slices.Concat(s.Faults, s.newest.faults, faults)
	return s, err
}

func (r *remains) addFault(location string) {
	r.faults = append(r.faults, Fault{File: location, Partition: -1})
}

// read is Table.List for a version that may be damaged.
func (x *Salvager) read(ctx context.Context, v *chain.Version) (*remains, error) {
	state, err := tables.ParseState(v)
	if err != nil {
		return nil, err
	}

	r := &remains{state: state, Listing: tables.Listing{Files: &manifest.Files{}}}
	if err := x.readFiles(ctx, r); err != nil {
		return nil, err
	}
	r.allFiles = len(r.faults) == 0

	r.Hidden, err = x.table.Hidden(ctx, state)
	r.allHidden = err == nil
	if !manifest.IsDamage(err) {
		return r, err
	}
	r.Hidden = &manifest.Hidden{Tombstones: &manifest.Files{}, Recent: &manifest.Files{}}
	r.addFault(state.Property(tables.HiddenProperty))
	return r, nil
}

// readFiles sets the files of the readable manifests. It sets none if deletes may be missing, because deleted rows
// would return.
func (x *Salvager) readFiles(ctx context.Context, r *remains) error {
	current := r.state.Metadata().CurrentSnapshot()
	if current == nil {
		return nil
	}

	list, err := manifest.ReadList(fileio.New(ctx, x.table.Chain.Store), current)
	if manifest.IsDamage(err) {
		r.addFault(current.ManifestList)
		return nil
	}
	if err != nil {
		return err
	}

	var readable []*manifest.Files
	for _, m := range list {
		loaded, err := x.loadManifest(ctx, m)
		if err != nil {
			return err
		}
		if loaded != nil {
			readable = append(readable, loaded)
			continue
		}
		r.addFault(m.FilePath())
		if m.ManifestContent() != iceberg.ManifestContentData {
			return nil
		}
	}

	// An Avro file that was cut off between two blocks still decodes. Only the totals show that files are missing.
	files := manifest.Join(readable)
	totals := pointer.OrZero(snapshot.CountedTotals(current))
	tooFew := int64(files.DataFiles()+len(files.Deletes)) < totals.DataFiles+totals.DeleteFiles
	if tooFew && len(r.faults) == 0 {
		r.addFault(current.ManifestList)
		return nil
	}
	r.Files = files
	return nil
}

// loadManifest returns a manifest's files, or nil if it is missing or damaged.
func (x *Salvager) loadManifest(ctx context.Context, m iceberg.ManifestFile) (*manifest.Files, error) {
	if loaded, known := x.manifests[m.FilePath()]; known {
		return loaded, nil
	}

	loaded, err := x.table.Manifests.FilesOf(ctx, m)
	if err != nil && !manifest.IsDamage(err) {
		return nil, err
	}
	if len(x.manifests) == maxSalvageManifests {
		clear(x.manifests)
	}
	x.manifests[m.FilePath()] = loaded
	return loaded, nil
}

// Plan finds the best source of each offset that the table should have. The logs must have been read before the table
// was examined, or a copy in between would look lost. It writes nothing.
func (x *Salvager) Plan(ctx context.Context, s *Salvage, logs map[int32]Log) error {
	state := pointer.OrZero(s.State)
	partitions := slices.AppendSeq(slices.Collect(maps.Keys(logs)), maps.Keys(state.Ends))
	if s.other != nil {
		partitions = slices.AppendSeq(partitions, maps.Keys(s.other.state.Ends))
	}
	slices.Sort(partitions)
	for _, p := range slices.Compact(partitions) {
		if x.seen[p] == nil {
			x.seen[p] = map[string]manifest.File{}
		}
		s.all = append(s.all, s.newPartition(p, logs[p], x.seen[p]))
	}

	if s.State != nil {
		if err := x.takeFromVersions(ctx, s); err != nil {
			return err
		}
	}
	if err := x.keepDeleted(ctx, s); err != nil {
		return err
	}

	for _, p := range s.all {
		if err := p.finish(ctx, x); err != nil {
			return err
		}
		if p.needed() {
			s.Partitions = append(s.Partitions, p)
		}
	}
	return nil
}

// takeFromVersions goes back through the versions while an earlier one may have missing rows.
func (x *Salvager) takeFromVersions(ctx context.Context, s *Salvage) error {
	if s.other != nil {
		if _, err := x.takeFrom(ctx, s, s.other); err != nil {
			return err
		}
	}
	more, err := x.takeFrom(ctx, s, s.newest)
	if err != nil || !more {
		return err
	}

	past, err := x.table.Past(ctx, s.State)
	if err != nil {
		return err
	}

	for _, p := range slices.Backward(x.beforeFaults(ctx, s, s.State.WithFiles(past))) {
		if x.useless[p.Location] {
			continue
		}
		v, err := x.table.Chain.At(ctx, p.Location)
		if manifest.IsDamage(err) {
			continue
		}
		if err != nil {
			return err
		}
		earlier, err := x.read(ctx, v)
		if err != nil {
			return err
		}

		before := s.openRanges()
		more, err := x.takeFrom(ctx, s, earlier)
		if err != nil || !more {
			return err
		}
		x.useless[p.Location] = slices.Equal(before, s.openRanges())
	}
	return nil
}

// beforeFaults leaves out the later versions, which name the same missing data files as the newest. A table may have
// got thousands of them since the damage. In doubt it leaves out fewer.
func (x *Salvager) beforeFaults(ctx context.Context, s *Salvage, past []chain.Past) []chain.Past {
	added := map[string]int64{} // Only korvet's files have the sequence number of the commit that added them.
	for f := range s.newest.Files.All() {
		if f.Own() {
			added[f.Location] = f.Sequence
		}
	}

	latest := int64(0)
	for _, fault := range s.Faults {
		sequence, known := added[fault.File]
		if !known {
			return past
		}
		latest = max(latest, sequence)
	}

	first := sort.Search(len(past), func(i int) bool {
		v, err := x.table.Chain.At(ctx, past[i].Location)
		return err == nil && v.Metadata.LastSequenceNumber() >= latest
	})
	return past[:first]
}

// openRanges lists the ranges that all searches still look for.
func (s *Salvage) openRanges() (all []offsetset.Range) {
	for _, p := range s.all {
		all = append(all, p.data.open...)
		all = append(all, p.tombstones.open...)
	}
	return all
}

func (x *Salvager) takeFrom(ctx context.Context, s *Salvage, r *remains) (more bool, _ error) {
	for _, p := range s.all {
		if r.state.Metadata().TableUUID() != p.newest.Metadata().TableUUID() { // see addRestart
			more = more || len(p.missing()) > 0
			continue
		}
		if err := p.takeFrom(ctx, x.inventory, r); err != nil {
			return false, err
		}
		more = more || len(p.missing().Within(p.start, r.state.Ends[p.Partition])) > 0
	}
	return more, nil
}
