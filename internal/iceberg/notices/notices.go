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

// Property is the property of a live table that has its warnings, as a JSON list of Notice.
const Property = "korvet.warnings"

// Notice describes one kind of value that did not fit.
type Notice struct {
	Reason  string `json:"reason"`
	Column  string `json:"column,omitempty"`
	Values  int64  `json:"values,omitempty" doc:"How many such values the data files have, including deleted rows."`
	Warning bool   `json:"warning" doc:"An ordinary query can give a wrong result."`
	Message string `json:"message"`
	Fix     string `json:"fix"`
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
	Topic   string
	Columns []typedcolumns.Column
	Misfits typedcolumns.Misfits
	// Mirror means that the table has the latest rows of change events, and should equal a database's.
	Mirror bool
}

// Notices lists the table's notices.
func (t *Table) Notices() []Notice {
	list := append(t.textNotices(), t.mixedNotices()...)
	if t.Mirror && t.Misfits.KeyForms[1] != 0 {
		list = append(list, Notice{
			Reason: "key_changed", Warning: true,
			Message: "the keys have had more than one schema, so a row from before the change stays when the database " +
				"updates or deletes it",
			Fix: "unless the topic has events of several tables, " + startAgain,
		})
	}

	for _, m := range t.Misfits.Kinds() {
		name, exists := ColumnName(t.Columns, m.Column)
		if exists && causes[m.Cause].message != "" {
			list = append(list, t.notice(m, name))
		}
	}
	return list
}

// Warnings lists the notices that are warnings.
func (t *Table) Warnings() []Notice {
	return slices.DeleteFunc(t.Notices(), func(n Notice) bool { return !n.Warning })
}

func (t *Table) notice(m typedcolumns.Misfit, column string) Notice {
	place := "other columns"
	if column != "" {
		place = "the column " + column
	}

	c := causes[m.Cause]
	return Notice{
		Reason: c.reason, Column: topLevel(column), Values: t.Misfits.Counts[m],
		Warning: c.warns || (t.Mirror && m.Cause == typedcolumns.Unconverted),
		Message: strings.Replace(c.message, "COLUMN", place, 1),
		Fix:     fmt.Sprintf("%s; 'korvet tables misfits %s --reason %s' lists the records", c.fix, t.Topic, c.reason),
	}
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

// topLevel returns the column with which a result of ColumnName begins. No column's name has a dot.
func topLevel(name string) string {
	column, _, _ := strings.Cut(name, ".")
	return column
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
