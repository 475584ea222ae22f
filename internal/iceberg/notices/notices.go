// Package notices explains the values that did not fit a table's typed columns. The log, the commands, the console and
// live tables all show its words.
package notices

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
)

// Property has the warnings about a table, as a JSON list of Notice, in the metadata that korvet's own SQL is served.
const Property = "korvet.warnings"

// Notice describes one kind of value that did not fit.
type Notice struct {
	Reason  string `json:"reason"`
	Column  string `json:"column,omitempty"`
	Path    string `json:"path,omitempty" doc:"From the column to a nested field, as in .element.price."`
	Values  int64  `json:"values,omitempty" doc:"How many such values the data files have, including deleted rows."`
	Warning bool   `json:"warning" doc:"An ordinary query fails, or gives a wrong result in another engine."`
	Message string `json:"message"`
	Fix     string `json:"fix"`

	Refuses Refusal  `json:"refuses,omitempty" doc:"The queries that korvet's SQL refuses: computing, ordering or all."`
	Choices []Choice `json:"choices,omitempty" doc:"The changes of settings that each end the refusal."`
	Example string   `json:"example,omitempty" doc:"One such record. Only queries get it."`
}

// Summary is the message with the number of values.
func (n Notice) Summary() string {
	switch n.Values {
	case 0:
		return n.Message
	case 1:
		return n.Message + " (1 occurrence)"
	}
	return fmt.Sprintf("%s (%d occurrences)", n.Message, n.Values)
}

// Table is what the notices of a table follow from.
type Table struct {
	Topic        string
	Columns      []typedcolumns.Column // including the retired ones
	Replacements []typedcolumns.Replacement
	Misfits      typedcolumns.Misfits
	// Unfilled counts the records without columns.
	Unfilled [typedcolumns.Reasons]int64
	// Accepted has the entries of the topic's setting for accepted misfits.
	Accepted []string
	// Mirror means that the table has the latest rows of change events, and should equal a database's.
	Mirror bool
}

// Notices lists the notices about the table's values.
func (t *Table) Notices() []Notice {
	var fields map[int]field
	if len(t.Misfits.Counts) > 0 { // Most tables have no misfits, and some have thousands of fields.
		fields = t.fieldsByID()
	}

	list := append(t.textNotices(), t.mixedNotices(fields)...)
	if t.Mirror && t.Misfits.KeyForms[1] != 0 {
		list = append(list, t.refusing(RefusesAll, Notice{
			Reason: "key_changed",
			Message: "the keys have had more than one schema, so a row from before the change stays when the database " +
				"updates or deletes it",
			Fix: "unless the topic has events of several tables, " + startAgain,
		}, t.acceptance("query the rows as they are", "", "key_changed")))
	}

	for _, m := range t.Misfits.Kinds() {
		if f, exists := fields[m.Column]; exists && causes[m.Cause].message != "" {
			list = append(list, t.notice(m, f))
		}
	}
	return list
}

// Warnings lists the notices that are warnings, including those about records without columns.
func (t *Table) Warnings() []Notice {
	list := t.Notices()
	for reason, n := range t.Unfilled {
		if n > 0 {
			list = append(list, t.UnfilledNotice(typedcolumns.Reason(reason)))
		}
	}
	return slices.DeleteFunc(list, func(n Notice) bool { return !n.Warning })
}

func (t *Table) notice(m typedcolumns.Misfit, f field) Notice {
	place := "other columns"
	if f.column != nil {
		place = "the column " + f.name + f.path
	}

	c := causes[m.Cause]
	n := Notice{
		Reason: c.reason, Column: f.name, Path: f.path, Values: t.Misfits.Counts[m], Warning: c.warns,
		Message: strings.Replace(c.message, "COLUMN", place, 1),
		Fix:     fmt.Sprintf("%s; 'korvet tables misfits %s --reason %s' lists the records", c.fix, t.Topic, c.reason),
	}

	switch {
	case m.Cause == typedcolumns.Truncation && t.Mirror:
		return t.refusing(RefusesAll, n, t.acceptance("query the rows as they are", "", c.reason))
	case m.Cause == typedcolumns.Placeholder:
		return t.refusing(RefusesComputing, n, t.acceptance("compute without those values", f.declarable(), c.reason))
	case c.isLoss && !f.isDeclared():
		return t.refusing(RefusesComputing, n, t.lossChoices(f, c.reason)...)
	}
	n.Warning = n.Warning || (t.Mirror && m.Cause == typedcolumns.Unconverted)
	return n
}

// ColumnName returns the name that queries use for the field of the column with an id, or "" for the id 0. For a nested
// field, that is a path such as address.zip. exists is false if the column has been replaced.
func ColumnName(columns []typedcolumns.Column, id int) (name string, exists bool) {
	for i := range columns {
		c := &columns[i]
		if path, found := c.PathTo(id); found && c.Role != typedcolumns.Retired {
			return cmp.Or(find(columns, c.Source, c.Field, typedcolumns.Primary), c).Name + path, true
		}
	}
	return "", id == 0
}

// find returns a field's column with a role, or nil.
func find(columns []typedcolumns.Column, source typedcolumns.Source, field string, role typedcolumns.Role) *typedcolumns.Column {
	for i := range columns {
		if c := &columns[i]; c.Source == source && c.Field == field && c.Role == role {
			return c
		}
	}
	return nil
}
