package tablecopy

import (
	"context"
	"errors"
	"path"
	"time"

	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/storage/remote"
)

// File describes a file of a Plan.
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

// Files describes the plan's files, in no order.
func (p *Plan) Files() (files []File) {
	for name, f := range p.files {
		extension := path.Ext(name)
		files = append(files, File{
			Name: name, Size: f.listed.Size, Modified: f.listed.Modified, Missing: f.missing,
			Needed: f.current, History: !f.current && f.isOfTable() && f.role != roleStatistics,
			Constant: f.role == roleData && (extension == ".parquet" || extension == ".l0"),
		})
	}
	return files
}

// List returns the files of the tables' current versions without their metadata files, and the objects beside them. It
// is for a copy that leaves them untranslated, of which a TierImport can make a tier.
func (pl *Planner) List(ctx context.Context) ([]File, error) {
	p, err := pl.Plan(ctx, false)
	if err != nil {
		return nil, err
	}
	return p.Files(), nil
}

// ListSince is List for all versions of each table from a number on, with their metadata files. Both maps have the
// names of the tables' folders as keys, and the versions are in order.
func (pl *Planner) ListSince(ctx context.Context, since map[string]int64) ([]File, map[string][]Version, error) {
	versions := map[string][]Version{}
	pl.addMore = func(ctx context.Context, p *Plan, t *translation, found *remote.Found) error {
		folder := path.Base(found.Location)
		return eachVersion(ctx, found, since[folder], func(s *tables.State) error {
			name, _ := t.nameOf(s.MetadataLocation()) // It lies in the table's folder.

			pl.mu.Lock()
			defer pl.mu.Unlock()
			versions[folder] = append([]Version{{s.Version(), name, s.Ends, s.TopicVersion()}}, versions[folder]...)
			p.add(file{name: name, role: roleData, table: t, current: true})
			return p.addRoots(t, s)
		})
	}
	defer func() { pl.addMore = nil }()

	files, err := pl.List(ctx)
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
