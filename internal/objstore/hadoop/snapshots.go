package hadoop

import (
	"errors"
	"io/fs"
	"path"
	"strings"
	"time"
)

// SnapshotsOf returns when the snapshots were taken that hold a directory: its own, and those of its ancestors.
func (s *Session) SnapshotsOf(name string) (taken []time.Time, _ error) {
	for dir := name; ; dir = path.Dir(dir) {
		snapshots, err := s.ReadDir(path.Join(dir, ".snapshot"))
		hasNone := errors.Is(err, fs.ErrNotExist) || says(err, "not a snapshottable")
		if err != nil && !hasNone {
			return nil, err
		}

		for _, snapshot := range snapshots {
			_, err := s.Stat(path.Join(dir, ".snapshot", snapshot.Name(), strings.TrimPrefix(name, dir)))
			if errors.Is(err, fs.ErrNotExist) {
				continue
			}
			if err != nil {
				return nil, err
			}
			taken = append(taken, snapshot.ModTime())
		}
		if dir == "/" {
			return taken, nil
		}
	}
}
