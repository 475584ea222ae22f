package notices

import "github.com/korvet-io/korvet/internal/iceberg/typedcolumns"

// The reasons of warnings that apply only to some uses of their column.
const (
	// DatesAsText and TimesAsText are about text that sorts in the order of time, but compares wrongly with other forms.
	DatesAsText = "dates_as_text"
	TimesAsText = "times_as_text"
	// UnsortedTimes is about times as text that may also sort wrongly, for example because of their offsets.
	UnsortedTimes = "unsorted_times"
	// MissingDefault is about rows that are null because their schema lacks a field with a default.
	MissingDefault = "missing_default"
)

// IncompleteSuffix follows the name of a live table's column while that lacks values.
const IncompleteSuffix = "_incomplete"

// Declarable reports whether DeclareCommand can name a column's field.
func Declarable(c typedcolumns.Column) bool {
	inValue := c.Source == typedcolumns.Value || c.Source == typedcolumns.Row
	return inValue && c.Field != "" && listable(c.Field)
}
