// Package spill keeps the folders and files for the rows of a query that do not fit into memory.
package spill

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/korvet-io/korvet/internal/util/forksafe"
)

const prefix = "korvet-spill-"

// Folder belongs to one DuckDB process. The broker holds a lock on it, so a folder without a lock is a leftover.
type Folder struct {
	Path string // absolute

	lock *forksafe.LockedFile
}

// New creates a folder that only this user can read.
func New(parent string) (*Folder, error) {
	parent, err := filepath.Abs(parent)
	if err != nil {
		return nil, err
	}
	if err := os.MkdirAll(parent, 0o700); err != nil {
		return nil, err
	}

	// A broker that starts meanwhile takes the folder for a leftover until it is locked.
	for {
		path, err := os.MkdirTemp(parent, prefix)
		if err != nil {
			return nil, err
		}

		folder, err := lock(path)
		wasTaken := errors.Is(err, forksafe.ErrLocked) || errors.Is(err, fs.ErrNotExist)
		if !wasTaken {
			return folder, err
		}
	}
}

// NewFile creates a file that only this user can read. It has no name, so its space is free when it is closed or the
// process ends.
func NewFile(parent string) (*os.File, error) {
	folder, err := New(parent)
	if err != nil {
		return nil, err
	}

	file, err := os.CreateTemp(folder.Path, "")
	if err := errors.Join(err, folder.Remove()); err != nil {
		_ = file.Close() // It may be nil.
		return nil, err
	}
	return file, nil
}

func lock(path string) (*Folder, error) {
	locked, err := forksafe.TryLock(path, os.O_RDONLY)
	if err != nil {
		return nil, err
	}

	if _, err := os.Stat(path); err != nil {
		return nil, errors.Join(err, locked.Close())
	}
	return &Folder{Path: path, lock: locked}, nil
}

// Bytes returns the size of the folder's files.
func (f *Folder) Bytes() (total int64) {
	entries, _ := os.ReadDir(f.Path) // DuckDB may be deleting them.
	for _, entry := range entries {
		if info, err := entry.Info(); err == nil {
			total += info.Size()
		}
	}
	return total
}

// Remove deletes the folder with its files.
func (f *Folder) Remove() error { return errors.Join(os.RemoveAll(f.Path), f.lock.Close()) }

// RemoveLeftovers deletes the folders of brokers that have crashed. It skips those of other users.
func RemoveLeftovers(parent string) error {
	entries, err := os.ReadDir(parent)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("list spill folders: %w", err)
	}

	var problems []error
	for _, entry := range entries {
		if !entry.IsDir() || !strings.HasPrefix(entry.Name(), prefix) {
			continue
		}
		if folder, err := lock(filepath.Join(parent, entry.Name())); err == nil {
			problems = append(problems, folder.Remove())
		}
	}
	return errors.Join(problems...)
}
