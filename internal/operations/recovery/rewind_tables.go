package recovery

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/storage/remote"
)

// tableGone reports whether the table that Redis has for a topic had records, and has been deleted since.
func (a *attempt) tableGone(ctx context.Context, v *versions) (bool, error) {
	if v.entry == nil || !v.entry.MayHave(0) {
		return false, nil
	}
	listed := a.table(ctx, path.Base(v.entry.Location))
	if !a.isAbsent(v.entry, listed) {
		return false, nil
	}

	current, err := a.rereadTable(ctx, v.entry)
	if err != nil {
		return false, err
	}
	return a.isAbsent(v.entry, current), nil
}

// tableInUse reports whether the table that Redis has for a topic may hold records. It also asks the store, because
// Redis may have forgotten the first copy. A damaged table counts as in use, since callers drop an unused one.
func (a *attempt) tableInUse(ctx context.Context, v *versions) (bool, error) {
	if v.entry == nil {
		return false, nil
	}
	f, err := a.rereadTable(ctx, v.entry)
	if err != nil || a.isAbsent(v.entry, f) {
		return false, err
	}

	mayHaveRows := f != nil && (f.Err != nil || len(f.State.Ends) > 0)
	return v.entry.MayHave(0) || mayHaveRows, nil
}

// rereadTable reads a table as it is now, and returns nil if it has no folder.
//
// The attempt read the store before Redis, and a worker may have created the table in between. Only a look at the store
// after Redis shows that the table was deleted. Without it, a new topic would be deleted with its records.
func (a *attempt) rereadTable(ctx context.Context, entry *metadata.Table) (*remote.Found, error) {
	folders, err := remote.TableFolders(ctx, a.Settings, a.Store)
	if err != nil {
		return nil, err
	}
	folder := path.Base(entry.Location)
	if !slices.ContainsFunc(folders, func(location string) bool { return path.Base(location) == folder }) {
		return nil, nil
	}

	f := remote.DiscoverAt(ctx, a.Settings, a.Store, a.NamespaceFolder()+folder)
	if mayBecomeReadable(f) {
		return nil, fmt.Errorf("read the table at %s: %w", f.Location, f.Err)
	}
	return f, nil
}

// isAbsent reports whether the store lacks a table that Redis has, or is deleting it. f is what was found in the
// table's folder, or nil if there is no such folder.
func (a *attempt) isAbsent(entry *metadata.Table, f *remote.Found) bool {
	// A listing says nothing about a table at another location. Calling it absent could get its topic deleted.
	if entry.Location != a.NamespaceFolder()+path.Base(entry.Location) {
		return false
	}
	if f == nil || f.About.Deleting {
		return true
	}
	return a.Catalog == nil && errors.Is(f.Err, chain.ErrNoTable)
}
