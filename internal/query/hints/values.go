package hints

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/iceberg/notices"
	"github.com/korvet-io/korvet/internal/query/sqltext"
)

var (
	fullDate  = regexp.MustCompile(`^\d{4}-\d\d-\d\d$`)
	startDate = regexp.MustCompile(`^\d{4}-\d\d?-\d`)
)

// aboutValues returns the warnings in the table's metadata that the statements touch.
func (w *Tables) aboutValues(t *loadedTable) (warnings []string) {
	var list []notices.Notice
	_ = json.Unmarshal([]byte(t.properties[notices.Property]), &list) // Most tables lack the property.

	for _, n := range list {
		applies := n.Refuses == "" && (!t.complete || t.touches(n)) // Package flaws has the others.
		if applies && w.claim(warningKey{t.topic, n.Column, n.Reason}) {
			warnings = append(warnings, t.warning(n.Message, n.Fix))
		}
	}
	return warnings
}

func (t *loadedTable) warning(problem, cure string) string {
	return fmt.Sprintf("in the table of %s, %s: %s", t.topic, problem, cure)
}

// touches reports whether a notice can affect the statements' results.
func (t *loadedTable) touches(n notices.Notice) bool {
	uses := t.reading.Uses(n.Column)
	switch n.Reason {
	case notices.DatesAsText:
		return slices.ContainsFunc(uses, misreadsDates)
	case notices.TimesAsText:
		return slices.ContainsFunc(uses, misreadsTimes)
	case notices.UnsortedTimes:
		return slices.ContainsFunc(uses, misreadsTimes) || slices.ContainsFunc(uses, sorts)
	}

	readsColumn := n.Column == "" || t.script.NamesColumn(n.Column) || t.script.ReadsAllColumns()
	return t.script.Mentions(t.name) && readsColumn
}

// misreadsTimes reports whether a use treats text as a time. It then fails, or compares characters.
func misreadsTimes(u sqltext.Use) bool {
	switch {
	case u.Cast != "":
		return false
	case isOneOf(u.Operator, ordering+" + -"), isOneOf(u.Function, calendarFunctions+" "+instantFunctions):
		return true
	case isOneOf(u.Operator, equality):
		return slices.ContainsFunc(u.Operands, isDateText)
	}
	return u.Next != nil && misreadsTimes(*u.Next)
}

// misreadsDates is misreadsTimes, except that dates compare correctly with constants of their own form.
func misreadsDates(u sqltext.Use) bool {
	for u.Cast == "" && u.Next != nil {
		u = *u.Next
	}

	hasOtherForm := func(o sqltext.Operand) bool { return !isDateText(o) || !fullDate.MatchString(o.Text) }
	isSafe := isOneOf(u.Operator, ordering+" "+equality) && !slices.ContainsFunc(u.Operands, hasOtherForm)
	return !isSafe && misreadsTimes(u)
}

func isDateText(o sqltext.Operand) bool {
	return o.IsString && o.Type == "" && startDate.MatchString(o.Text)
}

// sorts reports whether a use depends on the order of the column's values.
func sorts(u sqltext.Use) bool {
	isKey := u.Unit != "" && isOneOf(u.Function, "arg_min arg_max argmin argmax min_by max_by")
	return u.Sorted || isKey || isOneOf(u.Function, "min max least greatest")
}

// isOneOf reports whether a list that is separated by spaces has a word.
func isOneOf(word, list string) bool { return slices.Contains(strings.Fields(list), word) }
