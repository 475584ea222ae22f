// Package keyindex finds the rows of a table that have certain keys. It caches a 4-byte fingerprint of every row's key,
// by data file, and confirms each match in the file. Files never change, so the cache is never wrong, and a file that
// is not cached costs one read of its key column. See docs/adr/compacted-tables.md.
package keyindex

import (
	"context"
	"sync"
	"time"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
)

// evictAfter is how long a table must be unused before others may take its memory. Plain LRU would give no hits at all
// once the files exceed the limit, because every search goes through all of them.
const evictAfter = time.Minute

// Index is the cache of all tables. It is safe for concurrent use.
type Index struct {
	limit int64
	now   func() time.Time

	mu     sync.Mutex
	bytes  int64
	tables map[string]*cachedTable
}

type cachedTable struct {
	entries map[entryKey]*entry
	used    time.Time
}

// entryKey names a data file, or a delete file and the data file whose positions were read from it.
type entryKey struct{ location, of string }

type entry struct {
	bytes        int64
	file         *datafile.File
	fingerprints []uint32 // by position
	positions    *datafile.Positions
}

// New returns an index that caches up to limit bytes.
func New(limit int64) *Index {
	return &Index{limit: limit, now: time.Now, tables: map[string]*cachedTable{}}
}

// Bytes returns the memory in use.
func (x *Index) Bytes() int64 {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.bytes
}

// Retain forgets all tables except those that keep selects.
func (x *Index) Retain(keep func(table string) bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for name := range x.tables {
		if !keep(name) {
			x.evictLocked(name)
		}
	}
}

func (x *Index) evictLocked(name string) {
	for _, e := range x.tables[name].entries {
		x.bytes -= e.bytes
	}
	delete(x.tables, name)
}

// makeRoomLocked evicts unused tables other than name until there is room for more bytes, and reports whether there is.
func (x *Index) makeRoomLocked(name string, bytes int64) bool {
	for other, t := range x.tables {
		if x.bytes+bytes > x.limit && other != name && x.now().Sub(t.used) >= evictAfter {
			x.evictLocked(other)
		}
	}
	return x.bytes+bytes <= x.limit
}

// Table returns the part of the index that belongs to one table.
func (x *Index) Table(name string) Table { return Table{x, name} }

// Table searches the files of one table. The zero value caches nothing. It is safe for concurrent use.
type Table struct {
	index *Index
	name  string
}

// Retain forgets all files except those that keep selects.
func (t Table) Retain(keep func(location string) bool) {
	t.locked(func(c *cachedTable) {
		for k, e := range c.entries {
			if !keep(k.location) {
				t.index.bytes -= e.bytes
				delete(c.entries, k)
			}
		}
	})
}

// locked calls do with the table's cache, if there is an index.
func (t Table) locked(do func(*cachedTable)) {
	x := t.index
	if x == nil {
		return
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.tables[t.name] == nil {
		x.tables[t.name] = &cachedTable{entries: map[entryKey]*entry{}}
	}
	x.tables[t.name].used = x.now()
	do(x.tables[t.name])
}

func (t Table) get(k entryKey) (e *entry) {
	t.locked(func(c *cachedTable) { e = c.entries[k] })
	return e
}

func (t Table) hasRoom(bytes int64) (has bool) {
	t.locked(func(*cachedTable) { has = t.index.makeRoomLocked(t.name, bytes) })
	return has
}

func (t Table) put(k entryKey, e *entry) {
	t.locked(func(c *cachedTable) {
		if c.entries[k] == nil && t.index.makeRoomLocked(t.name, e.bytes) {
			c.entries[k] = e
			t.index.bytes += e.bytes
		}
	})
}

// Deleted returns the positions that a delete file lists for a data file. It calls read unless they are cached. The
// caller must not modify them.
func (t Table) Deleted(deletes, of string, read func() (*datafile.Positions, error)) (*datafile.Positions, error) {
	k := entryKey{deletes, of}
	if e := t.get(k); e != nil {
		return e.positions, nil
	}
	positions, err := read()
	if err == nil {
		t.put(k, &entry{bytes: positions.Weight() + int64(len(deletes)+len(of)), positions: positions})
	}
	return positions, err
}

// File is a data file to search.
type File struct {
	Location string
	Bytes    int64
	Source   datafile.Source
	Deleted  *datafile.Positions // the rows to ignore; may be nil
}

// Find returns the ascending positions of a file's rows whose keys are in a set.
func (t Table) Find(ctx context.Context, f File, keys *Set) (found []int64, err error) {
	err = t.Match(ctx, f, keys, func(position int64, _ int) { found = append(found, position) })
	return found, err
}

// Match calls do for the rows that Find returns, with the number of each one's key in the set.
func (t Table) Match(ctx context.Context, f File, keys *Set, do func(position int64, number int)) error {
	if keys.Len() == 0 {
		return nil
	}
	e := t.get(entryKey{location: f.Location})
	if e == nil {
		return t.scan(ctx, f, keys, do)
	}
	var candidates []int64
	keys.candidates(e.fingerprints, func(position int) {
		if !f.Deleted.Has(int64(position)) {
			candidates = append(candidates, int64(position))
		}
	})
	return e.file.KeysAt(ctx, f.Source, candidates, func(position int64, key []byte) {
		if number, found := keys.match(e.fingerprints[position], key); found {
			do(position, number)
		}
	})
}

// scan is Match for a file that is not cached. It caches the file if there is room.
func (t Table) scan(ctx context.Context, f File, keys *Set, do func(position int64, number int)) error {
	file, err := datafile.Open(ctx, f.Source, f.Bytes)
	if err != nil {
		return err
	}
	var fingerprints []uint32
	if rows := file.Rows(); rows >= 0 && rows < 1<<32 && t.hasRoom(4*rows+file.Weight()) {
		fingerprints = make([]uint32, 0, rows)
	}
	err = file.EachKey(ctx, f.Source, func(position int64, key []byte) {
		value := fingerprint(key)
		if fingerprints != nil {
			fingerprints = append(fingerprints, value)
		}
		if number, found := keys.match(value, key); found && !f.Deleted.Has(position) {
			do(position, number)
		}
	})
	if err == nil && fingerprints != nil {
		bytes := 4*int64(cap(fingerprints)) + file.Weight() + int64(len(f.Location))
		t.put(entryKey{location: f.Location}, &entry{bytes: bytes, file: file, fingerprints: fingerprints})
	}
	return err
}
