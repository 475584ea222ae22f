package testhome

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

// Decoy stands in for the user's home directory, and shows afterwards whether a process has used it.
//
// It is a symbolic link to an empty directory. Linux updates a link's access time whenever a path leads through it, so
// even looking for a file that is not there leaves a trace. On a file system without access times, only writes do.
type Decoy struct {
	// Path is the value for HOME.
	Path string

	target string
}

// NewDecoy creates a decoy in an existing directory, which the caller removes.
func NewDecoy(dir string) (Decoy, error) {
	d := Decoy{Path: filepath.Join(dir, "home"), target: filepath.Join(dir, "home-files")}
	if err := os.Mkdir(d.target, 0o700); err != nil {
		return Decoy{}, fmt.Errorf("create decoy home: %w", err)
	}
	if err := os.Symlink(d.target, d.Path); err != nil {
		return Decoy{}, fmt.Errorf("link decoy home: %w", err)
	}
	if err := unix.Lutimes(d.Path, make([]unix.Timeval, 2)); err != nil {
		return Decoy{}, fmt.Errorf("reset access time of decoy home: %w", err)
	}
	return d, nil
}

// CheckUnused returns an error if a process has read from or written to the decoy.
func (d Decoy) CheckUnused() error {
	const advice = "call testhome.Run from the package's TestMain"

	var written []string
	err := fs.WalkDir(os.DirFS(d.target), ".", func(path string, _ fs.DirEntry, err error) error {
		if path != "." {
			written = append(written, "~/"+path)
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("list decoy home: %w", err)
	}
	if len(written) > 0 {
		return fmt.Errorf("a test wrote %s: %s", strings.Join(written[:min(len(written), 5)], ", "), advice)
	}

	var link unix.Stat_t
	if err := unix.Lstat(d.Path, &link); err != nil {
		return fmt.Errorf("read access time of decoy home: %w", err)
	}
	if link.Atim.Sec != 0 {
		return errors.New("a test looked into the user's home directory: " + advice)
	}
	return nil
}
