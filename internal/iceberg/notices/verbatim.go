package notices

import (
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
)

// VerbatimProperty has a Verbatim as JSON, in the metadata that korvet's own SQL is served.
const VerbatimProperty = "korvet.verbatim"

// Verbatim tells a query that asks for a nested column's JSON where it may read that. It has the ids of columns and fields.
type Verbatim struct {
	// InRecords has the nested columns whose JSON is in the raw value of every row.
	InRecords []int `json:"in_records,omitempty"`
	// InCells has the structs' fields that hold just what the records have under their names: each cell is that string,
	// number or boolean, and is null only if the member is null or absent. Reading them is far faster. For a struct, only
	// the part about nulls holds.
	InCells []int `json:"in_cells,omitempty"`
}

// Verbatim returns what the table's counts prove. hasAllValues means that no raw value has been dropped.
func (t *Table) Verbatim(hasAllValues bool) (v Verbatim) {
	if t.Misfits.IsUnchecked {
		return v
	}

	doubtful := map[int]bool{}
	for kind := range t.Misfits.Counts {
		isSameText := kind.Cause == typedcolumns.LocalTimeAsText || kind.Cause == typedcolumns.ZonedTimeAsText
		doubtful[kind.Column] = doubtful[kind.Column] || !isSameText
	}

	var visit func(c *datafile.Column)
	visit = func(c *datafile.Column) {
		if doubtful[c.ID] || t.Misfits.Altered[c.ID] || c.DeclaredType != "" || c.Undecided || len(c.Aliases) > 1 {
			return
		}

		switch c.Kind {
		case datafile.String, datafile.Long, datafile.Double, datafile.Bool:
			v.InCells = append(v.InCells, c.ID)
		case datafile.Struct:
			v.InCells = append(v.InCells, c.ID)
			for i := range c.Fields {
				visit(&c.Fields[i])
			}
		}
	}

	areAllJSON := t.Unfilled == [typedcolumns.Reasons]int64{}
	for _, c := range t.Columns {
		if !c.Kind.Nested() || c.Role != typedcolumns.Primary || !c.HoldsJSONMember() || c.HasSchemas() {
			continue
		}
		if hasAllValues && areAllJSON {
			v.InRecords = append(v.InRecords, c.ID)
		}
		if c.Auto() && !slices.ContainsFunc(t.Replacements, func(r typedcolumns.Replacement) bool { return r.Name == c.Name }) {
			visit(&c.Column)
		}
	}
	return v
}
