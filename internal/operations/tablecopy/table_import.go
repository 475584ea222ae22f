package tablecopy

import (
	"context"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/objstore/movestate"
	"github.com/korvet-io/korvet/internal/storage/remote"
)

// TableImport copies one table to a new folder of a store that is in use. The source is only read.
type TableImport struct {
	Source, Target movestate.Place
	Table          *remote.Found // in Source
	Location       string        // of the copy, in Target
	Identity       Identity
	// CheckRun precedes each file, and stops the import with its error.
	CheckRun func(context.Context) error
	Check    func(name string, checksum uint32) error // as in CopyOptions
	Progress *Progress

	chain *Plan
}

// CopyFiles copies all but the table's metadata, so no process finds a table at the location yet.
func (i *TableImport) CopyFiles(ctx context.Context) error {
	i.Progress.Begin("reading the table", 0, 0)
	p, err := i.plan(ctx)
	if err != nil {
		return err
	}

	i.chain = &Plan{files: maps.Clone(p.files)}
	maps.DeleteFunc(i.chain.files, func(_ string, f *file) bool { return f.role != roleChain })
	maps.DeleteFunc(p.files, func(_ string, f *file) bool { return f.role == roleChain })

	p.waiveOldSnapshots()
	if err := p.checkComplete(false); err != nil {
		return err
	}
	if err := i.copier(i.CheckRun).copyAll(ctx, p, listing{}); err != nil {
		return err
	}
	return p.checkComplete(false)
}

// Publish writes the table's metadata. CopyFiles must have succeeded.
func (i *TableImport) Publish(ctx context.Context) error {
	c := i.copier(context.Context.Err)
	for _, name := range slices.Sorted(maps.Keys(i.chain.files)) { // The version comes before its hint.
		if err := c.copy(ctx, i.chain, i.chain.files[name], listing{}); err != nil {
			return err
		}
	}
	return nil
}

func (i *TableImport) plan(ctx context.Context) (*Plan, error) {
	t := newTranslation(i.Table.Location, i.Location, i.Target.Folder)
	t.identity = &i.Identity
	t.renamed = strings.NewReplacer(path.Base(i.Location), path.Base(i.Table.Location))

	p := &Plan{files: map[string]*file{}}
	pl := NewPlanner(i.Source, i.Target.Folder)
	if err := pl.addVersion(p, t, i.Table.State, true); err != nil {
		return nil, err
	}
	if err := pl.expandAll(ctx, p); err != nil {
		return nil, err
	}

	objects, err := list(ctx, i.Source)
	p.noteListed(objects)
	return p, err
}

func (i *TableImport) copier(checkRun func(context.Context) error) *Copier {
	options := CopyOptions{Check: i.Check}
	return &Copier{Source: i.Source, Target: i.Target, Progress: i.Progress, CheckRun: checkRun, CopyOptions: options}
}
