package peers

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	"github.com/korvet-io/korvet/internal/peers/election"
)

// A member's files, in the data directory of its Redis.
const (
	folder     = "peers"
	memberFile = "member.json"
	raftFile   = "raft.db"
	probeFile  = "probe"
	// snapshotFolder is where the Raft library keeps its snapshots.
	snapshotFolder = "snapshots"
)

// Dir returns the folder that makes a data directory a member's. Without it, the data belongs to no cluster.
func Dir(dataDir string) string { return filepath.Join(dataDir, folder) }

// HasJoined reports whether a data directory is that of a cluster's member.
func HasJoined(dataDir string) bool {
	s, err := readStored(Dir(dataDir))
	return s.Cluster != "" || (err != nil && !errors.Is(err, fs.ErrNotExist))
}

// stored is the content of memberFile.
type stored struct {
	ID int `json:"id"`
	// Identity stands for the Raft files beside it. A member that has lost them has forgotten its votes, and needs a
	// new one.
	Identity string          `json:"identity"`
	Cluster  string          `json:"cluster,omitempty"` // empty until the member has founded or joined one
	Record   election.Record `json:"record"`
}

// disk is a member's folder. It is safe for concurrent use.
type disk struct {
	dir string

	writing sync.Mutex // serializes changes
	mu      sync.Mutex // guards current, and is not held during I/O
	current stored
}

// openDisk reads a member's folder, or prepares an empty one.
func openDisk(dataDir string, id, size int) (*disk, error) {
	d := &disk{dir: Dir(dataDir)}
	s, err := readStored(d.dir)
	switch {
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return nil, fmt.Errorf("%w: if the file is damaged and the other members have a primary, "+
			"move the data directory away, and this machine copies the data from them", err)
	case s.Cluster == "":
		s = stored{ID: id, Record: election.Record{State: election.Initial(size)}}
	case s.ID != id:
		return nil, fmt.Errorf("%s belongs to the machine with korvet.broker.id=%d, not %d", dataDir, s.ID, id)
	case len(s.Record.State.Members) != size:
		return nil, fmt.Errorf("%s belongs to a cluster of %d machines, but korvet.peers lists %d: "+
			"see 'korvet docs guides/changing-machines'", dataDir, len(s.Record.State.Members), size)
	}
	d.current = s
	if _, err := os.Stat(filepath.Join(d.dir, raftFile)); err == nil && s.Cluster != "" {
		return d, nil
	}
	return d, d.renew()
}

// renew gives the member a new identity, and removes what is left of its Raft files.
func (d *disk) renew() error {
	if err := os.MkdirAll(d.dir, 0o700); err != nil {
		return fmt.Errorf("create the member's folder: %w", err)
	}
	err := errors.Join(os.RemoveAll(filepath.Join(d.dir, raftFile)), os.RemoveAll(filepath.Join(d.dir, snapshotFolder)))
	if err != nil {
		return fmt.Errorf("remove old Raft files: %w", err)
	}
	return d.change(func(s *stored) {
		s.Identity = rand.Text()
		s.Record = election.Record{State: s.Record.State}
	})
}

func readStored(dir string) (s stored, _ error) {
	path := filepath.Join(dir, memberFile)
	content, err := os.ReadFile(path)
	if err != nil {
		return s, err
	}
	if err := json.Unmarshal(content, &s); err != nil {
		return stored{}, fmt.Errorf("read %s: %w", path, err)
	}
	return s, nil
}

func (d *disk) read() stored {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.current
}

// change returns once the changed file would outlast a power failure.
func (d *disk) change(apply func(*stored)) error {
	d.writing.Lock()
	defer d.writing.Unlock()
	next := d.read()
	apply(&next)
	content, err := json.Marshal(next)
	if err == nil {
		err = replaceFile(filepath.Join(d.dir, memberFile), content)
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", memberFile, err)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.current = next
	return nil
}

// replaceFile replaces a file atomically and durably.
func replaceFile(path string, content []byte) error {
	f, err := os.OpenFile(path+".new", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := os.Rename(f.Name(), path); err != nil {
		return err
	}
	dir, err := os.Open(filepath.Dir(path))
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}
