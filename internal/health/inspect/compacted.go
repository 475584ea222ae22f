package inspect

import (
	"context"
	"fmt"

	"github.com/korvet-io/korvet/internal/iceberg/tables/compact"
)

// Compaction describes the table of a compacted topic.
type Compaction struct {
	LiveKeys     int64 `json:"live_keys" doc:"Copied rows: one per key and partition, once no offsets are dirty."`
	DeadRows     int64 `json:"dead_rows" doc:"Superseded rows that are still in data files."`
	Tombstones   int64 `json:"tombstones" doc:"Kept for consumers, in hidden files."`
	DirtyOffsets int64 `json:"dirty_offsets" doc:"Copied before the topic became compacted, and not compacted yet."`
	HiddenFiles  int   `json:"hidden_files" doc:"Files that only consumers read."`
	HiddenBytes  int64 `json:"hidden_bytes"`
}

// addCompaction describes the table's compaction, if it has been compacted or its topic is.
func (t *Table) addCompaction() {
	s := t.found.State
	if !s.Compacted() && (t.topic == nil || !t.topic.Config.Compact) {
		return
	}
	c := &Compaction{}
	for _, p := range t.Partitions {
		live, dead := t.files.Count(p.Partition)
		tombstones, _ := t.hidden.Tombstones.Count(p.Partition)
		from, to := s.Dirty(p.Partition)
		c.LiveKeys += live
		c.DeadRows += dead
		c.Tombstones += tombstones
		c.DirtyOffsets += to - from
		for _, f := range t.hidden.With(p.Partition, nil) {
			c.HiddenFiles++
			c.HiddenBytes += f.Bytes
		}
	}
	t.Compaction = c
}

// keyBytes bounds the memory for comparing the keys of a partition.
const keyBytes = 256 << 20

// compacted verifies a compacted partition's hidden files, and that it has one row per key unless it is dirty.
func (v *verification) compacted(ctx context.Context) error {
	t, p := v.table, v.part.Partition
	if !t.found.State.Compacted() {
		return nil
	}
	intact := len(v.report.Problems) == 0
	for _, f := range t.hidden.With(p, nil) {
		if _, err := v.checkFile(ctx, &f, false); err != nil {
			return err
		}
	}
	if from, to := t.found.State.Dirty(p); from < to || !intact {
		return nil
	}
	rows, err := compact.Duplicates(ctx, t.found.Open, t.found.State, p, keyBytes)
	if rows > 0 {
		v.problem("", -1, fmt.Sprintf("%d rows are superseded, tombstones or without a key, but not deleted", rows))
	}
	if err != nil || len(v.report.Problems) > 0 {
		return err
	}
	return v.compareKeys(ctx)
}

// skipCompacted passes the offsets up to to that compaction may have left without rows.
func (v *verification) skipCompacted(ctx context.Context, to int64) error {
	to = min(to, v.table.found.State.CompactedEnd(v.part.Partition))
	if v.next >= to {
		return nil
	}
	v.report.Compacted += to - v.next
	v.next = to
	if v.log == nil {
		return nil
	}
	_, err := v.log.skip(ctx, to)
	return err
}

// readFiles lists the table's data files and hidden files.
func (t *Table) readFiles(ctx context.Context) error {
	files, err := t.found.Open.Files(ctx, t.found.State)
	if err != nil {
		return err
	}
	t.hidden, err = t.found.Open.Hidden(ctx, t.found.State)
	if err == nil {
		t.files = files
	}
	return err
}
