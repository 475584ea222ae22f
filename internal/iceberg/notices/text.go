package notices

import (
	"fmt"
	"strings"
	"unicode"

	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
)

const declaredColumns = "remote.storage.iceberg.columns"

// textNotices reports the columns that a record has turned into text, and the text columns that have got numbers or
// booleans. A declaration of the field, with any type, ends its notice.
func (t *Table) textNotices() (list []Notice) {
	for i := range t.Columns {
		c := &t.Columns[i]
		if c.Role == typedcolumns.Retired || (c.Auto() && c.Retyped == nil) {
			continue
		}

		former := t.formerType(c)
		if former.From == "" || c != t.target(c.Source, c.Field) {
			continue
		}

		part, path := c.RetypedField()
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

// formerType returns the type that a text column would have without its odd values. From is empty if there is none.
func (t *Table) formerType(c *typedcolumns.Column) (former typedcolumns.Retyping) {
	if c.Retyped != nil {
		former = *c.Retyped
	}

	switch {
	case t.count(typedcolumns.FractionAsText, c) > 0: // Fractions may have come after a long became text.
		former.From = "double"
	case former.From != "":
	case t.count(typedcolumns.IntegerAsText, c) > 0:
		former.From = "long"
	case t.count(typedcolumns.BooleanAsText, c) > 0:
		former.From = "boolean"
	}
	return former
}

func (t *Table) count(cause typedcolumns.Cause, c *typedcolumns.Column) int64 {
	return t.Misfits.Counts[typedcolumns.Misfit{Cause: cause, Column: c.ID}]
}

func (t *Table) textNotice(c *typedcolumns.Column, former typedcolumns.Retyping) Notice {
	name, _ := ColumnName(t.Columns, c.ID)
	n := Notice{Reason: textReason, Column: name, Path: former.Path, Values: t.count(typedcolumns.ForcesText, c), Warning: !c.BeganAsText()}

	cause := "an earlier record"
	if c.Retyped != nil {
		cause = fmt.Sprintf("the record at offset %d of partition %d", former.Offset, former.Partition)
	}
	n.Message = fmt.Sprintf("the column %s%s is text instead of %s, because of %s, so its values compare as text",
		name, former.Path, former.From, cause)
	if c.BeganAsText() {
		n.Message = fmt.Sprintf("the text column %s also has numbers or booleans, which compare as text", name)
	}

	field := c.Field + former.Path
	ofValue := c.Field != "" && c.Source != typedcolumns.Key
	isDeclarable := ofValue && listable(field) && former.Declarable()
	n.Fix = castFix

	switch isRefused := c.FromSchema() && n.Warning; {
	case isRefused && isDeclarable:
		return t.refusing(RefusesOrdering, n, t.textChoices(field, former.From)...)
	case isRefused:
		return t.refusing(RefusesOrdering, n, t.acceptance("order it as text", "", textReason))
	case isDeclarable:
		result := "make it a " + former.From
		if former.Path != "" {
			result = "give the field a column of its own"
		}
		n.Fix = fmt.Sprintf("to %s, with null for all other text, run this command; to keep the text, end it with "+
			":string instead: %s", result, DeclareCommand(t.Topic, field+":"+former.From))
	}
	return n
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
