package redisproc

import (
	"context"
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// A server that did not stop cleanly may lack its last writes, so its successor begins a new timeline. The timeline file
// holds a random name. After a clean stop, a space and the fingerprint of the append-only file follow. A missing or
// damaged file only causes a new timeline.

// Timeline implements redisconn.Managed.
func (f *Files) Timeline(context.Context) (string, error) {
	name, _ := f.readTimeline()
	return name, nil
}

func (f *Files) timelinePath() string { return filepath.Join(f.dir, timelineFile) }

func (f *Files) readTimeline() (name, stoppedWith string) {
	content, _ := os.ReadFile(f.timelinePath())
	name, stoppedWith, _ = strings.Cut(string(content), " ")
	return name, stoppedWith
}

// openTimeline chooses the timeline of a server that is about to start.
func (f *Files) openTimeline() error {
	name, stoppedWith := f.readTimeline()
	fingerprint, err := aofFingerprint(f.dir)
	if err != nil || fingerprint != stoppedWith {
		name = rand.Text()
	}

	// The fingerprint must leave the disk now. It would still match after a power failure that loses all new writes.
	err = os.WriteFile(f.timelinePath(), []byte(name), 0o600)
	if err == nil {
		return f.syncFile(f.timelinePath())
	}

	// The server must also start on a full disk. Without the file, each of its restarts counts as a loss.
	err = os.Remove(f.timelinePath())
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// closeTimeline records that the server has exited with all its writes on disk.
func (f *Files) closeTimeline() {
	name, _ := f.readTimeline()
	fingerprint, err := aofFingerprint(f.dir)
	if err == nil && name != "" {
		_ = os.WriteFile(f.timelinePath(), []byte(name+" "+fingerprint), 0o600)
	}
}
