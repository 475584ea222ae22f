package manifest

import (
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
)

// A file's leftovers are its values that no cell has. The table may get columns for them later, for example because its
// limits were raised, and the file must then be filled again.

// leftovers returns the kinds of the file's leftovers.
func (f *File) leftovers() []typedcolumns.Misfit { return f.misfitKinds(typedcolumns.Cause.IsLeftover) }

// misfitKinds returns the kinds of the file's leftovers and placeholders whose causes are wanted.
func (f *File) misfitKinds(wanted func(typedcolumns.Cause) bool) (kinds []typedcolumns.Misfit) {
	if f.Revision() >= typedcolumns.ExactRevision && f.tally()[lastFieldID] == 0 { // saves the search
		return nil
	}

	for id := range f.tally() {
		if kind, isMisfit := misfitAt(id); isMisfit && wanted(kind.Cause) {
			kinds = append(kinds, kind)
		}
	}
	return kinds
}

// HasLeftovers reports whether the file's cells lack some of its values.
func (f *File) HasLeftovers() bool { return len(f.leftovers()) > 0 }

// MissedLeftovers returns the ids of the columns that may now hold leftovers of the file, and lack them.
func (f *File) MissedLeftovers(columns []typedcolumns.Column) (ids []int) {
	kinds := f.leftovers()
	if len(kinds) == 0 {
		return nil
	}

	for _, c := range columns {
		mayHold := func(kind typedcolumns.Misfit) bool { return f.missedLeftover(&c, kind) }
		if c.Role == typedcolumns.Primary && slices.ContainsFunc(kinds, mayHold) {
			ids = append(ids, c.ID)
		}
	}
	return ids
}

func (f *File) missedLeftover(c *typedcolumns.Column, kind typedcolumns.Misfit) bool {
	isOld := f.Revision() < typedcolumns.ExactRevision
	switch {
	case c.HoldsLeftovers():
		return !f.Counts(c.ID) || (isOld && kind.Cause != typedcolumns.NoColumn)
	case kind.Cause == typedcolumns.Odd: // It may only have been in quotes.
		_, isInColumn := c.PathTo(kind.Column)
		return isOld && isInColumn
	case kind.Cause != typedcolumns.NoColumn:
		mayBeInColumn := kind.Column == c.ID || kind.Column == 0
		return isOld && mayBeInColumn && c.ConvertsMore()
	case kind.Column == 0:
		return !f.Counts(c.ID)
	}
	// Up to version 0.8.0, a file does not say which nested fields it has, so they all count as newer.
	return c.HasNewerField(kind.Column, int(f.tally()[lastFieldID]))
}

// MayLackSpellings reports whether the file has text in one of some fields, and has not counted which of it is quoted
// numbers or booleans.
func (f *File) MayLackSpellings(fields []int) bool {
	holds := func(id int) bool { return f.tally()[heldID+id] > 0 }
	return f.Revision() < typedcolumns.ExactRevision && slices.ContainsFunc(fields, holds)
}

// MayLackConversions reports whether the file has not counted its misfits, and has nulls in a column that now converts
// more values.
func (f *File) MayLackConversions(columns []typedcolumns.Column) bool {
	mayLack := func(c typedcolumns.Column) bool { return c.ConvertsMore() && f.Counts(c.ID) && f.Values(c.ID) < f.Rows }
	return f.Revision() < typedcolumns.MisfitRevision && slices.ContainsFunc(columns, mayLack)
}
