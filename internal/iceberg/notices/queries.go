package notices

import (
	"encoding/json"
	"maps"
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
)

// The reasons of warnings that apply only to some uses of their column.
const (
	// DatesAsText and TimesAsText are about text that sorts in the order of time, but compares wrongly with other forms.
	DatesAsText = "dates_as_text"
	TimesAsText = "times_as_text"
	// UnsortedTimes is about times as text that may also sort wrongly, for example because of their offsets.
	UnsortedTimes = "unsorted_times"
)

// BackfillProperty is in the metadata that the catalog serves while a backfill keeps queries from reading the table's
// columns as they are. It lists, as a JSON array, the ids of the columns that lack values which no pending column has.
const BackfillProperty = "korvet.backfill"

// SetBackfill sets BackfillProperty.
func SetBackfill(properties map[string]string, incomplete map[int]bool) {
	text, _ := json.Marshal(slices.Sorted(maps.Keys(incomplete))) // This type always encodes.
	properties[BackfillProperty] = string(text)
}

// Declarable reports whether DeclareCommand can name a column's field.
func Declarable(c typedcolumns.Column) bool {
	inValue := c.Source == typedcolumns.Value || c.Source == typedcolumns.Row
	return inValue && c.Field != "" && listable(c.Field)
}
