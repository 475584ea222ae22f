package manifest

import (
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
)

// Counts reports whether the file's manifest entry counts the values of a column. For a file of korvet, that means that
// the file has the column.
func (f *File) Counts(id int) bool { return contentsOf(f.Entry).counts(id) }

// Values returns in how many rows a typed column or the raw value is not null, for a file that korvet wrote.
func (f *File) Values(id int) int64 {
	if !f.Counts(id) {
		return 0
	}
	return f.Rows - f.Entry.NullValueCounts()[id]
}

// Bounds returns the lower and the upper bound of a column, as far as the file's manifest entry has them.
func (f *File) Bounds(id int) (bounds [][]byte) {
	if f.Entry == nil {
		return nil
	}
	for _, all := range []map[int][]byte{f.Entry.LowerBoundValues(), f.Entry.UpperBoundValues()} {
		if bound, known := all[id]; known {
			bounds = append(bounds, bound)
		}
	}
	return bounds
}

// Untyped holds the sequence numbers up to which files lack typed values. Either may be 0.
type Untyped struct {
	// All is the last sequence number before the table's columns began to read records in a new way: with its first
	// typed column, or its first from a schema, a key or a change event, when it became a typed table, or when the
	// guesses of version 0.3.0 were dropped.
	All int64
	// Engines is the last sequence number at which an engine may have copied the nulls of a file that needed a
	// backfill.
	Engines int64
	// Typed means that All applies even to a table without typed columns, which then gets them from its older rows.
	Typed bool

	Generation, StableSince int64 // of the table's typedcolumns.Decoding
}

// NeedsBackfill reports whether the file lacks a pending column or one for its leftovers, has MissedPlaceholders, or was
// written before the topic had typed columns or its decoding. An engine's file counts as lacking every pending column,
// because the engine may have copied nulls from a file that did.
func (f *File) NeedsBackfill(columns []typedcolumns.Column, untyped Untyped) bool {
	if f.decodedOtherwise(untyped) || len(f.MissedLeftovers(columns)) > 0 || len(f.MissedPlaceholders(columns)) > 0 {
		return true
	}
	isWritten := func(c typedcolumns.Column) bool { return c.Role != typedcolumns.Empty }
	if !slices.ContainsFunc(columns, isWritten) {
		return untyped.Typed && f.Sequence <= untyped.All
	}
	contents := contentsOf(f.Entry)
	own := f.Own()
	typed := false
	for i := range columns {
		has := contents.counts(columns[i].ID)
		if columns[i].Role == typedcolumns.Pending && (!has || !own) {
			return true
		}
		typed = typed || has
	}

	writtenRaw := own && !typed
	until := untyped.All
	if !own {
		until = max(until, untyped.Engines)
	}
	predatesColumns := until > 0 && f.Sequence <= until
	return writtenRaw || predatesColumns
}

// decodedOtherwise reports whether the file's records may give other cells with the table's current decoding.
func (f *File) decodedOtherwise(current Untyped) bool {
	if current.Generation == 0 || f.tally()[tallyID] == 0 {
		return false
	}

	written := f.tally()[generationID]
	hasUnread := f.Unfilled() != [typedcolumns.Reasons]int64{}
	return written < current.StableSince || (written < current.Generation && hasUnread)
}

// MissedFields reports whether the file was written with a format that adds fewer columns than another.
func (f *File) MissedFields(format typedcolumns.Format) bool {
	written, known := f.Format()
	return known && format.AddsMoreThan(written)
}

// MissedChanges returns the ids of the columns that may have nulls where they should have been widened. Up to version
// 0.5.0, a column that the format omitted was filled but never changed.
func (f *File) MissedChanges(columns []typedcolumns.Column) (ids []int) {
	written, known := f.Format()
	if !known || f.Revision() >= typedcolumns.AdaptingRevision {
		return nil
	}

	for _, c := range columns {
		if !written.Omits(c) || !c.Adapts() || !f.Counts(c.ID) {
			continue
		}
		// A column of plain JSON has no nested fields, so it is complete if every record has filled it.
		if c.FromSchema() || f.Values(c.ID) < f.Values(datafile.ValueID) {
			ids = append(ids, c.ID)
		}
	}
	return ids
}

// HasNewerColumn reports whether the file has a column of a replaced field besides the primary one.
func (f *File) HasNewerColumn(r typedcolumns.Replacement) bool {
	isNewer := func(c typedcolumns.Column) bool { return c.Role != typedcolumns.Primary && f.Counts(c.ID) }
	return isNewer(r.Pending) || slices.ContainsFunc(r.Earlier, isNewer)
}

// MissedWaiting returns the ids of the primary columns for which the file may have lost values that only their pending
// columns held. A truncation or a salvage rewrites a file without pending columns, and without a tally.
func (f *File) MissedWaiting(replacements []typedcolumns.Replacement) (ids []int) {
	if _, hasTally := f.Format(); hasTally || !f.Own() {
		return nil
	}

	for _, r := range replacements {
		if len(r.Earlier) > 0 && !f.Counts(r.Pending.ID) {
			ids = append(ids, r.Earlier[len(r.Earlier)-1].ID)
		}
	}
	return ids
}

// MayLackFieldInEntries reports whether the file may lack one of some fields, each of which is below a list or a map
// of a column. Up to version 0.8.0, a column could gain such a field without a backfill.
func (f *File) MayLackFieldInEntries(column int, fields []int) bool {
	if f.Revision() >= typedcolumns.EntriesRevision || !f.Counts(column) {
		return false
	}
	return slices.ContainsFunc(fields, func(id int) bool { return f.tally()[heldID+id] == 0 })
}

// DroppedValues returns how many of the file's rows are known to have lost their values, including deleted rows.
// settled means that the others keep theirs.
func (f *File) DroppedValues() (rows int64, settled bool) {
	rows = f.tally()[droppedID]
	return rows, f.tally()[settledID] != 0 || rows == f.Rows
}
