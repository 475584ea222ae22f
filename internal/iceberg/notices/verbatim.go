package notices

import (
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/autotype"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
)

// VerbatimProperty has a Verbatim as JSON, in the metadata that korvet's own SQL is served.
const VerbatimProperty = "korvet.verbatim"

// Verbatim tells a query that asks for a nested column's JSON where it may read that. It has the ids of columns and fields.
type Verbatim struct {
	// InRecords has the nested columns whose JSON is in the raw value of every row.
	InRecords []int `json:"in_records,omitempty"`
	// InCells has the marks of the nested columns and fields that have a cell for each value under their names, and lack
	// none. Reading those is far faster.
	InCells map[int]autotype.Marks `json:"in_cells,omitempty"`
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

	// A row without its raw value is written again from its cells, which leave no marks.
	var lost autotype.Marks
	if !hasAllValues {
		lost = autotype.HasNull | autotype.HasOtherNull | autotype.LongNumber
	}

	v.InCells = map[int]autotype.Marks{}
	var visit func(c *datafile.Column)
	visit = func(c *datafile.Column) {
		marks := t.Misfits.MarksOf(c.ID) | lost
		if doubtful[c.ID] || marks&autotype.Altered != 0 || c.DeclaredType != "" || c.Undecided || len(c.Aliases) > 1 {
			return
		}

		v.InCells[c.ID] = marks
		for i := 0; i < len(c.Fields) && c.Kind != datafile.Map; i++ {
			visit(&c.Fields[i])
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
