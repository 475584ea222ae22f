package tablecopy

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/objstore/movestate"
)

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
func prune(ctx context.Context, target movestate.Place, present listing, p *Plan) error {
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

// DeleteCopy empties a Copier's target. The steps of a move go last, since Arriving keeps brokers from using the rest.
func DeleteCopy(ctx context.Context, target movestate.Place) error {
	present, err := list(ctx, target)
	if err != nil {
		return err
	}

	if err := prune(ctx, target, present, &Plan{}); err != nil {
		return err
	}
	return target.Store.Clear(ctx, target.Folder)
}

// topFolder returns the first folder in a name, or "".
func topFolder(name string) string { return name[:max(0, strings.IndexByte(name, '/'))] }
