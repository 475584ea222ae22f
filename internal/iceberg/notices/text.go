package notices

import (
	"fmt"
	"strings"
	"unicode"

	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
)

const declaredColumns = "remote.storage.iceberg.columns"

// textNotices reports the columns that a schema has turned into text. A declaration of the field, with any type, ends its
// notice.
func (t *Table) textNotices() (list []Notice) {
	for i := range t.Columns {
		c := &t.Columns[i]
		if c.Retyped == nil || c != t.target(c.Source, c.Field) {
			continue
		}

		part, path := c.RetypedField()
		former := *c.Retyped
		former.Path = path
		ofPath := t.target(c.Source, c.Field+path) // A declared path can have a column of its own.
		if isDeclared := c.Declares(part.ID) || (ofPath != nil && ofPath.Declared()); !isDeclared {
			list = append(list, t.textNotice(c, former))
		}
	}
	return list
}

// target returns the column that a field will have once backfills are done, or nil.
func (t *Table) target(source typedcolumns.Source, field string) *typedcolumns.Column {
	if pending := find(t.Columns, source, field, typedcolumns.Pending); pending != nil {
		return pending
	}
	return find(t.Columns, source, field, typedcolumns.Primary)
}

func (t *Table) textNotice(c *typedcolumns.Column, former typedcolumns.Retyping) Notice {
	name, _ := ColumnName(t.Columns, c.ID)
	n := Notice{Reason: textReason, Column: name, Path: former.Path, Warning: true, Fix: castFix}
	n.Message = fmt.Sprintf("the column %s%s is text instead of %s, because of the record at offset %d of partition %d, "+
		"so its values compare as text", name, former.Path, former.From, former.Offset, former.Partition)

	field := c.Field + former.Path
	ofValue := c.Field != "" && c.Source != typedcolumns.Key
	if ofValue && listable(field) && former.Declarable() {
		return t.refusing(RefusesOrdering, n, t.textChoices(field, former.From)...)
	}
	return t.refusing(RefusesOrdering, n, t.acceptance("order it as text", "", textReason))
}

const castFix = "convert it in queries, with TRY_CAST"

// textChoices returns the choices for a text field with values of another type.
func (t *Table) textChoices(field, typeName string) []Choice {
	return []Choice{
		t.declaration("make it a "+typeName+", with null for all other text", field, typeName),
		t.declaration("keep it as text", field, "string"),
	}
}

// listable reports whether a command can name a field in the list of declared columns.
func listable(field string) bool {
	unusable := func(r rune) bool { return r == ',' || !unicode.IsPrint(r) }
	return field == strings.TrimSpace(field) && !strings.ContainsFunc(field, unusable)
}
