package setup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
)

// Target is the folder that gets an installation's files.
type Target struct {
	Dir     string
	Service *Service // nil unless Dir is the service's
}

// Path returns where a file of a plan goes.
func (t Target) Path(file string) string { return filepath.Join(t.Dir, filepath.FromSlash(file)) }

// CheckFree fails if one of the paths, which are relative to the folder, is taken.
func (t Target) CheckFree(paths ...string) error {
	for _, path := range paths {
		_, err := os.Lstat(t.Path(path))
		switch {
		case errors.Is(err, fs.ErrNotExist), t.setsAside(path):
		case err != nil:
			return err
		default:
			return fmt.Errorf("%s exists, and is not overwritten: move it away, or choose another folder with --dir", t.Path(path))
		}
	}
	return nil
}

// setsAside reports whether a file is the package's default, which makes way for the new one.
func (t Target) setsAside(path string) bool {
	return path == SettingsFile && t.Service != nil && t.Service.isUnused()
}

// Written is what Write has changed.
type Written struct {
	// SetAside is the new name of the package's default settings, or empty.
	SetAside string

	target  Target
	created []string // files and folders, in order
}

// Write creates all files or none.
func (t Target) Write(files []File) (*Written, error) {
	for _, f := range files {
		if err := t.CheckFree(f.Path); err != nil {
			return nil, err
		}
	}

	w := &Written{target: t}
	for _, f := range files {
		if err := w.write(f); err != nil {
			return nil, errors.Join(err, w.Undo())
		}
	}
	return w, nil
}

func (w *Written) write(f File) error {
	t := w.target
	path := t.Path(f.Path)
	if t.setsAside(f.Path) {
		aside := path + ".packaged"
		if err := os.Link(path, aside); err != nil { // Unlike a rename, this replaces no file.
			return err
		}
		w.SetAside = aside
		if err := os.Remove(path); err != nil {
			return err
		}
	}

	if err := w.makeFolder(filepath.Dir(path)); err != nil {
		return err
	}
	if err := createFile(path, f.Content, t.accessFor(f.Readers)); err != nil {
		return err
	}
	w.created = append(w.created, path)
	return nil
}

// makeFolder creates a folder and its parents. They are open to all, since each file has a mode of its own.
func (w *Written) makeFolder(dir string) error {
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := w.makeFolder(filepath.Dir(dir)); err != nil {
		return err
	}

	if err := os.Mkdir(dir, 0o755); err != nil {
		return err
	}
	w.created = append(w.created, dir)
	if w.target.Service == nil {
		return nil
	}
	return os.Chmod(dir, 0o755) // root's umask must not keep the service out
}

// Undo removes what was written, and brings back the package's settings.
func (w *Written) Undo() (err error) {
	for _, path := range slices.Backward(w.created) {
		err = errors.Join(err, os.Remove(path))
	}
	if w.SetAside != "" {
		err = errors.Join(err, os.Rename(w.SetAside, w.target.Path(SettingsFile)))
	}
	return err
}

// access is a file's mode, and its owner if that is not the current user.
type access struct {
	mode  fs.FileMode
	owner *owner
}

type owner struct{ uid, gid int }

func (t Target) accessFor(readers Readers) access {
	s := t.Service
	switch {
	case readers == Broker && s != nil:
		return access{0o600, &owner{s.UID, s.GID}} // not the group, whose members may be query engines
	case readers == Operators && s != nil:
		return access{0o640, &owner{os.Geteuid(), s.GID}}
	case readers == Broker || readers == Administrator:
		return access{mode: 0o600}
	}
	return access{mode: 0o644}
}

// createFile fails if the file exists. It syncs the file, because a lost key cannot be made again.
func createFile(path string, content []byte, a access) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}

	_, err = file.Write(content)
	if a.owner != nil {
		err = errors.Join(err, file.Chown(a.owner.uid, a.owner.gid))
	}
	err = errors.Join(err, file.Chmod(a.mode), file.Sync(), file.Close())
	if err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return nil
}
