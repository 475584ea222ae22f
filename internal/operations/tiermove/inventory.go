package tiermove

import (
	"context"
	"errors"
	"path"
	"time"

	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/relocation"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/objstore/movestate"
	"github.com/korvet-io/korvet/internal/storage/remote"
)

// Inventory lists the files that a move would take, for a copy that leaves them untranslated. An Import can make a tier
// of such a copy. It is not safe for concurrent use.
type Inventory struct{ planner *planner }

// NewInventory returns the inventory of a place. It sends no request.
func NewInventory(source movestate.Place) *Inventory {
	return &Inventory{newPlanner(source, source.Folder)}
}

// File is an entry of an Inventory.
type File struct {
	Name     string // below the namespace's folder
	Size     int64
	Modified time.Time
	Needed   bool // a table's present rows depend on it
	History  bool // only its earlier snapshots, tags or branches do
	Missing  bool // a table refers to it, but the store lacks it
	Constant bool // it holds records, and has the same bytes in every store that the tier moves to
}

// Version describes one metadata file of a table.
type Version struct {
	Number       int64           `json:"number"`
	File         string          `json:"file"`
	Ends         map[int32]int64 `json:"ends"`
	TopicVersion int64           `json:"topic_version"`
}

// List returns the files of the tables' current versions without their metadata files, and the objects beside them.
func (i *Inventory) List(ctx context.Context) (files []File, _ error) {
	p, err := i.planner.plan(ctx, false)
	if err != nil {
		return nil, err
	}

	for name, f := range p.files {
		extension := path.Ext(name)
		files = append(files, File{
			Name: name, Size: f.listed.Size, Modified: f.listed.Modified, Missing: f.missing,
			Needed: f.current, History: !f.current && f.isOfTable() && f.role != relocation.RoleStatistics,
			Constant: f.role == relocation.RoleData && (extension == ".parquet" || extension == ".l0"),
		})
	}
	return files, nil
}

// ListSince is List for all versions of each table from a number on, with their metadata files. Both maps have the
// names of the tables' folders as keys, and the versions are in order.
func (i *Inventory) ListSince(ctx context.Context, since map[string]int64) ([]File, map[string][]Version, error) {
	pl := i.planner
	versions := map[string][]Version{}
	pl.addMore = func(ctx context.Context, p *plan, t *table, found *remote.Found) error {
		folder := path.Base(found.Location)
		return eachVersion(ctx, found, since[folder], func(s *tables.State) error {
			name, _ := t.nameOf(s.MetadataLocation()) // It lies in the table's folder.

			pl.mu.Lock()
			defer pl.mu.Unlock()
			versions[folder] = append([]Version{{s.Version(), name, s.Ends, s.TopicVersion()}}, versions[folder]...)
			p.add(file{name: name, role: relocation.RoleData, table: t, current: true})
			return p.addRoots(t, s)
		})
	}
	defer func() { pl.addMore = nil }()

	files, err := i.List(ctx)
	return files, versions, err
}

// eachVersion visits a table's current version, and the earlier ones down to a number as far as they exist.
func eachVersion(ctx context.Context, found *remote.Found, oldest int64, visit func(*tables.State) error) error {
	for s := found.State; ; {
		err := visit(s)
		if err != nil || s.Version() <= max(oldest, 1) {
			return err
		}

		s, err = found.Open.At(ctx, s.Version()-1)
		if errors.Is(err, objstore.ErrNotFound) {
			return nil
		}
		if err != nil {
			return err
		}
	}
}
