package notices

import (
	"fmt"
	"strings"

	"github.com/korvet-io/korvet/internal/iceberg/autotype"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
)

// families has the words for the values that a text field can have, and the type to declare for them, if there is one.
var families = [autotype.Families]struct{ values, declared string }{
	autotype.Booleans:   {"booleans", "boolean"},
	autotype.Numbers:    {"numbers", "double"},
	autotype.LocalTimes: {"dates or times", "timestamp_ntz"},
	autotype.ZonedTimes: {"times", "timestamp"},
	autotype.Objects:    {"objects", ""},
	autotype.Arrays:     {"arrays", ""},
}

// mixedNotices reports the text fields of an auto table that have values of another kind. That is a warning if those are
// at least half of the field's values, since users then take the field for that kind.
func (t *Table) mixedNotices() (list []Notice) {
	for i := range t.Columns {
		c := &t.Columns[i]
		if !c.Auto() || c != t.target(c.Source, c.Field) {
			continue
		}

		c.Visit(func(f *datafile.Column, path string) {
			counts := t.Misfits.CountsOf(f.ID)
			settled := t.target(c.Source, c.Field+path)
			isDeclared := settled != nil && settled.Declared()
			uncounted := c.IsPending() && counts.AreAlike() // The odd values await the backfill.
			if counts.Main() != autotype.Texts && !isDeclared && !uncounted {
				list = append(list, t.mixedNotice(c, path, &counts))
			}
		})
	}
	return list
}

func (t *Table) mixedNotice(c *typedcolumns.Column, path string, counts *autotype.Counts) Notice {
	name, _ := ColumnName(t.Columns, c.ID)
	family := families[counts.Main()]
	if counts.Main() == autotype.Numbers && counts.WideIntegers > counts.Fractions {
		family.declared = "decimal(38,0)"
	}
	n := Notice{Reason: textReason, Column: name, Values: counts.AsText[counts.Main()]}
	n.Warning = 2*counts.Typed() >= counts.Held

	cause := "because its values are of several kinds"
	switch {
	case family.declared == "":
		if counts.AreAlike() {
			cause = "because it is beyond the table's limits, or awaits a backfill"
		}
		n.Message = fmt.Sprintf("the column %s%s has its %s as JSON text, %s", name, path, family.values, cause)
		n.Fix = "read them with JSON functions, such as json_extract"
		return n
	case counts.AreAlike():
		n.Message = fmt.Sprintf("the column %s%s is text until it is backfilled, so its %s compare as text", name, path, family.values)
		n.Fix = "wait for the storage worker, or convert them in queries, with TRY_CAST"
		return n
	}

	n.Message = fmt.Sprintf("the column %s%s is text, %s, so its %s compare as text", name, path, cause, family.values)
	n.Fix = "convert them in queries, with TRY_CAST"
	inEntry := strings.Contains(path+".", ".element.") || strings.Contains(path+".", ".value.")
	if listable(c.Field+path) && !inEntry {
		n.Fix += "; or to get a column with null for all other values, run: " +
			DeclareCommand(t.Topic, c.Field+path+":"+family.declared)
	}
	return n
}
