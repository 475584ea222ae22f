package manifest

import (
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
)

// MissedPlaceholders returns the ids of the columns in which the file may have Debezium's placeholder as a value, or has
// not counted it. It counts no placeholder under a column that came after it was written.
func (f *File) MissedPlaceholders(columns []typedcolumns.Column) (ids []int) {
	isOld := f.Revision() < typedcolumns.ExactRevision
	for _, kind := range f.misfitKinds(func(c typedcolumns.Cause) bool { return c == typedcolumns.Placeholder }) {
		hadNoColumn := !f.Counts(kind.Column)
		for _, c := range columns {
			missed := (isOld && c.ID == kind.Column) || (hadNoColumn && !f.Counts(c.ID))
			if missed && c.Role == typedcolumns.Primary {
				ids = append(ids, c.ID)
			}
		}
	}
	return ids
}

// MayHidePlaceholders reports whether a file of change events may have placeholders as values that it has not counted.
func (f *File) MayHidePlaceholders(columns []typedcolumns.Column) bool {
	hides := func(c typedcolumns.Column) bool { return c.MayHidePlaceholders() && f.Counts(c.ID) }
	if f.Revision() < typedcolumns.MisfitRevision {
		return true
	}
	return f.Revision() < typedcolumns.ExactRevision && slices.ContainsFunc(columns, hides)
}
