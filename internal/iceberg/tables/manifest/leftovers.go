package manifest

import (
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
)

// A file's leftovers are its values that got no column. The table may get columns for them later, for example because
// its limits were raised, and the file must then be filled again.

// parentsOfLeftovers returns the ids of the structs that have lacked a field for one of the file's values. The id 0
// stands for the table itself.
func (f *File) parentsOfLeftovers() (ids []int) {
	if f.Revision() >= typedcolumns.EntriesRevision && f.tally()[lastFieldID] == 0 { // saves the search
		return nil
	}

	for id := range f.tally() {
		code := id - misfitID
		if code >= 0 && id < heldID && typedcolumns.Cause(code%idsPerColumn) == typedcolumns.NoColumn {
			ids = append(ids, code/idsPerColumn)
		}
	}
	return ids
}

// HasLeftovers reports whether some of the file's values got no column.
func (f *File) HasLeftovers() bool { return len(f.parentsOfLeftovers()) > 0 }

// MissedLeftovers returns the ids of the columns that may now hold leftovers of the file, and lack them.
func (f *File) MissedLeftovers(columns []typedcolumns.Column) (ids []int) {
	parents := f.parentsOfLeftovers()
	if len(parents) == 0 {
		return nil
	}

	// Up to version 0.8.0, a file does not say which nested fields it has, so they all count as newer.
	lastField := int(f.tally()[lastFieldID])
	for _, c := range columns {
		hasNewerField := func(parent int) bool { return c.HasNewerField(parent, lastField) }
		mayHoldAny := c.HoldsLeftovers() || slices.Contains(parents, 0)
		isNewer := mayHoldAny && !f.Counts(c.ID)
		if c.Role == typedcolumns.Primary && (isNewer || slices.ContainsFunc(parents, hasNewerField)) {
			ids = append(ids, c.ID)
		}
	}
	return ids
}
