package flaws

import (
	"fmt"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// misnaming refuses a statement that spells the name of one field, and would get the values of another. SQL ignores case, so
// of the fields id and ID, the second has the column ID_2. It returns nil for any other statement.
func (t *table) misnaming(script sqltext.Script) *Refusal {
	if !script.Mentions(t.name.Name) {
		return nil
	}

	var columns []datafile.Column
	var twins []twin
	for _, c := range t.columns {
		if c.Role != typedcolumns.Primary || (!c.Auto() && !c.FromSchema()) {
			continue
		}
		columns = append(columns, datafile.Column{Name: c.Name, Aliases: []string{c.Field}})
		if c.Kind.Nested() && script.NamesColumn(c.Name) {
			c.Visit(func(parent *datafile.Column, _ string) { twins = append(twins, twinsAmong(parent.Fields)...) })
		}
	}

	for _, twin := range append(twinsAmong(columns), twins...) {
		if script.Spells(twin.field) {
			return &Refusal{[]string{fmt.Sprintf(
				"the query %s, because the table of %s has the fields %q and %q, and SQL ignores case: write %s for the first, "+
					"or %s for the second", guardReason, t.Topic, twin.other, twin.field, sqltext.Identifier(twin.other),
				sqltext.Identifier(twin.column))}}
		}
	}
	return nil
}

// twin is a field whose name finds another column in SQL.
type twin struct{ field, column, other string }

func twinsAmong(siblings []datafile.Column) (twins []twin) {
	for _, c := range siblings {
		if len(c.Aliases) == 0 || strings.EqualFold(c.Aliases[0], c.Name) {
			continue
		}

		field := c.Aliases[0]
		i := slices.IndexFunc(siblings, func(other datafile.Column) bool { return strings.EqualFold(other.Name, field) })
		if i >= 0 && siblings[i].Name != field {
			twins = append(twins, twin{field, c.Name, siblings[i].Name})
		}
	}
	return twins
}
