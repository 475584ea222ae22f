package objstore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

// makeDirs creates a directory and its parents below root, which must exist, and syncs their names to disk.
func makeDirs(dir, root string) error {
	if info, err := os.Stat(dir); err == nil {
		if !info.IsDir() {
			return &fs.PathError{Op: "mkdir", Path: dir, Err: unix.ENOTDIR}
		}
		return nil
	}
	if dir == root || dir == "/" {
		return fmt.Errorf("%w: directory %s", ErrGone, root)
	}
	if err := makeDirs(filepath.Dir(dir), root); err != nil {
		return err
	}
	if err := os.Mkdir(dir, 0o755); errors.Is(err, fs.ErrExist) { // a concurrent writer created and syncs it
		return nil
	} else if err != nil {
		return err
	}
	return SyncDir(filepath.Dir(dir))
}

func (f files) Put(ctx context.Context, location string, body io.Reader) error {
	return f.write(ctx, location, body, os.Rename)
}

func (f files) PutIfAbsent(ctx context.Context, location string, body []byte) error {
	return f.write(ctx, location, strings.NewReader(string(body)), func(from, to string) error {
		if err := os.Link(from, to); err != nil { // unlike a rename, it never replaces
			return err
		}
		return os.Remove(from)
	})
}

// write writes a temporary file in the object's directory, and calls place to give it the object's name.
func (f files) write(
	ctx context.Context, location string, body io.Reader, place func(from, to string) error,
) (err error) {
	defer func() { err = wrap("write", location, err) }()
	name, err := path(location)
	if err != nil {
		return err
	}
	dir := filepath.Dir(name)
	if err := makeDirs(dir, f.root); err != nil {
		return err
	}
	temp, err := os.CreateTemp(dir, tempPrefix)
	if failed, ok := errors.AsType[*fs.PathError](err); ok {
		return withoutTempName(err, failed.Path, name)
	}
	if err != nil {
		return err
	}
	defer func() {
		_ = temp.Close()
		if err != nil {
			_ = os.Remove(temp.Name())
			err = withoutTempName(err, temp.Name(), name)
		}
	}()
	if _, err := io.Copy(temp, &contextReader{ctx, body}); err != nil {
		return err
	}
	if !f.private { // A temporary file begins as private.
		err = temp.Chmod(0o644)
	}
	if err := errors.Join(err, temp.Sync(), temp.Close()); err != nil {
		return err
	}
	if err := place(temp.Name(), name); err != nil {
		return err
	}
	return SyncDir(dir)
}

// withoutTempName replaces the random name of a temporary file in an error by the object's. Callers compare texts to
// log a repeated failure once.
func withoutTempName(err error, temp, name string) error {
	if p, ok := errors.AsType[*fs.PathError](err); ok && p.Path == temp {
		return &fs.PathError{Op: p.Op, Path: name, Err: p.Err}
	}
	if l, ok := errors.AsType[*os.LinkError](err); ok && l.Old == temp {
		return &fs.PathError{Op: l.Op, Path: name, Err: l.Err}
	}
	return err
}

// contextReader fails once its context has ended.
type contextReader struct {
	ctx context.Context
	r   io.Reader
}

func (s *contextReader) Read(p []byte) (int, error) {
	if err := s.ctx.Err(); err != nil {
		return 0, err
	}
	return s.r.Read(p)
}

// SyncDir makes a new name survive a power cut.
func SyncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer func() { _ = d.Close() }()
	if err := d.Sync(); err != nil && !errors.Is(err, unix.EINVAL) { // some file systems cannot sync a directory
		return err
	}
	return nil
}
