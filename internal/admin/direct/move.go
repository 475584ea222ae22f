package direct

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/objstore/movestate"
	"github.com/korvet-io/korvet/internal/operations/recovery/recoveryfile"
	"github.com/korvet-io/korvet/internal/operations/tiermove"
	"github.com/korvet-io/korvet/internal/storage/remote"
)

// Place returns the namespace's folder in the store.
func (s *Storage) Place() movestate.Place {
	return movestate.Place{Store: s.Store, Folder: s.Settings.NamespaceFolder()}
}

// Follower returns what checks that the store is still the cluster's.
func (s *Storage) Follower() *tiermove.Follower {
	return &tiermove.Follower{Place: s.Place(), Redis: s.Metadata("")}
}

// CheckDirectory fails if the tier has left the settings' directory. Commands find the one in the data directory by
// themselves, and would show its outdated tables.
func CheckDirectory(ctx context.Context, c *config.Config) error {
	settings := backend.RemoteSettings(c)
	place, isDirectory := movestate.Directory(ctx, settings.NamespaceFolder())
	if !isDirectory {
		return nil
	}

	if err := place.CheckNotClosed(ctx); errors.Is(err, movestate.ErrWrongStore) {
		return err
	}
	return nil
}

// MoveOptions say what a mover is for.
type MoveOptions struct{ Cancel, AssumeStopped bool }

// NewMover prepares a move from the store of a cluster's settings to another one.
func NewMover(ctx context.Context, c *config.Config, to *config.Remote, o MoveOptions) (*tiermove.Mover, error) {
	if c.Storage.Remote.Catalog.Type != "korvet" || to.Catalog.Type != "korvet" {
		return nil, errors.New("tables in an external catalog cannot be moved, because that catalog owns their locations")
	}

	source, err := OpenTables(ctx, c)
	if err != nil {
		return nil, err
	}
	probe := &stopProbe{cfg: c, source: source.Place(), assumeStopped: o.AssumeStopped}
	m := &tiermove.Mover{Source: source.Place(), Running: probe.running}

	target := remote.Settings{Path: to.Path, Namespace: c.Namespace}
	if directory, ok := movestate.Directory(ctx, target.NamespaceFolder()); ok && o.Cancel {
		m.Target = directory // Opening it would fail if it is lost and cannot be created.
		return m, nil
	}

	m.Target.Folder = target.NamespaceFolder()
	m.Target.Store, err = objstore.Open(ctx, to.Path, backend.StoreOptions(to))
	if err != nil {
		return nil, fmt.Errorf("open the target: %w", err)
	}
	if o.Cancel {
		return m, nil
	}
	return m, checkMove(ctx, c, m)
}

// checkMove fails if brokers could not use a move's target, or if Redis shows that the source is not the cluster's
// whole tier. A Redis that cannot be reached may have stopped with its broker.
func checkMove(ctx context.Context, c *config.Config, m *tiermove.Mover) error {
	if err := objstore.Check(ctx, m.Target.Store, m.Target.Folder); objstore.Unusable(err) {
		return fmt.Errorf("use the target: %w", err)
	}
	if c.Redis.Peers.Enabled() {
		if running, _ := runningMembers(ctx, c.Redis.Peers.Addresses()); running == "" {
			return nil // a client would wait for a primary
		}
	}

	s, err := OpenRedis(c)
	if err != nil {
		return nil
	}
	defer s.Close()
	ctx, cancel := context.WithTimeout(ctx, c.Redis.Timeout)
	defer cancel()
	folders, _ := s.Metadata("").TableFolders(ctx)

	known := []string{m.Source.Folder, m.Target.Folder}
	if arrival, _ := m.Source.Arrival(ctx); arrival != nil { // The move itself reports a failure.
		known = append(known, arrival.Former...)
	}
	for _, folder := range folders {
		if !slices.Contains(known, folder) {
			return fmt.Errorf("the cluster has tables in %s, but %s is %s", folder, backend.RemotePathSetting,
				movestate.PathOf(m.Source.Folder))
		}
	}
	return nil
}

// isLabelledFor reports whether a store has a cluster's label. Up to 0.5.0, stores have none.
func isLabelledFor(ctx context.Context, p movestate.Place, clusterID string) (bool, error) {
	var labels []string
	folder := p.Folder + recoveryfile.LabelFolder + "/"
	err := p.Store.List(ctx, folder, func(o objstore.Object) error {
		labels = append(labels, strings.TrimPrefix(o.Location, folder))
		return nil
	})
	return len(labels) == 0 || slices.Contains(labels, clusterID), err
}
