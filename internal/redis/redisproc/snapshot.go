package redisproc

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"time"

	"github.com/korvet-io/korvet/internal/redis/rdb"
	"github.com/korvet-io/korvet/internal/util/wait"
)

// snapshotPoll is the interval for polling a server whose files cannot be copied yet.
const snapshotPoll = 50 * time.Millisecond

// errFilesChanging means that the server is replacing its append-only file.
var errFilesChanging = errors.New("redis is rewriting its append-only file, or cannot write to it")

// Snapshot is a server's data at one moment, as the files from which another server can start.
type Snapshot struct {
	Parts []Part
	open  []io.Closer
}

// Part is a file of a Snapshot.
type Part struct {
	Name    string // below the server's directory
	Size    int64  // 0 if it is not known
	Content io.Reader
}

// IsPartName reports whether a Part can have a name.
func IsPartName(name string) bool {
	return name == singleAOF || (path.Dir(name) == aofDir && path.Clean(name) == name)
}

// SnapshotOfRDB wraps an RDB file, which every server also accepts as the beginning of an append-only file.
func SnapshotOfRDB(content io.ReadCloser) *Snapshot {
	return &Snapshot{Parts: []Part{{Name: singleAOF, Content: content}}, open: []io.Closer{content}}
}

// Close releases the parts.
func (s *Snapshot) Close() {
	for _, c := range s.open {
		_ = c.Close() // Nothing was written.
	}
}

// OpenSnapshot returns the append-only file of the server that runs in a directory, with at least the writes that it
// has applied so far. ctx bounds only this call.
//
// The file is only appended to, and a rewrite makes a new one. So the beginning of an open file stays as it is, and
// the server needs no fork and no room on its disk.
func OpenSnapshot(ctx context.Context, dir string) (*Snapshot, error) {
	for {
		s := &Snapshot{}
		err := s.openSettled(ctx, dir)
		if err == nil {
			return s, nil
		}

		s.Close()
		if !errors.Is(err, errFilesChanging) || !wait.Sleep(ctx, snapshotPoll) {
			return nil, fmt.Errorf("copy the append-only file in %s: %w", dir, err)
		}
	}
}

// openSettled opens the files while no rewrite runs. After a member has received a full copy, its files are outdated
// until such a rewrite ends.
func (s *Snapshot) openSettled(ctx context.Context, dir string) error {
	before, err := settledStatus(ctx, dir)
	if err != nil {
		return err
	}
	files := RunningFiles(dir)
	defer files.disconnect()
	if err := files.flush(ctx); err != nil {
		return err
	}

	errOpen := s.openFiles(dir)
	after, err := settledStatus(ctx, dir)
	switch {
	case err != nil:
		return err
	case after.baseSize != before.baseSize:
		return errFilesChanging
	case errOpen != nil:
		return errOpen
	}
	return s.cutAtCommands(after)
}

func settledStatus(ctx context.Context, dir string) (aofStatus, error) {
	info, err := call(ctx, dir, "INFO", "persistence")
	if err != nil {
		return aofStatus{}, err
	}

	status := parseAOFStatus(info)
	if status.rewriting || !status.writing {
		return status, errFilesChanging
	}
	return status, nil
}

func (s *Snapshot) openFiles(dir string) error {
	name := path.Join(aofDir, aofManifest)
	manifest, err := os.ReadFile(filepath.Join(dir, name))
	if errors.Is(err, fs.ErrNotExist) {
		return s.openFile(dir, singleAOF)
	}
	if err != nil {
		return err
	}

	s.Parts = append(s.Parts, Part{Name: name, Size: int64(len(manifest)), Content: bytes.NewReader(manifest)})
	for _, name := range append(namesIn(manifest, baseFile), namesIn(manifest, incrementalFile)...) {
		if err := s.openFile(dir, path.Join(aofDir, name)); err != nil {
			return err
		}
	}
	return nil
}

func (s *Snapshot) openFile(dir, name string) error {
	f, err := os.Open(filepath.Join(dir, name))
	if err != nil {
		return err
	}
	s.open = append(s.open, f)

	info, err := f.Stat()
	if err != nil {
		return err
	}
	s.Parts = append(s.Parts, Part{Name: name, Size: info.Size(), Content: f})
	return nil
}

// cutAtCommands ends each open file after a whole command. Its size may have been read in the middle of a write, but
// the server has finished that write before it reported its status.
func (s *Snapshot) cutAtCommands(status aofStatus) error {
	for i := range s.Parts {
		part := &s.Parts[i]
		f, isFile := part.Content.(*os.File)
		if !isFile {
			continue
		}

		var err error
		intact := part.Size
		if part.Name == singleAOF {
			intact = status.size
		} else if hasCommands, _ := path.Match("*/*.incr.aof", part.Name); hasCommands {
			intact, _, err = scanCommands(readFrom(f, 0))
		}
		if err != nil {
			return err
		}
		if intact < part.Size {
			return damagedPart(f)
		}

		part.Size = intact
		part.Content = io.NewSectionReader(f, 0, intact)
		if path.Ext(part.Name) == ".rdb" {
			checker := rdb.NewChecker()
			part.Content = io.MultiReader(io.TeeReader(part.Content, checker), checkedEnd{f, checker})
		}
	}
	return nil
}

// checkedEnd follows the content of an RDB file. A running server never reads that file, so it would not notice damage.
type checkedEnd struct {
	file    *os.File
	checker *rdb.Checker
}

func (e checkedEnd) Read([]byte) (int, error) {
	if !e.checker.Intact() {
		return 0, damagedPart(e.file)
	}
	return 0, io.EOF
}

func damagedPart(f *os.File) error {
	return fmt.Errorf("%s is damaged: send BGREWRITEAOF to this Redis before it stops, and check the disk", f.Name())
}

// MoveData moves the append-only file between two directories of one disk, in which no servers run. It replaces any
// that the second has.
func MoveData(from, to string) error {
	if err := os.RemoveAll(aofPath(to)); err != nil {
		return err
	}
	source := aofPath(from)
	return os.Rename(source, filepath.Join(to, filepath.Base(source)))
}
