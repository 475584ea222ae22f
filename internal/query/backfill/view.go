package backfill

import (
	"fmt"
	"strings"

	"github.com/apache/iceberg-go"

	"github.com/korvet-io/korvet/internal/iceberg/autotype"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/decode"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// query returns the query of the table's view. source is the SQL name of the table without guards.
func (t *Table) query(source string) string {
	var list []string
	t.eachColumn(func(c iceberg.NestedField, f *field) {
		if f == nil {
			list = append(list, column(c.Name))
		} else {
			list = append(list, t.expression(f)+" AS "+sqltext.Identifier(f.name))
		}
	})
	return "SELECT " + strings.Join(list, ", ") + " FROM " + source + " AS t"
}

func column(name string) string { return "t." + sqltext.Identifier(name) }

// expression returns the values of a field, in its new type. DuckDB computes it only if the query uses the column.
func (t *Table) expression(f *field) string {
	newest := f.columns[0]
	asNewest := func(value string) string { return fmt.Sprintf("cast_to_type(%s, %s)", value, column(newest.Name)) }
	refusal := "error(" + sqltext.Literal(t.Explain(f.name)) + ")"
	switch {
	case f.keepsJSON:
		return column(f.shown().Name)
	case !f.converts:
		return asNewest(refusal)
	}

	values := []string{column(newest.Name)}
	for _, earlier := range f.columns[1:] {
		value := column(earlier.Name)
		if typedcolumns.ParsesTimes(&earlier.Column, &newest.Column) {
			value = timeText(value, newest.Kind, refusal)
		} else {
			value = castable(value, &earlier.Column, &newest.Column, 0)
		}
		values = append(values, asNewest(value))
	}
	return "coalesce(" + strings.Join(values, ", ") + ")"
}

// timeText returns text if it is a time that a kind of column holds, null if it is missing, and otherwise the refusal.
func timeText(value string, kind datafile.Kind, refusal string) string {
	var missing []string
	for _, spelling := range decode.MissingSpellings() {
		missing = append(missing, sqltext.Literal(spelling))
	}

	return fmt.Sprintf("CASE WHEN regexp_full_match(%s, %s) THEN %[1]s WHEN lower(trim(%[1]s)) NOT IN (%[3]s) THEN %[4]s END",
		value, sqltext.Literal(autotype.TimePattern(kind)), strings.Join(missing, ", "), refusal)
}

// castable returns a value of one type in a form that DuckDB can cast to another. A cast widens numbers and adds fields.
// What remains are the parts that were undecided, which have had only blank text or empty objects. depth keeps the names
// of nested lambdas apart.
func castable(value string, from, to *datafile.Column, depth int) string {
	entry := fmt.Sprintf("entry%d", depth)
	switch {
	case !decidesPart(from, to):
		return value
	case from.Undecided:
		return "NULL"
	case autotype.IsUndecided(from) && to.Kind == datafile.Struct:
		return unlessNull(value, sqltext.Identifier(to.Fields[0].Name)+" := NULL")
	case from.Kind != to.Kind:
		return "NULL"
	case from.Kind == datafile.List:
		element := castable(entry, &from.Fields[0], &to.Fields[0], depth+1)
		return fmt.Sprintf("list_transform(%s, lambda %s: %s)", value, entry, element)
	case from.Kind == datafile.Map:
		element := castable(entry+".value", &from.Fields[1], &to.Fields[1], depth+1)
		return fmt.Sprintf("map_from_entries(list_transform(map_entries(%s), lambda %s: (%[2]s.key, %s)))", value, entry, element)
	}

	var members []string
	for i := range from.Fields {
		name := from.Fields[i].Name
		member := fmt.Sprintf("struct_extract(%s, %s)", value, sqltext.Literal(name))
		members = append(members, sqltext.Identifier(name)+" := "+castable(member, &from.Fields[i], &to.Fields[i], depth))
	}
	return unlessNull(value, members...)
}

// unlessNull returns a struct of some members, or null if a value is null.
func unlessNull(value string, members ...string) string {
	return fmt.Sprintf("CASE WHEN %s IS NOT NULL THEN struct_pack(%s) END", value, strings.Join(members, ", "))
}

// decidesPart reports whether a type has an undecided part that is no longer text, or a map, in another.
func decidesPart(from, to *datafile.Column) bool {
	if autotype.IsUndecided(from) && from.Kind != to.Kind {
		return true
	}
	for i := range from.Fields {
		if decidesPart(&from.Fields[i], &to.Fields[i]) {
			return true
		}
	}
	return false
}
