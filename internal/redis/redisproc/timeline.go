package redisproc

import (
	"context"
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// A server that may lack acknowledged writes begins a new timeline. The timeline file holds a random name, a space and
// the evidence that lets the next server keep that name:
//
//   - After a clean stop, it is the fingerprint of the append-only file.
//   - While a server runs whose acknowledgements wait for the disk, it is syncedMark.
//   - Otherwise, and while a server starts, there is none. So the repair of a file that Redis has refused ends the
//     timeline.
//
// Both kinds of evidence begin with the identity of the timeline file itself, so a copy of the directory, which may be
// an old one, has none. A missing or damaged file only causes a new timeline.

const syncedMark = "synced"

// Timeline implements redisconn.Managed.
func (f *Files) Timeline(context.Context) (string, error) {
	name, _ := f.readTimeline()
	return name, nil
}

func (f *Files) timelinePath() string { return filepath.Join(f.dir, timelineFile) }

func (f *Files) readTimeline() (name, evidence string) {
	content, _ := os.ReadFile(f.timelinePath())
	name, evidence, _ = strings.Cut(string(content), " ")
	return name, evidence
}

// evidence binds a fingerprint or syncedMark to this timeline file.
func (f *Files) evidence(kind string) string { return fileIdentity(f.timelinePath()) + " " + kind }

// writeTimeline replaces the file's content on the disk. It does not truncate the file first, because other processes
// read the name at any time.
func (f *Files) writeTimeline(name, evidence string) error {
	file, err := os.OpenFile(f.timelinePath(), os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	n, err := file.WriteString(name + " " + evidence)
	return errors.Join(err, file.Truncate(int64(n)), file.Close(), f.syncFile(f.timelinePath()))
}

// openTimeline chooses the timeline of a server that is about to start.
func (f *Files) openTimeline() error {
	name, evidence := f.readTimeline()
	fingerprint, err := aofFingerprint(f.dir)
	// Format 8 has the bare fingerprint. Its open transactions must be able to commit after the upgrade.
	valid := []string{f.evidence(fingerprint), f.evidence(syncedMark), fingerprint}
	if err != nil || !slices.Contains(valid, evidence) {
		name = rand.Text()
	}

	// The evidence must leave the disk now. It would still match after a power failure that loses all new writes.
	if f.writeTimeline(name, "") == nil {
		return nil
	}

	// The server must also start on a full disk. Without the file, each of its restarts counts as a loss.
	err = os.Remove(f.timelinePath())
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// markTimeline records whether the running server's acknowledgements wait for the disk.
func (f *Files) markTimeline(ctx context.Context, synced bool) error {
	name, _ := f.readTimeline()
	if name == "" {
		return nil
	}
	if !synced {
		return f.writeTimeline(name, "")
	}

	if err := f.Sync(ctx); err != nil { // An adopted server may have acknowledged writes without waiting.
		return err
	}
	return f.writeTimeline(name, f.evidence(syncedMark))
}

// closeTimeline records that the server has exited with all its writes on disk.
func (f *Files) closeTimeline() {
	name, _ := f.readTimeline()
	fingerprint, err := aofFingerprint(f.dir)
	if err == nil && name != "" {
		_ = f.writeTimeline(name, f.evidence(fingerprint)) // Without it, the next server begins a new timeline.
	}
}
