package notices

import (
	"fmt"
	"maps"
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/autotype"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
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

// mixedNotices reports the text fields that have values of another kind.
func (t *Table) mixedNotices(fields map[int]field) (list []Notice) {
	for _, id := range slices.Sorted(maps.Keys(fields)) {
		f := fields[id]
		if f.column == nil || f.part.Kind != datafile.String || !f.column.Auto() {
			continue
		}

		counts := t.Misfits.CountsOf(id)
		if counts.Main() != autotype.Texts && !f.isDeclared() {
			list = append(list, t.mixedNotice(f, &counts))
		}
	}
	return list
}

func (t *Table) mixedNotice(f field, counts *autotype.Counts) Notice {
	n := Notice{Reason: textReason, Column: f.name, Path: f.path, Values: counts.AsText[counts.Main()], Fix: castFix}
	main, misorders := counts.Misordered()
	if !misorders {
		main = counts.Main()
	}

	family := families[main]
	if family.declared == "" {
		n.Message = fmt.Sprintf("the column %s%s has its %s as JSON text", f.name, f.path, family.values)
		n.Fix = "read them with JSON functions, such as json_extract"
		return n
	}
	n.Message = fmt.Sprintf("the column %s%s is text, because its values are of several kinds, so its %s compare as text",
		f.name, f.path, family.values)
	if !misorders {
		return n
	}

	if main == autotype.Numbers && counts.WideIntegers > counts.Fractions {
		family.declared = "decimal(38,0)"
	}
	if f.declarable() == "" {
		return t.refusing(RefusesOrdering, n, t.acceptance("order it as text", "", textReason))
	}

	choices := t.textChoices(f.declarable(), family.declared)
	if main != autotype.Numbers && counts.AsText[autotype.Numbers] > 0 { // Only the user knows their unit.
		choices = slices.Replace(choices, 0, 1,
			t.declaration("make it a time, whose numbers are seconds", f.declarable(), family.declared+"_s"),
			t.declaration("make it a time, whose numbers are milliseconds", f.declarable(), family.declared))
	}
	return t.refusing(RefusesOrdering, n, choices...)
}
