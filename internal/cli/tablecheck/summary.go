package tablecheck

import (
	"fmt"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/iceberg/autotype"
	"github.com/korvet-io/korvet/internal/iceberg/notices"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
)

const (
	// lateBytes of records may be in the table before the next ones arrive, since they are sent in several batches.
	lateBytes = 1 << 20
	// maxNamed is the most fields that one warning names.
	maxNamed = 10

	columnsSetting = "remote.storage.iceberg.columns"
	limitSettings  = "korvet.storage.remote.iceberg.json."
)

// Column is a field of the records, with its name and type in SQL. Both are empty if the table lacks the field.
type Column struct {
	Field string `json:"field"`
	Name  string `json:"name"`
	Type  string `json:"type"`
}

// Columns lists the records' fields in their order.
func (t *Table) Columns() []Column {
	byField := map[string][]Column{}
	byFold := map[string]Column{}
	for _, c := range t.set.Columns() {
		if c.Role == typedcolumns.Primary || c.Role == typedcolumns.Empty {
			column := Column{c.Field, c.Name, typedcolumns.TypeName(c.Type())}
			byField[c.Field] = append(byField[c.Field], column)
			byFold[autotype.Fold(c.Field)] = column
		}
	}

	list := []Column{}
	for _, f := range t.fields.list {
		similar, isSimilar := byFold[autotype.Fold(f.name)]
		switch {
		case byField[f.name] != nil:
			list = append(list, byField[f.name]...)
		case isSimilar:
			list = append(list, Column{f.name, similar.Name, similar.Type})
		case t.needsColumn(f):
			list = append(list, Column{Field: f.name})
		}
	}
	return list
}

// needsColumn reports whether a field without a column is missing from the table. That is not so for the members of an
// envelope, or where a schema may know the field by another name.
func (t *Table) needsColumn(f *field) bool {
	format := t.set.Format()
	if t.usesSchema() {
		return t.isFull() || len(f.name) > t.limits.NameBytes
	}
	return !format.Debezium && !format.Flattened
}

func (t *Table) isFull() bool { return len(t.columns) >= t.limits.Columns }

// WarnOfGaps names the fields that the table will lack, or may have in another place. Call it after the last record.
func (t *Table) WarnOfGaps() {
	var long, surplus, empty, unread []string
	for _, c := range t.Columns() {
		switch {
		case c.Name != "":
		case len(c.Field) > t.limits.NameBytes:
			long = append(long, c.Field)
		case t.isFull():
			surplus = append(surplus, c.Field)
		case !t.fields.byName[c.Field].hasValue:
			empty = append(empty, c.Field)
		default:
			unread = append(unread, c.Field)
		}
	}

	t.warnOfLack(long, fmt.Sprintf("a name can have at most %d bytes: shorten it, or raise the server's %smax-name-bytes",
		t.limits.NameBytes, limitSettings))
	t.warnOfLack(surplus, fmt.Sprintf("it can have at most %d typed columns: raise the server's %smax-columns",
		t.limits.Columns, limitSettings))
	t.warnOfLack(empty, "a column is added with its first value: to add it now, "+t.declaration(empty))
	t.warnOfLack(unread, "it cannot read the name or the values")
	t.warnOfLate()
}

func (t *Table) warnOfLack(fields []string, reason string) {
	if len(fields) > 0 {
		t.warn("lack "+fields[0], fmt.Sprintf("the table will have no column for %s, because %s", quoteAll(fields), reason))
	}
}

// declaration says how to declare fields as strings.
func (t *Table) declaration(fields []string) string {
	var entries []string
	for _, name := range fields {
		if strings.ContainsAny(name, ",()") || len(fields) > maxNamed {
			return "declare its type in the topic's " + columnsSetting
		}
		entries = append(entries, name+":string")
	}
	return "declare its type, as in: " + notices.DeclareCommand(t.topic.Name, entries...)
}

// warnOfLate names the new columns whose first value comes long after that of a column to their right.
func (t *Table) warnOfLate() {
	var late []string
	earliest := t.bytes
	for _, c := range slices.Backward(t.Columns()) {
		f := t.fields.byName[c.Field]
		if f.firstRecord == 0 || slices.Contains(t.existing, c.Name) {
			continue
		}

		if f.bytesBefore-earliest > lateBytes {
			late = append(late, f.name)
		}
		earliest = min(earliest, f.bytesBefore)
	}
	if len(late) == 0 {
		return
	}

	slices.Reverse(late)
	t.warn("late", fmt.Sprintf("%s may come last in the table, because a column is added with its first value, here in "+
		"record %d: move that record to the top, or list the columns in your queries",
		quoteAll(late), t.fields.byName[late[0]].firstRecord))
}

func quoteAll(fields []string) string {
	var quoted []string
	for _, name := range fields[:min(len(fields), maxNamed)] {
		quoted = append(quoted, fmt.Sprintf("%.60q", name))
	}

	text := strings.Join(quoted, ", ")
	if len(fields) > maxNamed {
		text += fmt.Sprintf(" and %d more", len(fields)-maxNamed)
	}
	return text
}
