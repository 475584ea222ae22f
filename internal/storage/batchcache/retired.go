package batchcache

import (
	"slices"

	"github.com/korvet-io/korvet/internal/record/batch"
)

// Appended batches that reads may no longer use are retired: they stay until they are evicted, so that the partition
// can store them again if Redis has lost them.

// RetireAppended hides the appended batches that begin below an offset from reads.
func (l *Log[E]) RetireAppended(below int64) {
	l.cache.mu.Lock()
	defer l.cache.mu.Unlock()
	l.retireLocked(below)
}

func (l *Log[E]) retireLocked(below int64) {
	for _, e := range l.appended.removeBelow(below) {
		l.retireEntryLocked(e)
	}
}

// retireEntryLocked takes an entry that has left its index.
func (l *Log[E]) retireEntryLocked(e *entry) {
	if !l.retired.insert(e) {
		l.cache.freeLocked(e)
	}
}

// NextRetired returns a copy of the first retired batch that begins at or after an offset, or nil.
func (l *Log[E]) NextRetired(offset int64) []byte {
	l.mu.RLock()
	defer l.mu.RUnlock()
	for _, e := range l.retired.from(offset) {
		if first, _ := batch.Offsets(e.batches); first >= offset {
			return slices.Clone(e.batches)
		}
	}
	return nil
}

// DropRetired drops the retired batches that end above an offset. Call it when those offsets may come to mean other
// records.
func (l *Log[E]) DropRetired(from int64) {
	l.cache.mu.Lock()
	defer l.cache.mu.Unlock()
	dropped := slices.Clone(l.retired.from(from))
	count := len(l.retired.entries)
	l.retired.cut(count-len(dropped), count)
	for _, e := range dropped {
		l.cache.discardLocked(e)
	}
}
