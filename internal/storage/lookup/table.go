package lookup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/keyindex"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
)

const (
	// fileReaders is how many files of a table are opened at a time.
	fileReaders = 8
	// maxBuilders bounds the directories of all tables that are being built, each with 4 more bytes a row meanwhile.
	maxBuilders = 4
)

// tableVersion is one version of a topic's table.
type tableVersion struct {
	table *tables.Table
	state *tables.State
}

// tableFile is a data file, or a hidden file of tombstones, as one version of the table has it. It never changes.
type tableFile struct {
	*manifest.File
	tombstones bool
	source     datafile.Source
	data       *datafile.File
	directory  *keyindex.Directory            // nil if there was no memory for it
	deleted    map[string]*datafile.Positions // by delete file
}

// tableIndex holds the files of a table.
type tableIndex struct {
	version *tableVersion          // nil if the topic has no table
	listed  *tableVersion          // the one that files belongs to
	files   map[int32][]*tableFile // by partition, in descending order of their last offsets
	opened  map[string]*tableFile  // by location; includes the progress of a refresh that has failed
	bytes   int64
	// smallestUnindexed is the least memory that gives one more file a directory, or 0 if all have one.
	smallestUnindexed int64
}

// readTable reads the newest version from the store, and not from a cache, since an engine may have erased rows.
func (x *index) readTable(ctx context.Context) error {
	f := x.finder
	if f.Tier == nil || !x.topic.Config.RemoteStorage {
		x.table = tableIndex{}
		return nil
	}

	entry, reserved, err := f.Registry.FindTable(ctx, x.topic.ID)
	if err != nil {
		return err
	}
	if !reserved {
		x.table = tableIndex{}
		return nil
	}

	table := f.Tier.Table(entry)
	state, err := table.State(ctx)
	switch {
	case errors.Is(err, chain.ErrNoTable) && !entry.MayHave(0): // It is yet to be created.
		x.table = tableIndex{}
		return nil
	case err != nil:
		return fmt.Errorf("read table %s: %w", entry.Name, err)
	case state.Deleting():
		return fmt.Errorf("%w: its table is being deleted", errUnsettled)
	}

	if v := x.table.version; v == nil || !slices.Equal(v.state.Raw(), state.Raw()) {
		x.table.version = &tableVersion{table, state}
	}
	return nil
}

// indexFiles opens the files of the table's version. It reads only what earlier versions did not have.
func (x *index) indexFiles(ctx context.Context) error {
	t := &x.table
	hasNewRoom := t.smallestUnindexed > 0 && x.account.hasRoom(t.smallestUnindexed)
	if t.version == nil || (t.version == t.listed && !hasNewRoom) {
		return nil
	}
	listing, err := t.version.table.List(ctx, t.version.state)
	if err != nil {
		return err
	}

	// The files that have left the table give their memory to those that replace them.
	before := map[string]*tableFile{}
	eachFile(listing, func(_ *manifest.Files, file *manifest.File) {
		if known := t.opened[file.Location]; known != nil {
			before[file.Location] = known
		}
	})
	t.listed = nil
	t.set(before)
	x.account.settle(x.bytes())

	after, err := x.openFiles(ctx, listing, before)
	t.set(after)
	if err != nil {
		return err
	}
	t.listed = t.version
	return nil
}

// eachFile visits the data files and the files of tombstones, each with the list that has its delete files.
func eachFile(listing tables.Listing, visit func(*manifest.Files, *manifest.File)) {
	for _, list := range []*manifest.Files{listing.Files, listing.Hidden.Tombstones} {
		for file := range list.All() {
			visit(list, file)
		}
	}
}

// openFiles returns the files by location. After an error, some are missing or as they were before.
func (x *index) openFiles(
	ctx context.Context, listing tables.Listing, before map[string]*tableFile,
) (map[string]*tableFile, error) {
	var mu sync.Mutex
	after := map[string]*tableFile{}
	readers, ctx := errgroup.WithContext(ctx)
	readers.SetLimit(fileReaders)
	eachFile(listing, func(list *manifest.Files, file *manifest.File) {
		readers.Go(func() error {
			known := before[file.Location]
			opened := &tableFile{File: file, tombstones: list != listing.Files}
			err := x.openFile(ctx, opened, known, list.DeletesOf(file))
			if err != nil {
				opened = known
				err = fmt.Errorf("index %s: %w", file.Location, err)
			}

			mu.Lock()
			defer mu.Unlock()
			if opened != nil {
				after[file.Location] = opened
			}
			return err
		})
	})
	return after, readers.Wait()
}

// openFile completes a file, with the parts that are known from an earlier version. known may be nil.
func (x *index) openFile(ctx context.Context, file, known *tableFile, deletes []*manifest.Deletes) (err error) {
	scanner := x.table.version.table.Scanner
	file.source = scanner.Source(file.Location)
	if known == nil {
		known = &tableFile{}
		known.data, err = datafile.Open(ctx, file.source, file.Bytes)
		if err != nil {
			return err
		}
	}
	file.data = known.data
	file.directory = known.directory

	file.deleted = make(map[string]*datafile.Positions, len(deletes))
	for _, d := range deletes {
		positions, isKnown := known.deleted[d.Location]
		if !isKnown {
			positions, err = scanner.Deleted(ctx, keyindex.Table{}, file.File, []*manifest.Deletes{d})
			if err != nil {
				return err
			}
		}
		file.deleted[d.Location] = positions
	}

	if file.directory == nil && x.account.reserve(file.directoryBytes()) {
		file.directory, err = x.finder.buildDirectory(ctx, file)
	}
	return err
}

func (f *Finder) buildDirectory(ctx context.Context, file *tableFile) (*keyindex.Directory, error) {
	if err := f.builders.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	defer f.builders.Release(1)

	fingerprints := make([]keyindex.Fingerprint, 0, file.data.Rows())
	err := file.data.EachKey(ctx, file.source, func(_ int64, key []byte) {
		fingerprints = append(fingerprints, keyindex.FingerprintOf(key))
	})
	if err != nil {
		return nil, err
	}
	return keyindex.NewDirectory(fingerprints), nil
}

// set replaces the files.
func (t *tableIndex) set(opened map[string]*tableFile) {
	t.opened = opened
	t.files = map[int32][]*tableFile{}
	t.bytes = 0
	t.smallestUnindexed = 0
	for _, file := range opened {
		t.files[file.Partition] = append(t.files[file.Partition], file)
		t.bytes += file.bytes()
		if file.directory == nil {
			needed := file.directoryBytes()
			t.smallestUnindexed = min(cmp.Or(t.smallestUnindexed, needed), needed)
		}
	}
	for _, files := range t.files {
		slices.SortFunc(files, func(a, b *tableFile) int { return cmp.Compare(b.Last, a.Last) })
	}
}

// directoryBytes exceeds every limit for a file with more rows than a directory can have.
func (f *tableFile) directoryBytes() int64 {
	if f.data.Rows() > math.MaxUint32 {
		return math.MaxInt64 >> 8
	}
	return keyindex.DirectoryBytes(f.data.Rows())
}

func (f *tableFile) bytes() int64 {
	bytes := f.data.Weight()
	for _, positions := range f.deleted {
		bytes += positions.Weight()
	}
	if f.directory != nil {
		bytes += f.directoryBytes()
	}
	return bytes
}

func (f *tableFile) isDeleted(position int64) bool {
	for _, positions := range f.deleted {
		if positions.Has(position) {
			return true
		}
	}
	return false
}
