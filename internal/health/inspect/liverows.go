package inspect

import (
	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/overlay"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// RowCount is the number of rows that a query of a live table counts, or an upper bound for it.
type RowCount struct {
	Rows   int64 `json:"count"`
	AtMost bool  `json:"at_most" doc:"A query may count fewer, as after compaction or transactions."`
}

// add counts the rows of another part of the table too.
func (c *RowCount) add(other RowCount) {
	c.Rows += other.Rows
	c.AtMost = c.AtMost || other.AtMost
}

// setLiveRows takes the status of each of the topic's partitions.
func (t *Table) setLiveRows(config *topicconfig.Effective, statuses []redisstream.PartitionStatus) {
	if t.Problem != "" || t.State == StateDeleting || t.State == StateUnknown {
		return
	}

	var count RowCount
	for i := range statuses {
		if statuses[i].Err != nil {
			return
		}
		count.add(t.liveRowsOf(int32(i), config, &statuses[i]))
	}
	t.LiveRows = &count
}

// liveRowsOf counts a partition's rows in the live table from the manifests and the log's status, without reading any
// record. It chooses the offsets as package live does.
func (t *Table) liveRowsOf(partition int32, config *topicconfig.Effective, status *redisstream.PartitionStatus) RowCount {
	var tableEnd int64
	if t.files != nil {
		tableEnd = t.found.State.Ends[partition]
	}

	var count RowCount
	isCurrent := status.TopicID == hexID(t.TopicID) // Otherwise the log is that of an earlier topic, or has no writes.
	if isCurrent {
		count = uncopiedRows(status, tableEnd)
	}

	isCompacted := config.Compact || t.Compaction != nil
	mayHaveGaps := status.Transactional || config.Mirrored || status.Compaction.FirstDirty > tableEnd
	if count.Rows > 0 && (isCompacted || mayHaveGaps) {
		count.AtMost = true
	}
	if t.files == nil {
		return count
	}

	state := t.found.State
	start := state.TableStart(partition)
	switch {
	case isCurrent && config.KeepsHistory && state.MayHaveHistory():
		start = max(start, status.Trimmed)
	case isCurrent:
		start = max(start, status.LogStart)
	}
	copied := copiedRowsFrom(t.files, partition, start)

	// The live table shows a key once, even if its rows are in several partitions or not compacted yet.
	if isCompacted && copied.Rows > 0 {
		from, to := state.Dirty(partition)
		copied.AtMost = copied.AtMost || from < to || len(t.Partitions) > 1
	}
	count.add(copied)
	return count
}

// uncopiedRows counts the offsets from a table's end to the last stable one, without the holes between segments.
func uncopiedRows(status *redisstream.PartitionStatus, tableEnd int64) (count RowCount) {
	from := max(tableEnd, status.LogStart)
	to, known := status.LastStable()
	if !known {
		to = redisstream.EndOffset(status.LastSeq)
		count.AtMost = true
	}

	// Records may have been copied, and have left Redis, since the table was read.
	if status.LocalStart > from {
		count.Rows = max(0, min(to, status.LocalStart)-from)
		from = status.LocalStart
	}

	for _, segment := range status.SegmentsFrom(from) {
		count.Rows += max(0, min(to, segment.Last+1)-max(from, segment.Base))
	}
	if status.Length > 0 {
		count.Rows += max(0, to-max(from, status.FirstOffset))
	}
	return count
}

// copiedRowsFrom counts the rows of a partition's files that are not deleted, from an offset on.
func copiedRowsFrom(files *manifest.Files, partition int32, start int64) (count RowCount) {
	for i := range files.Data[partition] {
		f := &files.Data[partition][i]
		if f.Last < start {
			continue
		}

		one := undeletedRows(files, f)
		if f.First < start {
			// Only a file with a row at each offset, none of which an engine has deleted, shows how many lie below the start.
			one.Rows = min(one.Rows, f.Last+1-start)
			one.AtMost = one.AtMost || f.Rows != f.Last+1-f.First || !isOnlyTrimmed(files, f)
		}
		count.add(one)
	}
	return count
}

// undeletedRows cannot subtract a delete file that spans several data files, because some of those may be gone.
func undeletedRows(files *manifest.Files, f *manifest.File) RowCount {
	count := RowCount{Rows: f.Rows - files.DeadRows(f)}
	for _, d := range files.DeletesOf(f) {
		count.AtMost = count.AtMost || d.Of == ""
	}
	return count
}

func isOnlyTrimmed(files *manifest.Files, f *manifest.File) bool {
	for _, d := range files.DeletesOf(f) {
		if !d.Own() {
			return false
		}
	}
	return true
}

// RowsOfView counts the rows of a live table that has been loaded. The view must be based on the table's snapshot.
func (t *Table) RowsOfView(view *overlay.Difference) (count RowCount) {
	for _, f := range view.Added {
		count.Rows += f.Rows - view.Hidden(f.File).Count()
	}
	if t.files == nil {
		return count
	}

	for _, files := range t.files.Data {
		for i := range files {
			if f := &files[i]; !view.Removes(f) {
				count.add(undeletedRows(t.files, f))
				count.Rows -= view.Hidden(f).Count()
			}
		}
	}
	return count
}
