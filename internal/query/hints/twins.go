package hints

import (
	"fmt"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// aboutTwins warns if the statements name only some of the columns whose fields have the same name in SQL.
func (w *Tables) aboutTwins(t *loadedTable) (warnings []string) {
	isNamed := func(c typedcolumns.Column) bool { return len(t.reading.Uses(c.Name)) > 0 }
	isOmitted := func(c typedcolumns.Column) bool { return !isNamed(c) }

	for _, twins := range twinsAmong(t.columns) {
		// In other tables, each field is a column of its own. Package flaws refuses a name that would find another one.
		mayBeOneField := !t.auto && !slices.ContainsFunc(twins, typedcolumns.Column.FromSchema)
		applies := !t.complete || (slices.ContainsFunc(twins, isNamed) && slices.ContainsFunc(twins, isOmitted))
		if mayBeOneField && applies && w.claim(warningKey{t.topic, twins[0].Name, "twins"}) {
			warnings = append(warnings, t.twinsWarning(twins))
		}
	}
	return warnings
}

// twinsAmong returns the groups of columns whose fields differ only in case, or in characters that names cannot have.
func twinsAmong(columns []typedcolumns.Column) (groups [][]typedcolumns.Column) {
	type foldedField struct {
		source typedcolumns.Source
		name   string
	}
	indexes := map[foldedField]int{}
	for _, c := range columns {
		key := foldedField{c.Source, strings.ToLower(c.WantedName())}
		if _, known := indexes[key]; !known {
			indexes[key] = len(groups)
			groups = append(groups, nil)
		}
		groups[indexes[key]] = append(groups[indexes[key]], c)
	}
	return slices.DeleteFunc(groups, func(group []typedcolumns.Column) bool { return len(group) < 2 })
}

func (t *loadedTable) twinsWarning(twins []typedcolumns.Column) string {
	var fields, columns []string
	for _, c := range twins {
		fields = append(fields, fmt.Sprintf("%q", c.Field))
		columns = append(columns, sqltext.Name(c.Name))
	}

	inCase := !slices.ContainsFunc(twins, func(c typedcolumns.Column) bool { return !strings.EqualFold(c.Field, twins[0].Field) })
	difference := "differ only in case"
	if !inCase {
		difference = "would have the same name"
	}
	problem := fmt.Sprintf("the fields %s %s, and have the separate columns %s",
		strings.Join(fields, " and "), difference, strings.Join(columns, " and "))
	cure := fmt.Sprintf("if they mean the same, write coalesce(%s)", strings.Join(columns, ", "))
	if inCase {
		cure += fmt.Sprintf(", or join them with 'korvet tables convert %s'", t.topic)
	}
	return t.warning(problem, cure)
}
