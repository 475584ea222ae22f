package tablecopy

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"unique"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/salvage"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/objstore/movestate"
	"github.com/korvet-io/korvet/internal/storage/remote"
)

// ownFolder matches the names of korvet's folders. A listing shows a symbolic link in their place as an object, and
// the files behind it would silently stay behind.
var ownFolder = regexp.MustCompile(`^(_\w+|\w+-[0-9a-f]{8}-[0-9a-f]{8})$`)

// Planner lists the files of a source. Manifests and lists never change, so it reads each one once. It is not safe for
// concurrent use.
type Planner struct {
	source       movestate.Place
	targetFolder string
	// addMore can add further files of a table to a plan. It may be nil.
	addMore func(context.Context, *Plan, *translation, *remote.Found) error

	mu         sync.Mutex // guards references and the plan that is being made
	references map[string][]unique.Handle[reference]
}

// NewPlanner returns a planner for a copy whose tables will lie in a namespace's folder. It sends no request.
func NewPlanner(source movestate.Place, targetFolder string) *Planner {
	return &Planner{source: source, targetFolder: targetFolder, references: map[string][]unique.Handle[reference]{}}
}

// Plan reads all tables of the source. Without their metadata files, no process finds a table in the copy.
func (pl *Planner) Plan(ctx context.Context, withMetadata bool) (*Plan, error) {
	folders, err := pl.source.Store.Folders(ctx, pl.source.Folder)
	if err != nil {
		return nil, err
	}

	p := &Plan{files: map[string]*file{}}
	folders = slices.DeleteFunc(folders, func(name string) bool { return !remote.MayHoldTable(name) })
	err = ForEach(ctx, folders, func(ctx context.Context, folder string) error {
		return pl.addTable(ctx, p, folder, withMetadata)
	})
	if err != nil {
		return nil, err
	}
	if err := pl.expandAll(ctx, p); err != nil {
		return nil, err
	}

	// The listing comes after the tables were read, so that it has every file of theirs that still exists.
	objects, err := list(ctx, pl.source)
	if err != nil {
		return nil, err
	}
	for name, o := range objects {
		if ownFolder.MatchString(name) {
			return nil, fmt.Errorf("%q is not a folder: replace a symbolic link by a bind mount", o.Location)
		}
	}

	p.addListing(objects)
	return p, nil
}

// addTable adds the files that a table's metadata names. A table that is being deleted stays behind.
func (pl *Planner) addTable(ctx context.Context, p *Plan, folder string, withMetadata bool) error {
	found := remote.DiscoverAt(ctx, remote.Settings{}, pl.source.Store, pl.source.Folder+folder)
	err := found.Err
	if err == nil && !found.About.Deleting {
		err = salvage.CheckNewest(ctx, found.Open, found.State)
	}
	if errors.Is(err, chain.ErrNoTable) || found.About.Deleting {
		return nil
	}

	t := newTranslation(found.Location, pl.targetFolder+folder, pl.targetFolder)
	if err == nil {
		err = pl.addVersion(p, t, found.State, withMetadata)
	}
	if err == nil && pl.addMore != nil {
		err = pl.addMore(ctx, p, t, found)
	}
	if err != nil {
		return fmt.Errorf("table %s: %w", found.Name, err)
	}
	return nil
}

func (pl *Planner) addVersion(p *Plan, t *translation, state *tables.State, withMetadata bool) error {
	metadata, err := t.chainFiles(state) // in every pass, so that a refusal comes before the cluster is stopped
	if err != nil {
		return err
	}

	pl.mu.Lock()
	defer pl.mu.Unlock()
	p.tables++
	if err := p.addRoots(t, state); err != nil {
		return err
	}

	if withMetadata {
		for location, content := range metadata {
			p.add(file{name: strings.TrimPrefix(location, pl.targetFolder), role: roleChain, content: content})
		}
	}
	return nil
}

// expandAll adds the files that the plan's lists and manifests name, directly or not.
func (pl *Planner) expandAll(ctx context.Context, p *Plan) (err error) {
	for role := roleHiddenList; role >= roleManifest && err == nil; role-- {
		err = ForEach(ctx, p.withRole(role), func(ctx context.Context, f *file) error { return pl.expand(ctx, p, f) })
	}
	return err
}

// expand adds the files that a manifest or a list names.
func (pl *Planner) expand(ctx context.Context, p *Plan, f *file) (err error) {
	pl.mu.Lock()
	references, known := pl.references[f.name]
	pl.mu.Unlock()

	if !known {
		references, err = pl.readReferences(ctx, f)
	}
	if errors.Is(err, objstore.ErrNotFound) {
		f.missing = true
		return nil
	}
	if err != nil {
		return fmt.Errorf("%s%s: %w", pl.source.Folder, f.sourceName(), err)
	}

	pl.mu.Lock()
	defer pl.mu.Unlock()
	pl.references[f.name] = references
	for _, r := range references {
		p.add(file{name: r.Value().name, role: r.Value().role, table: f.table, current: f.current})
	}
	return nil
}

func (pl *Planner) readReferences(ctx context.Context, f *file) (references []unique.Handle[reference], _ error) {
	data, err := pl.source.Store.Read(ctx, pl.source.Folder+f.sourceName())
	if err != nil {
		return nil, err
	}

	_, err = f.table.translateList(f.role, data, func(location string, role fileRole) (int64, error) {
		name, err := f.table.nameOf(location)
		references = append(references, unique.Make(reference{name, role}))
		return 0, err
	})
	return references, err
}
