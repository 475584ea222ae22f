package metadata

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/google/uuid"
)

// tableSnapshot is an immutable copy of korvet:storage:tables. The map may be nil.
type tableSnapshot struct {
	revision string  // see revisionChange
	all      []Table // the tables in use, sorted by name
	dropped  []Table
	byTopic  map[uuid.UUID]Table
}

func newTableSnapshot(tables, dropped []Table, revision string) *tableSnapshot {
	slices.SortFunc(tables, byName)
	next := &tableSnapshot{
		revision: revision, all: tables, dropped: dropped, byTopic: make(map[uuid.UUID]Table, len(tables)),
	}
	for _, t := range tables {
		next.byTopic[t.TopicID] = t
	}
	return next
}

func byName(a, b Table) int { return cmp.Compare(a.Name, b.Name) }

// put adds a table to the cache.
func (reg *TableRegistry) put(t Table, change revisionChange) {
	reg.mu.Lock()
	defer reg.mu.Unlock()
	cur := reg.current.Load()
	others := slices.DeleteFunc(slices.Clone(cur.all), func(o Table) bool { return o.Name == t.Name })
	reg.current.Store(newTableSnapshot(append(others, t), cur.dropped, change.appliedTo(cur.revision)))
}

// Revalidate lets the cache have the tables that other processes have added since the last heartbeat. If Redis does not
// respond within refreshWait, the cache stays as it is.
func (reg *TableRegistry) Revalidate(ctx context.Context) {
	if reg.conn.ready() != nil {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, refreshWait)
	defer cancel()
	if err := reg.refresh(ctx); err != nil {
		reg.conn.log.Debug("cannot refresh tables", "error", err) // the heartbeat reports outages
	}
}

// refresh reloads the tables if any have changed.
func (reg *TableRegistry) refresh(ctx context.Context) error {
	tooEarly := reg.reloadsBegun.Load()
	revision, _, err := reg.conn.readField(ctx, reg.conn.keys.tables(), revisionField)
	if err != nil {
		return fmt.Errorf("read tables' revision: %w", err)
	}
	if cur := reg.current.Load(); isCurrent(cur.revision, revision, len(cur.all)) {
		return nil
	}

	reg.mu.Lock()
	defer reg.mu.Unlock()
	if reg.lastReload > tooEarly { // Callers that have waited for the lock together share one reload.
		return nil
	}
	return reg.reloadLocked(ctx)
}

// reloadTable rereads one cached table, and leaves the others to the next heartbeat. It reports false if the read
// failed, or if the table was dropped or replaced.
func (reg *TableRegistry) reloadTable(ctx context.Context, name string) bool {
	reg.mu.Lock()
	defer reg.mu.Unlock()
	encoded, found, _ := reg.conn.readField(ctx, reg.conn.keys.tables(), name)
	if !found {
		return false
	}
	t, err := decodeTable(encoded)
	cur := reg.current.Load()
	i, found := slices.BinarySearchFunc(cur.all, t, byName)
	if err != nil || !found || cur.all[i].Location != t.Location {
		return false
	}
	all := slices.Clone(cur.all)
	all[i] = t
	reg.current.Store(newTableSnapshot(all, cur.dropped, ""))
	return true
}

// reload replaces the cached tables, and logs and skips invalid entries. It holds the lock while it reads, so
// that it cannot overwrite a later change.
func (reg *TableRegistry) reload(ctx context.Context) error {
	reg.mu.Lock()
	defer reg.mu.Unlock()
	return reg.reloadLocked(ctx)
}

func (reg *TableRegistry) reloadLocked(ctx context.Context) error {
	number := reg.reloadsBegun.Add(1)
	entries, err := reg.conn.readHash(ctx, reg.conn.keys.tables())
	if err != nil {
		return fmt.Errorf("read tables: %w", err)
	}

	reg.decoded.beginReload()
	var tables, dropped []Table
	for field, encoded := range entries {
		if strings.HasPrefix(field, ":") && !strings.HasPrefix(field, droppedPrefix) {
			continue
		}
		switch t, err := reg.decoded.get(field, encoded, decodeTableEntry); {
		case err != nil:
			reg.conn.log.Warn("ignoring an invalid table entry", "key", reg.conn.keys.tables(), "error", err)
		case t.DroppedMs != 0:
			dropped = append(dropped, t)
		default:
			tables = append(tables, t)
		}
	}
	reg.current.Store(newTableSnapshot(tables, dropped, entries[revisionField]))
	reg.lastReload = number
	return nil
}

// droppedPrefix and a dropped table's folder make its field.
const droppedPrefix = ":dropped:"

// decodeTableEntry is decodeTable for an entry that must hold the table that its field names.
func decodeTableEntry(field, encoded string) (Table, error) {
	t, err := decodeTable(encoded)
	if err != nil {
		return t, err
	}

	expected := t.Name
	if t.DroppedMs != 0 {
		expected = droppedPrefix + t.folder()
	}
	if field != expected {
		return t, fmt.Errorf("decode table: entry %q holds table %q at %s", field, t.Name, t.Location)
	}
	return t, nil
}
