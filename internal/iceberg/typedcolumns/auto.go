package typedcolumns

import (
	"slices"

	"github.com/apache/iceberg-go"

	"github.com/korvet-io/korvet/internal/iceberg/autotype"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
)

// In an auto table, package autotype chooses the types of plain JSON, fields keep their names, and the fixed columns
// come last. See docs/adr/auto-tables.md.

// IsAuto reports whether a schema is that of an auto table. Such a table has no required nested field, whereas the key
// of a header is required in all others. Iceberg cannot make a field required again, so a table stays of this kind.
func IsAuto(table *iceberg.Schema) bool {
	key, found := table.FindFieldByID(datafile.HeaderKeyID)
	return found && !key.Required
}

// Auto reports whether the set is that of an auto table. A nil Set is not.
func (s *Set) Auto() bool { return s != nil && s.auto }

// Auto reports whether package autotype reads plain JSON into the column.
func (c Column) Auto() bool {
	ofObjects := c.Field != "" && (c.Source == Value || c.Source == Row)
	return c.inAuto && ofObjects && c.origin != declared && c.kind != kindJSON && c.Role != Variant
}

// ToAuto returns the schema that makes a table an auto table, with a prefix for its fixed columns. lastID is the highest
// column id that the table has ever assigned. The table's files must then be filled again.
//
// Most columns stay, because their cells are the same by either rules. Set.Review gives a text column its type once the
// new files have counted its values. Columns of JSON text are replaced at once. So are those whose fields differ only in
// case, unless keepsTwins is set.
func ToAuto(table *iceberg.Schema, lastID int, prefix string, keepsTwins bool) *iceberg.Schema {
	table = WithPrefix(withOptionalHeaderKey(table), prefix)
	s := NewSet(table, lastID, Limits{})

	var replaced []field
	firsts := map[field]field{} // by the name in lower case
	for i := range s.list {
		c := &s.list[i]
		if c != s.target(c.key()) || c.Declared() || c.FromSchema() {
			continue
		}

		folded := field{c.Source, autotype.Fold(c.Field)}
		first, isTwin := firsts[folded]
		switch {
		case isTwin && !keepsTwins && len(s.fields[c.key()]) == 1:
			c.Name, c.Role = s.freeName(c.Name+"_retired"), Retired
			replaced = append(replaced, first)
			continue
		case c.kind == kindJSON:
			replaced = append(replaced, c.key())
		}
		firsts[folded] = c.key()
	}

	for _, f := range replaced {
		if c := s.target(f); !c.Undecided {
			s.inferAgain(*c)
		}
	}
	return Evolve(table, s.list)
}

// inferAgain replaces a column with one that takes its type from the values that the backfill meets.
func (s *Set) inferAgain(c Column) {
	c.setKind(kindString)
	c.Undecided = true
	c.origin, c.input = widened, plainJSON
	s.replace(c)
}

func withOptionalHeaderKey(table *iceberg.Schema) *iceberg.Schema {
	fields := slices.Clone(table.Fields())
	for i := range fields {
		list, isList := fields[i].Type.(*iceberg.ListType)
		if fields[i].ID != datafile.HeadersID || !isList {
			continue
		}

		header := &iceberg.StructType{FieldList: slices.Clone(list.Element.(*iceberg.StructType).FieldList)}
		for j := range header.FieldList {
			header.FieldList[j].Required = false
		}
		fields[i].Type = &iceberg.ListType{ElementID: list.ElementID, Element: header}
	}
	return iceberg.NewSchemaWithIdentifiers(table.ID, table.IdentifierFieldIDs, fields...)
}

// withFields returns a table's schema with other fields. In an auto table, the records' fields come first, then the
// fixed columns, and last the leftovers.
func withFields(table *iceberg.Schema, fields []iceberg.NestedField) *iceberg.Schema {
	if IsAuto(table) {
		place := func(f iceberg.NestedField) int {
			switch {
			case f.Doc == sourceComments[Leftovers]:
				return 2
			case f.ID <= datafile.HeadersID:
				return 1
			}
			return 0
		}
		slices.SortStableFunc(fields, func(a, b iceberg.NestedField) int { return place(a) - place(b) })
	}
	return iceberg.NewSchemaWithIdentifiers(table.ID, table.IdentifierFieldIDs, fields...)
}

// In an auto table, a time without a zone never gets one. A field that is declared as timestamp therefore has a zone only
// if its values have one, or are numbers. Until the first of them comes, its column is an Undecided timestamptz.

// takeZoneOf adapts a declaration of timestamp to the column that the field has so far, which may be nil.
func (c *Column) takeZoneOf(existing *Column) {
	switch {
	case existing == nil || existing.Kind == datafile.String:
		c.Undecided = true
	case existing.Kind == datafile.Date || existing.Kind == datafile.LocalTimestamp:
		c.Kind = datafile.LocalTimestamp
	}
}

// withZoneOf decides such a column by its first values.
func withZoneOf(c datafile.Column, values *autotype.Shape) (datafile.Column, autotype.Change) {
	c.Undecided = false
	if values.Family() != autotype.LocalTimes {
		return c, autotype.InPlace
	}
	c.Kind = datafile.LocalTimestamp
	return c, autotype.Replaced
}
