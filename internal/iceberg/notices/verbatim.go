package notices

import (
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
)

// VerbatimProperty has the result of Table.Verbatim, as a JSON list, in the metadata that korvet's own SQL is served.
const VerbatimProperty = "korvet.verbatim"

// Verbatim lists the ids of the structs' fields that are known to hold just what the records' JSON has under their names:
// each cell is that string, number or boolean, and is null only if the member is null or absent. A query that asks for the
// JSON can then read the field instead, which is far faster.
func (t *Table) Verbatim() (ids []int) {
	if t.Misfits.IsUnchecked {
		return nil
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
			ids = append(ids, c.ID)
		case datafile.Struct:
			for i := range c.Fields {
				visit(&c.Fields[i])
			}
		}
	}

	for _, c := range t.Columns {
		isReplaced := slices.ContainsFunc(t.Replacements, func(r typedcolumns.Replacement) bool { return r.Name == c.Name })
		if c.Kind == datafile.Struct && c.Role == typedcolumns.Primary && c.Auto() && !c.HasSchemas() && !isReplaced {
			visit(&c.Column)
		}
	}
	return ids
}
