package app

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/operations/recovery/recoveryfile"
)

// guardStore returns a store that counts as unavailable while an empty one stands in its place, and that refuses
// the stores from which the tier has moved.
func (p *parts) guardStore(objects objstore.Store) objstore.Store {
	installation, _ := p.guards.metadata.Expected()
	label := recoveryfile.NewLabel(recoveryfile.LabelSources{
		Store: objects, Folder: p.tier.NamespaceFolder(), Redis: recoveryfile.Redis{Client: p.redis, Namespace: p.cfg.Namespace},
		ClusterID: installation.ClusterID, Generation: installation.Generation,
		LacksTables: func(ctx context.Context) (bool, error) { return p.lacksTables(ctx, objects) },
	})

	var wasGone atomic.Bool
	return objstore.Guard(objects, func(ctx context.Context, writing bool, locations ...string) error {
		if err := p.follower.Verify(ctx, writing, locations...); err != nil {
			return p.stopIfWrongStore(err)
		}

		err := label.Verify(ctx, writing)
		gone := errors.Is(err, objstore.ErrGone)
		reported := wasGone.Swap(gone)
		if gone && !reported {
			p.log.Warn("the object store is not used until it is back", componentKey, "remote", "error", err)
		}
		return err
	})
}

// lacksTables implements recoveryfile.LabelSources.LacksTables.
func (p *parts) lacksTables(ctx context.Context, objects objstore.Store) (bool, error) {
	folder := p.tier.NamespaceFolder()
	for _, table := range p.store.Tables.Tables() {
		if !table.MayHave(0) || !strings.HasPrefix(table.Location, folder) {
			continue
		}

		// Any table will do, because a rewound Redis may know only tables that have been deleted.
		names, err := objects.Folders(ctx, folder)
		isTable := func(name string) bool { return strings.Contains(name, "-") }
		return !slices.ContainsFunc(names, isTable), err
	}
	return false, nil
}
