package manifest

import (
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
)

// MissedDefaults returns the ids of the primary columns in which the file may have null for a default that their pending
// columns have.
func (f *File) MissedDefaults(replacements []typedcolumns.Replacement) (ids []int) {
	for _, r := range replacements {
		isBackfilled := f.Own() && f.Counts(r.Pending.ID)
		if isBackfilled || !r.GainsDefaults {
			continue
		}

		if primary := &r.Earlier[len(r.Earlier)-1]; f.MayHaveNulls(primary) {
			ids = append(ids, primary.ID)
		}
	}
	return ids
}

// MayHaveNulls reports whether one of the file's rows may have null in a column, or in a field nested in it.
func (f *File) MayHaveNulls(c *typedcolumns.Column) bool {
	return !f.Own() || c.Kind.Nested() || f.Values(c.ID) < f.Rows
}

// PredatesDefaults reports whether the file was written while columns did not learn the defaults of its records' schemas.
func (f *File) PredatesDefaults() bool {
	written, known := f.Format()
	return known && !written.Defaults
}

// NewestWith returns the last file of each partition that has values in a column, or else the last that has the column.
func (f *Files) NewestWith(id int) (newest []*File) {
	for _, list := range f.Data {
		var found *File
		for i := range slices.Backward(list) {
			if list[i].Values(id) > 0 {
				found = &list[i]
				break
			}
			if found == nil && list[i].Counts(id) {
				found = &list[i]
			}
		}
		if found != nil {
			newest = append(newest, found)
		}
	}
	return newest
}
