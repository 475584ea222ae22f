package redisproc

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/korvet-io/korvet/internal/util/forksafe"
	"github.com/korvet-io/korvet/internal/util/wait"
)

// Files that korvet adds to a data directory.
const (
	ownerFile = "korvet.lock" // locked by the korvet that uses the directory; holds its process id for error messages
	// locked by the Redis server, which inherits the descriptor; unlocked means that none runs
	childFile    = "redis.lock"
	stateFile    = "redis.json" // where the server listens; written before it starts
	logFile      = "redis.log"
	timelineFile = "redis.timeline" // see timeline.go
)

// InUseError means that another korvet uses the data directory.
type InUseError struct {
	Dir string
	PID string // of the other korvet; empty if unknown
}

func (e *InUseError) Error() string {
	who := "another korvet"
	if e.PID != "" {
		who += " (process " + e.PID + ")"
	}
	return fmt.Sprintf("%s uses the data directory %s: stop it, or name another directory", who, e.Dir)
}

// state lets a later korvet find a server that outlived its parent.
type state struct {
	Port int `json:"port"`
	PID  int `json:"pid"` // 0 until the server was started
	// Resuming means that the server was started from a snapshot, and its append-only file may not be on yet.
	Resuming bool `json:"resuming,omitempty"`
	// AwaitsSocket means that the server will listen on its Unix socket, and may not have its port yet.
	AwaitsSocket bool `json:"awaitsSocket,omitempty"`
}

func (s state) address() string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(s.Port)) }

// DefaultDir returns the directory for a child's data, below the user's data directory.
func DefaultDir(name string) (string, error) {
	base := os.Getenv("XDG_DATA_HOME")
	if !filepath.IsAbs(base) {
		home, err := os.UserHomeDir()
		if err != nil {
			return "", fmt.Errorf("find data directory: %w", err)
		}
		base = filepath.Join(home, ".local", "share")
	}
	return filepath.Join(base, "korvet", name), nil
}

// prepare creates the directory, private to this user, and returns its path with symlinks resolved, as Redis reports
// it.
func prepare(dir string) (string, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", fmt.Errorf("create data directory: %w", err)
	}
	dir, err := filepath.Abs(dir)
	if err == nil {
		dir, err = filepath.EvalSymlinks(dir)
	}
	if err != nil {
		return "", fmt.Errorf("resolve data directory: %w", err)
	}
	return dir, nil
}

// LockOwner makes this process the directory's only user until the file is closed or the process ends.
func LockOwner(dir string) (*forksafe.LockedFile, error) {
	f, err := forksafe.TryLock(filepath.Join(dir, ownerFile), os.O_RDWR|os.O_CREATE)
	if errors.Is(err, forksafe.ErrLocked) {
		pid, _ := os.ReadFile(filepath.Join(dir, ownerFile)) // optional in the message
		return nil, &InUseError{Dir: dir, PID: strings.TrimSpace(string(pid))}
	}
	if err != nil {
		return nil, err
	}
	err = f.Truncate(0)
	if err == nil {
		_, err = f.WriteAt([]byte(strconv.Itoa(os.Getpid())+"\n"), 0)
	}
	if err != nil && !diskIsFull(err) { // the id is optional
		_ = f.Close()
		return nil, fmt.Errorf("write lock file: %w", err)
	}
	return f, nil
}

// lockChild takes the lock that the next server inherits. No server runs, but the lock may still be held for a moment:
// by childAlive in another process, or by a fork that has a copy of the last server's descriptor.
func lockChild(ctx context.Context, dir string) (*forksafe.LockedFile, error) {
	for {
		f, err := forksafe.TryLock(filepath.Join(dir, childFile), os.O_RDWR|os.O_CREATE)
		if !errors.Is(err, forksafe.ErrLocked) {
			return f, err
		}
		if !wait.Sleep(ctx, pollPause) {
			return nil, fmt.Errorf("%w: %w", err, ctx.Err())
		}
	}
}

// childAlive reports whether a Redis server, or a process that it forked, uses the directory. It also works on a
// read-only disk.
func childAlive(dir string) bool {
	return forksafe.IsLocked(filepath.Join(dir, childFile))
}

func readState(dir string) (state, error) {
	var s state
	data, err := os.ReadFile(filepath.Join(dir, stateFile))
	if err != nil {
		return s, fmt.Errorf("read state file: %w", err)
	}
	if err := json.Unmarshal(data, &s); err != nil {
		return s, fmt.Errorf("read state file: %w", err)
	}
	return s, nil
}

// writeState replaces the state file atomically, or on a full disk in place.
func writeState(dir string, s state) error {
	data, err := json.Marshal(s)
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, stateFile+".new"), data, 0o600)
	}
	if err == nil {
		err = os.Rename(filepath.Join(dir, stateFile+".new"), filepath.Join(dir, stateFile))
	}
	if diskIsFull(err) {
		err = overwrite(filepath.Join(dir, stateFile), data)
	}
	if err != nil {
		return fmt.Errorf("write state file: %w", err)
	}
	return nil
}

// overwrite replaces a small file's content within the block that it has.
func overwrite(path string, data []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	return errors.Join(err, f.Truncate(int64(len(data))), f.Close())
}
