package redisproc

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/korvet-io/korvet/internal/redis/rdb"
)

// A power failure can leave the end of the append-only file cut off, or filled with zeros or other data. Like Kafka, the
// broker then starts with the intact part. Commands that follow the damage would be lost too, so that is left to the
// operator. The exception is the hole that a full disk leaves: see aof_hole.go.

const (
	aofDir      = "appendonlydir"
	aofManifest = "appendonly.aof.manifest"
	singleAOF   = "appendonly.aof" // of Redis 6.2
	// damagedPrefix begins the name of a damaged end's copy, in the data directory.
	damagedPrefix = "damaged-"
)

// aofPath returns the folder of the append-only file, or for Redis 6.2 the file itself.
func aofPath(dir string) string {
	if _, err := os.Stat(filepath.Join(dir, aofDir)); err != nil {
		return filepath.Join(dir, singleAOF)
	}
	return filepath.Join(dir, aofDir)
}

// DamagedEnds returns the paths of the damaged ends that were cut off the append-only file, oldest first.
func DamagedEnds(dir string) []string { return filesWithPrefix(dir, damagedPrefix) }

// reportPath names a new file in the data directory that reports damage of another file.
func reportPath(dir, prefix, damaged string) string {
	return filepath.Join(dir, prefix+time.Now().UTC().Format("20060102T150405.000Z-")+filepath.Base(damaged))
}

func filesWithPrefix(dir, prefix string) (paths []string) {
	entries, _ := os.ReadDir(dir) // a missing directory has none
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), prefix) {
			paths = append(paths, filepath.Join(dir, e.Name()))
		}
	}
	return paths
}

// commandFiles returns the files that hold commands, in the order in which Redis loads them.
func commandFiles(dir string) ([]string, error) {
	paths, err := manifestFiles(dir, incrementalFile)
	if errors.Is(err, fs.ErrNotExist) {
		return []string{filepath.Join(dir, singleAOF)}, nil
	}
	return paths, err
}

// The types of files in the manifest.
const (
	baseFile        = "b"
	incrementalFile = "i"
)

// manifestFiles returns the files of one type that the manifest lists.
func manifestFiles(dir, wanted string) (paths []string, _ error) {
	manifest, err := os.ReadFile(filepath.Join(dir, aofDir, aofManifest))
	for _, name := range namesIn(manifest, wanted) {
		paths = append(paths, filepath.Join(dir, aofDir, name))
	}
	return paths, err
}

func namesIn(manifest []byte, wanted string) (names []string) {
	for line := range strings.Lines(string(manifest)) {
		var name, kind string
		var sequence int
		if n, _ := fmt.Sscanf(line, "file %s seq %d type %s", &name, &sequence, &kind); n == 3 && kind == wanted {
			names = append(names, filepath.Base(name))
		}
	}
	return names
}

// cut is the part of a file that cannot be loaded.
type cut struct {
	path     string
	at, size int64
	commands bool  // it has commands after the damage
	hole     *hole // in the part before it; may be nil
}

// repairAOF fills the holes of the append-only file and removes a damaged end. It fails if other damage is followed by
// commands. No server may be running in the directory.
func repairAOF(dir string, log *slog.Logger) error {
	paths, err := commandFiles(dir)
	if err != nil {
		return fmt.Errorf("check the append-only file: %w", err)
	}

	var cuts []cut
	var holes []*hole
	inMiddle := false
	for _, path := range paths {
		c, err := findCut(dir, path, len(cuts) > 0)
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // a new directory has none, and Redis reports a lost one
			return fmt.Errorf("check the append-only file: %w", err)
		}
		if c.hole != nil {
			holes = append(holes, c.hole)
		}
		if c.at < c.size {
			cuts = append(cuts, c)
			inMiddle = inMiddle || c.commands
		}
	}
	if inMiddle {
		return damageBeforeCommands(dir, cuts)
	}

	for _, h := range holes {
		if err := h.repair(dir, log); err != nil {
			return fmt.Errorf("fill a hole in the append-only file: %w", err)
		}
	}
	for _, c := range cuts {
		if err := c.apply(dir, log); err != nil {
			return fmt.Errorf("cut the damaged end off the append-only file: %w", err)
		}
	}
	return nil
}

// findCut checks a file. All of it is cut if it follows a damaged one.
func findCut(dir, path string, afterDamage bool) (cut, error) {
	f, err := os.Open(path)
	if err != nil {
		return cut{}, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return cut{}, err
	}

	c := cut{path: path, size: info.Size()}
	var damage int64
	if !afterDamage {
		damage, err = c.skipIntact(dir, f)
		if err != nil {
			return cut{}, err
		}
	}

	c.commands, err = containsCommand(readFrom(f, damage))
	return c, err
}

// skipIntact moves the cut past the file's whole commands and its first hole. It returns the offset of the first
// unexpected byte after them, or of the end.
func (c *cut) skipIntact(dir string, f *os.File) (damage int64, _ error) {
	start, err := commandsStart(f, c.size)
	if err != nil {
		return 0, err
	}
	intact, stopped, err := scanCommands(readFrom(f, start))
	c.at = start + intact
	if err != nil || filepath.Base(c.path) == singleAOF {
		return start + stopped, err
	}

	h, err := findHole(dir, f, c.at)
	if err != nil || h == nil {
		return start + stopped, err
	}
	intact, stopped, err = scanCommands(readFrom(f, h.end))
	if intact > 0 { // Otherwise the hole is part of the damage.
		c.hole = h
		c.at = h.end + intact
	}
	return h.end + stopped, err
}

// readFrom returns a file's content from an offset on.
func readFrom(f *os.File, offset int64) io.Reader {
	return io.NewSectionReader(f, offset, math.MaxInt64-offset)
}

const firstCommand = "*2\r\n$6\r\nSELECT\r\n"

// commandsStart returns the offset from which a file is to be checked. Redis 6.2 begins it with a snapshot. If that is
// damaged, the whole file is left to Redis.
func commandsStart(f *os.File, size int64) (int64, error) {
	const magic = "REDIS"
	head := make([]byte, len(magic))
	_, _ = f.ReadAt(head, 0) // a shorter file has no snapshot
	if string(head) != magic {
		return 0, nil
	}

	length, err := rdb.Length(readFrom(f, 0))
	if errors.Is(err, rdb.ErrNoEnd) {
		return size, nil
	}
	return length, err
}

// apply keeps a copy of the damaged end, and truncates the file.
func (c cut) apply(dir string, log *slog.Logger) error {
	f, err := os.OpenFile(c.path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	kept := reportPath(dir, damagedPrefix, c.path)
	err = writeFile(kept, io.NewSectionReader(f, c.at, c.size-c.at))
	if err != nil && !diskIsFull(err) { // on a full disk, a part of the copy must do
		return err
	}
	if err := f.Truncate(c.at); err != nil {
		return err
	}
	log.Warn("the append-only file of the child Redis had a damaged end, as a power failure or a full disk leaves it: "+
		"starting with the intact part. The last writes are lost, even if they were acknowledged",
		"file", c.path, "intact_bytes", c.at, "removed_bytes", c.size-c.at, "copy", kept)
	return f.Sync()
}

// writeFile writes a file and syncs it to disk.
func writeFile(path string, content io.Reader) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, content)
	return errors.Join(err, f.Sync(), f.Close())
}

func diskIsFull(err error) bool { return errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) }
