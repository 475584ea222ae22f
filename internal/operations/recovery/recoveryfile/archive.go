package recoveryfile

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/objstore"
)

// Folder is the folder of the backups, beside a namespace's tables. No table's folder has this name, because those
// contain a dash.
const Folder = "_backup"

const (
	// versions is how many backups are kept, and savedVersions how many of those that preceded a loss.
	versions      = 10
	savedVersions = 5

	suffix      = ".backup"
	savedPrefix = "saved-"
)

// Archive is the backups of a namespace: <Folder>/<cluster id>/<number>.backup. It is safe for concurrent use.
type Archive struct {
	store objstore.Store
	root  string
}

// NewArchive returns the archive below a namespace's folder, which ends in a slash. It sends no request.
func NewArchive(store objstore.Store, namespaceFolder string) *Archive {
	return &Archive{store, namespaceFolder + Folder + "/"}
}

// Location is the folder of all backups.
func (a *Archive) Location() string { return a.root }

// version is an object in the archive.
type version struct {
	clusterID string
	number    int64
	saved     bool // a copy that later backups do not displace
	modified  time.Time
}

func (a *Archive) locationOf(v version) string {
	prefix := ""
	if v.saved {
		prefix = savedPrefix
	}
	return fmt.Sprintf("%s%s/%s%012d%s", a.root, v.clusterID, prefix, v.number, suffix)
}

// list returns the versions of one cluster, or of all if the id is empty, by falling number.
func (a *Archive) list(ctx context.Context, clusterID string) ([]version, error) {
	return a.listWith(ctx, clusterID, func(objstore.Object) {})
}

// listWith is list, and calls other for each object that is no version.
func (a *Archive) listWith(ctx context.Context, clusterID string, other func(objstore.Object)) (found []version, err error) {
	folder := a.root
	if clusterID != "" {
		folder += clusterID + "/"
	}
	err = a.store.List(ctx, folder, func(o objstore.Object) error {
		v := version{modified: o.Modified}
		var name string
		v.clusterID, name, _ = strings.Cut(strings.TrimPrefix(o.Location, a.root), "/")
		name, v.saved = strings.CutPrefix(name, savedPrefix)
		v.number, _ = strconv.ParseInt(strings.TrimSuffix(name, suffix), 10, 64)
		if a.locationOf(v) == o.Location {
			found = append(found, v)
		} else {
			other(o)
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("list recovery files: %w", err)
	}
	slices.SortFunc(found, func(a, b version) int { return cmp.Compare(b.number, a.number) })
	return found, nil
}

// Found is the result of looking for a backup.
type Found struct {
	*State          // nil if there is no readable backup
	Location string // of State
	// Corrupt lists the newer versions that could not be read.
	Corrupt []string
}

// Newest reads the newest intact backup of a cluster. With an empty id, that is the cluster that wrote last.
func (a *Archive) Newest(ctx context.Context, clusterID string) (Found, error) {
	all, err := a.list(ctx, clusterID)
	if err != nil || len(all) == 0 {
		return Found{}, err
	}
	last := slices.MaxFunc(all, func(a, b version) int { return a.modified.Compare(b.modified) })
	return a.firstIntact(ctx, slices.DeleteFunc(all, func(v version) bool { return v.clusterID != last.clusterID }))
}

func (a *Archive) firstIntact(ctx context.Context, all []version) (found Found, err error) {
	for _, v := range all {
		location := a.locationOf(v)
		state, err := a.Read(ctx, location)
		switch {
		case err == nil:
			found.State, found.Location = state, location
			return found, nil
		case errors.Is(err, ErrCorrupt):
			found.Corrupt = append(found.Corrupt, location)
		case !errors.Is(err, objstore.ErrNotFound): // an older version must not hide an outage
			return Found{}, err
		}
	}
	return found, nil
}

// Read reads one backup. It returns ErrCorrupt for a damaged one.
func (a *Archive) Read(ctx context.Context, location string) (state *State, err error) {
	object, err := a.store.Read(ctx, location)
	if err == nil {
		state, err = decode(object)
	}
	if err != nil {
		return nil, fmt.Errorf("read recovery file %s: %w", location, err)
	}
	return state, nil
}

// Write stores a state under its number, and returns the object's size.
func (a *Archive) Write(ctx context.Context, s *State) (int, error) {
	return a.write(ctx, s, version{clusterID: s.ClusterID, number: s.Number})
}

func (a *Archive) write(ctx context.Context, s *State, v version) (int, error) {
	object, err := encode(s)
	if err != nil {
		return 0, err
	}
	if err := a.store.Put(ctx, a.locationOf(v), bytes.NewReader(object)); err != nil {
		return 0, fmt.Errorf("write recovery file: %w", err)
	}
	return len(object), nil
}

// prune deletes the oldest of a cluster's versions, which are listed by falling number, and returns the rest.
func (a *Archive) prune(ctx context.Context, all []version) ([]version, error) {
	var kept []version
	var old []string
	room := map[bool]int{false: versions, true: savedVersions}
	for _, v := range all {
		room[v.saved]--
		if room[v.saved] >= 0 {
			kept = append(kept, v)
		} else {
			old = append(old, a.locationOf(v))
		}
	}
	if len(old) == 0 {
		return all, nil
	}
	if err := a.store.Delete(ctx, old); err != nil {
		return all, fmt.Errorf("delete old recovery files: %w", err)
	}
	return kept, nil
}
