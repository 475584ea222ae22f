package repository

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/operations/tablecopy"
)

// View is a read-only store that shows files of a backup at their original locations.
type View struct {
	objstore.Store // refuses the other requests

	repo   *Repository
	folder string
	files  []File // in the order of their names
}

// View shows files below a namespace's folder.
func (r *Repository) View(folder string, files []File) *View {
	refuse := func(context.Context, bool, ...string) error { return errors.ErrUnsupported }
	sorted := slices.SortedFunc(slices.Values(files), func(a, b File) int { return strings.Compare(a.Name, b.Name) })
	return &View{Store: objstore.Guard(nil, refuse), repo: r, folder: folder, files: sorted}
}

func (v *View) search(location string) (index int, found bool) {
	name := strings.TrimPrefix(location, v.folder)
	return slices.BinarySearchFunc(v.files, name, func(f File, name string) int { return strings.Compare(f.Name, name) })
}

func (v *View) file(location string) (File, error) {
	i, found := v.search(location)
	if !found {
		return File{}, fmt.Errorf("read %s from the backup: %w", location, objstore.ErrNotFound)
	}
	return v.files[i], nil
}

// Check returns a *Damage unless a file that was read with ReadRange had its checksum.
func (v *View) Check(name string, checksum uint32) error {
	f, err := v.file(v.folder + name)
	return v.repo.compare(f, checksum, err)
}

// ReadRange implements objstore.Store.
func (v *View) ReadRange(ctx context.Context, location string, p []byte, off int64) error {
	f, err := v.file(location)
	if err != nil {
		return err
	}
	return v.repo.Store.ReadRange(ctx, v.repo.locationOf(f), p, off)
}

// Read implements objstore.Store. A lost copy is a *Damage, because a missing metadata file would hide its table.
func (v *View) Read(ctx context.Context, location string) (data []byte, _ error) {
	f, err := v.file(location)
	if err != nil {
		return nil, err
	}

	err = v.repo.Extract(ctx, f, new(tablecopy.Progress), func(content io.Reader) (err error) {
		data, err = io.ReadAll(content)
		return err
	})
	return data, err
}

// Size implements objstore.Store.
func (v *View) Size(_ context.Context, location string) (int64, error) {
	f, err := v.file(location)
	return f.Size, err
}

// List implements objstore.Store.
func (v *View) List(_ context.Context, folder string, each func(objstore.Object) error) error {
	first, _ := v.search(folder)
	for _, f := range v.files[first:] {
		location := v.folder + f.Name
		if !strings.HasPrefix(location, folder) {
			break
		}
		if err := each(objstore.Object{Location: location, Size: f.Size}); err != nil {
			return err
		}
	}
	return nil
}

// Folders implements objstore.Store.
func (v *View) Folders(ctx context.Context, folder string) (names []string, _ error) {
	err := v.List(ctx, folder, func(o objstore.Object) error {
		if name, _, isFolder := strings.Cut(strings.TrimPrefix(o.Location, folder), "/"); isFolder {
			names = append(names, name)
		}
		return nil
	})
	slices.Sort(names)
	return slices.Compact(names), err
}
