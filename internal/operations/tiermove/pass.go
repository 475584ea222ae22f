package tiermove

import (
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/objstore/movestate"
	"github.com/korvet-io/korvet/internal/operations/recovery/recoveryfile"
	"github.com/korvet-io/korvet/internal/util/wait"
)

const (
	// filesAtOnce is how many files are read or copied at a time. Each takes up to 32 MiB of buffers.
	filesAtOnce = 8
	// storeClockStep is the precision of the times in a listing.
	storeClockStep = time.Second
)

// catchUp copies everything but the tables' metadata files, while the source changes. A table's file can be deleted
// after a pass has planned to copy it. But if the next pass still needs that file, the table is damaged.
func (m *Mover) catchUp(ctx context.Context) error {
	var missedBefore []string
	for {
		p, err := m.pass(ctx, false)
		if err != nil {
			return err
		}

		missed := p.missing((*file).isOfTable)
		for _, name := range missed {
			if slices.Contains(missedBefore, name) {
				return m.missingError(name)
			}
		}
		if len(missed) == 0 {
			return nil
		}
		missedBefore = missed
	}
}

// complete makes the target a whole copy of a source that does not change.
func (m *Mover) complete(ctx context.Context) error {
	p, err := m.pass(ctx, true)
	if err != nil {
		return err
	}

	if missed := p.missing((*file).isOfTable); len(missed) > 0 {
		return m.missingError(missed[0])
	}
	if missed := p.missing(func(*file) bool { return true }); len(missed) > 0 {
		return fmt.Errorf("%q is not as the store has listed it: repeat the command once all brokers and workers "+
			"have stopped, and all nodes of the store are in sync", m.Source.Folder+missed[0])
	}

	if err := m.renewLatestBackup(ctx, p); err != nil {
		return err
	}
	return m.checkOwner(ctx)
}

func (m *Mover) missingError(name string) error {
	return fmt.Errorf("%q is needed but missing: restore it, or delete its topic", m.Source.Folder+name)
}

// pass copies what the target lacks, and deletes what the source no longer needs, since that may have been erased.
func (m *Mover) pass(ctx context.Context, withMetadata bool) (*plan, error) {
	m.Progress.Begin("reading the tables", 0, 0)
	p, err := m.planner.plan(ctx, withMetadata)
	if err != nil {
		return nil, err
	}
	present, err := list(ctx, m.Target)
	if err != nil {
		return nil, err
	}

	// Deleting comes first, because the target may be full.
	if err := m.checkOwner(ctx); err != nil {
		return nil, err
	}
	if err := prune(ctx, m.Target, present, p); err != nil {
		return nil, err
	}
	if err := m.copier.copyAll(ctx, p, present); err != nil {
		return nil, err
	}

	m.Progress.finish(p)
	if err := m.checkOwner(ctx); err != nil {
		return nil, err
	}
	return p, m.Target.Write(ctx, movestate.Verified, m.move)
}

// renewLatestBackup writes the latest backup again if several clusters have left backups in the source. A recovery
// chooses among them by the store's times, which a copy does not keep.
func (m *Mover) renewLatestBackup(ctx context.Context, p *plan) error {
	var latest *file
	clusters := map[string]bool{}
	for name, f := range p.files {
		if topFolder(name) != recoveryfile.Folder {
			continue
		}
		clusters[path.Dir(name)] = true
		if latest == nil || f.listed.Modified.After(latest.listed.Modified) {
			latest = f
		}
	}

	if len(clusters) < 2 {
		return nil
	}
	if !wait.Sleep(ctx, storeClockStep) {
		return ctx.Err()
	}
	return m.copier.copy(ctx, p, latest, nil)
}

// listing holds objects by their names below the namespace's folder.
type listing map[string]objstore.Object

func list(ctx context.Context, p movestate.Place) (listing, error) {
	objects := listing{}
	err := p.Store.List(ctx, p.Folder, func(o objstore.Object) error {
		if !strings.HasSuffix(o.Location, "/") { // Some tools store an empty object for a folder.
			objects[strings.TrimPrefix(o.Location, p.Folder)] = o
		}
		return nil
	})
	return objects, err
}

// prune deletes the objects that a plan does not have. It clears folders that go whole, so that a directory keeps
// neither their names nor unfinished writes.
func prune(ctx context.Context, target movestate.Place, present listing, p *plan) error {
	kept := map[string]bool{"": true}
	for name := range p.files {
		kept[topFolder(name)] = true
	}

	var objects []string
	folders := map[string]bool{}
	for name, o := range present {
		switch {
		case p.files[name] != nil, strings.HasPrefix(name, movestate.Prefix):
		case kept[topFolder(name)]:
			objects = append(objects, o.Location)
		default:
			folders[topFolder(name)] = true
		}
	}

	if err := target.Store.Delete(ctx, objects); err != nil {
		return err
	}
	return ForEach(ctx, slices.Collect(maps.Keys(folders)), func(ctx context.Context, folder string) error {
		return target.Store.Clear(ctx, target.Folder+folder+"/")
	})
}

// topFolder returns the first folder in a name, or "".
func topFolder(name string) string { return name[:max(0, strings.IndexByte(name, '/'))] }

// ForEach calls do for several items at a time, until it fails.
func ForEach[T any](ctx context.Context, items []T, do func(context.Context, T) error) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(filesAtOnce)
	for _, item := range items {
		group.Go(func() error {
			if ctx.Err() != nil {
				return ctx.Err()
			}
			return do(ctx, item)
		})
	}
	return group.Wait()
}
