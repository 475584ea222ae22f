package notices

import (
	"encoding/json"
	"maps"
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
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
