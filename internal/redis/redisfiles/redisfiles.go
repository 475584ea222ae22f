// Package redisfiles finds the files in a Redis server's directory that a rewrite has not replaced. Redis never removes
// those of a crashed fork, of an earlier version or of a persistence mode that was turned off, and they hold old data.
package redisfiles

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
)

// Listing describes files by their paths.
type Listing map[string]fs.FileInfo

// List returns the files that are not empty and match a pattern, or lie in a folder that does. Patterns are those of
// fs.Glob, relative to dir. Redis's temporary files are always included.
func List(dir string, patterns ...string) (Listing, error) {
	if _, err := os.ReadDir(dir); err != nil { // fs.Glob would hide it
		return nil, err
	}

	listing := Listing{}
	root := os.DirFS(dir)
	add := func(name string, _ fs.DirEntry, err error) error {
		var file fs.FileInfo
		if err == nil {
			file, err = fs.Stat(root, name)
		}
		if err == nil && file.Mode().IsRegular() && file.Size() > 0 {
			listing[filepath.Join(dir, name)] = file
		}
		if errors.Is(err, fs.ErrNotExist) { // Redis has just removed it
			return nil
		}
		return err
	}

	for _, pattern := range slices.Concat(patterns, []string{"temp-*.rdb", "temp-*.aof"}) {
		names, err := fs.Glob(root, pattern)
		for _, name := range names {
			err = errors.Join(err, fs.WalkDir(root, name, add))
		}
		if err != nil {
			return nil, err
		}
	}
	return listing, nil
}

// Unchanged returns the sorted paths of the files that are still as they were listed.
func (l Listing) Unchanged() (paths []string) {
	for path, before := range l {
		now, err := os.Stat(path)
		if err == nil && os.SameFile(before, now) && now.ModTime().Equal(before.ModTime()) {
			paths = append(paths, path)
		}
	}
	slices.Sort(paths)
	return paths
}
