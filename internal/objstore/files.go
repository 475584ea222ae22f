package objstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// files serves file:// locations. An object gets its name only after its content and its directories are synced to
// disk.
type files struct {
	root    string // never re-created, since it may be a mount that has gone away
	private bool   // only the owner may read the objects
}

const (
	// tempPrefix marks a file that is being written. Listings skip it.
	tempPrefix = ".unfinished-"
	// abandonedAfter is the time without a write after which such a file's writer counts as dead. Listings then include
	// the file, so that it is swept as an orphan.
	abandonedAfter = 24 * time.Hour
)

// openFiles creates the root directory if it is missing.
func openFiles(location string) (Store, error) {
	root, err := path(location)
	if err == nil {
		if err = makeDirs(root, "/"); err != nil {
			err = fmt.Errorf("%w: %w", ErrDirectory, err)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", location, err)
	}
	return files{root: root}, nil
}

// OpenPrivate is Open, but keeps a directory and its objects from all users except the owner.
func OpenPrivate(ctx context.Context, location string, s S3) (Store, error) {
	store, err := Open(ctx, location, s)
	if hdfs, ok := store.(interface{ makePrivate() }); ok {
		hdfs.makePrivate()
	}

	directory, isDirectory := store.(files)
	if !isDirectory {
		return store, err
	}

	directory.private = true
	_ = os.Chmod(directory.root, 0o700) // Some file systems have no modes. The caller can check the result.
	return directory, nil
}

// Directory returns the directory that a location names. ok is false unless it is a valid file: location.
func Directory(location string) (dir string, ok bool) {
	dir, err := path(location)
	return dir, err == nil
}

// FileLocation returns the location of an absolute path.
func FileLocation(name string) string { return "file://" + strings.ReplaceAll(name, "%", "%25") }

// path returns the decoded file name of file:///dir or, as Java writes it, file:/dir.
func path(location string) (string, error) {
	p, found := strings.CutPrefix(location, "file:")
	if !found {
		return "", fmt.Errorf("%q is not a file: location", location)
	}
	if strings.HasPrefix(p, "///") {
		p = p[2:]
	}
	if !strings.HasPrefix(p, "/") || strings.HasPrefix(p, "//") {
		return "", fmt.Errorf("%q is not an absolute file location", location)
	}
	if plain, err := url.PathUnescape(p); err == nil {
		p = plain
	}
	return filepath.Clean(p), nil
}

// childLocation joins a folder and a name. It keeps the folder's spelling, because callers compare the result with
// locations that they built from the folder.
func childLocation(folder, name string) string {
	return strings.TrimRight(folder, "/") + "/" + strings.ReplaceAll(name, "%", "%25")
}

func (f files) ReadRange(ctx context.Context, location string, p []byte, off int64) error {
	return f.withFile(ctx, location, func(o *os.File) error {
		_, err := io.ReadFull(io.NewSectionReader(o, off, int64(len(p))), p)
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			return ErrShort
		}
		return err
	})
}

func (f files) Read(ctx context.Context, location string) (data []byte, err error) {
	err = f.withFile(ctx, location, func(o *os.File) error {
		data, err = readSmall(o)
		return err
	})
	return data, err
}

func (f files) Size(ctx context.Context, location string) (size int64, err error) {
	err = f.withFile(ctx, location, func(o *os.File) error {
		info, err := o.Stat()
		if err == nil {
			size = info.Size()
		}
		return err
	})
	return size, err
}

func (f files) withFile(ctx context.Context, location string, do func(*os.File) error) error {
	name, err := path(location)
	if err == nil {
		err = ctx.Err()
	}
	if err != nil {
		return wrap("read", location, err)
	}
	o, err := os.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		if err := f.checkRoot(); err != nil {
			return wrap("read", location, err)
		}
		o, err = os.Open(name) // the root may have returned just before the check
	}
	if err != nil {
		return wrap("read", location, err)
	}
	defer func() { _ = o.Close() }()
	return wrap("read", location, do(o))
}

// checkRoot returns ErrGone if the root is missing. Only while it exists does a missing file mean a missing object.
func (f files) checkRoot() error {
	if _, err := os.Stat(f.root); errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w: directory %s", ErrGone, f.root)
	} else if err != nil {
		return err
	}
	return nil
}

func (f files) List(ctx context.Context, folder string, each func(Object) error) error {
	root, err := path(folder)
	if err == nil {
		err = f.checkRoot()
	}
	if err != nil {
		return wrap("list", folder, err)
	}

	start := root
	if _, err := os.Readlink(root); err == nil { // A walk follows a link only with a trailing slash.
		start += "/"
	}
	err = filepath.WalkDir(start, func(name string, d fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) { // removed concurrently, or never written
			return f.checkRoot()
		}
		if err = errors.Join(err, ctx.Err()); err != nil {
			return err
		}
		if d.IsDir() {
			return nil
		}
		info, err := d.Info()
		if errors.Is(err, fs.ErrNotExist) {
			return f.checkRoot()
		}
		if err != nil {
			return err
		}
		if strings.HasPrefix(d.Name(), tempPrefix) && time.Since(info.ModTime()) < abandonedAfter {
			return nil
		}
		location := childLocation(folder, strings.TrimPrefix(name[len(root):], "/"))
		return each(Object{Location: location, Size: info.Size(), Modified: info.ModTime()})
	})
	return wrap("list", folder, err)
}

func (f files) Folders(ctx context.Context, folder string) (names []string, err error) {
	root, err := path(folder)
	if err == nil {
		err = errors.Join(ctx.Err(), f.checkRoot())
	}
	if err != nil {
		return nil, wrap("list", folder, err)
	}
	entries, err := os.ReadDir(root)
	if errors.Is(err, fs.ErrNotExist) { // never written
		err = f.checkRoot()
	}
	for _, e := range entries {
		if e.IsDir() {
			names = append(names, e.Name())
		}
	}
	return names, wrap("list", folder, err)
}

func (files) Clear(ctx context.Context, folder string) error {
	root, err := path(folder)
	if err == nil {
		err = ctx.Err()
	}
	if err == nil {
		err = os.RemoveAll(root)
	}
	return wrapDelete(folder, err)
}

func wrapDelete(location string, err error) error {
	if err = wrap("delete", location, err); errors.Is(err, fs.ErrPermission) {
		return undeletable(err)
	}
	return err
}

func (f files) Delete(ctx context.Context, locations []string) error {
	var failures Failures
	for _, l := range locations {
		name, err := path(l)
		if err == nil {
			err = ctx.Err()
		}
		if err == nil {
			err = os.Remove(name)
		}
		if errors.Is(err, fs.ErrNotExist) {
			err = cmp.Or(f.checkRoot(), err)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			failures.Add(wrapDelete(l, err))
		}
	}
	return failures.Err()
}

var errTooLarge = errors.New("object too large")

func readSmall(r io.Reader) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, maxSmall+1))
	if err == nil && len(data) > maxSmall {
		err = fmt.Errorf("%w: more than %d bytes", errTooLarge, maxSmall)
	}
	return data, err
}

// wrap adds the location and the error kind to an error.
func wrap(verb, location string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s %s: %w", verb, location, wrapKind(err))
}

func wrapKind(err error) error {
	switch {
	case errors.Is(err, unix.ENOSPC), errors.Is(err, unix.EDQUOT):
		return fmt.Errorf("%w: %w", ErrFull, err)
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("%w: %w", ErrNotFound, err)
	case errors.Is(err, fs.ErrExist):
		return fmt.Errorf("%w: %w", ErrExists, err)
	case errors.Is(err, fs.ErrPermission), errors.Is(err, unix.EROFS):
		return fmt.Errorf("%w: %w", ErrDenied, err)
	}
	return err
}
