package typedcolumns

import (
	"github.com/korvet-io/korvet/internal/iceberg/autotype"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
)

// A time without a zone never gets one. A field that is declared as timestamp therefore has a zone only
// if its values have one, or are numbers. Until the first of them comes, its column is an Undecided timestamptz.

// takeZoneOf adapts a declaration of timestamp to the column that the field has so far, which may be nil.
func (c *Column) takeZoneOf(existing *Column) {
	switch {
	case existing == nil || existing.Kind == datafile.String:
		c.Undecided = true
	case existing.Kind == datafile.Date || existing.Kind == datafile.LocalTimestamp:
		c.Kind = datafile.LocalTimestamp
	}
}

// withZoneOf decides such a column by its first values.
func withZoneOf(c datafile.Column, values *autotype.Shape) (datafile.Column, autotype.Change) {
	c.Undecided = false
	if values.Family() != autotype.LocalTimes {
		return c, autotype.InPlace
	}
	c.Kind = datafile.LocalTimestamp
	return c, autotype.Replaced
}
