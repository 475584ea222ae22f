package typedcolumns

import (
	"slices"

	"github.com/apache/iceberg-go"

	"github.com/korvet-io/korvet/internal/iceberg/autotype"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
)

// Releases up to 0.8.0 could fill columns by other rules, with times and nested values as text. Such a table is converted
// before anyone adds a row or changes a column. See docs/adr/auto-tables.md.

// IsTyped reports whether a schema is that of a typed table. Such a table has no required nested field, whereas the key
// of a header is required in a raw table and in one that awaits its conversion. Iceberg cannot make a field required
// again, so a table stays typed.
func IsTyped(table *iceberg.Schema) bool {
	key, found := table.FindFieldByID(datafile.HeaderKeyID)
	return found && !key.Required
}

// HasOlderRules reports whether a table has columns that must be converted.
func HasOlderRules(table *iceberg.Schema) bool {
	columns := NewSet(table, 0, Limits{}).list
	isVariant := func(c Column) bool { return c.Role == Variant }
	return slices.ContainsFunc(columns, isVariant) || (len(columns) > 0 && !IsTyped(table))
}

// Conversion is what Convert must know of a table's files.
type Conversion struct {
	LastID int // the highest column id that the table has ever assigned
	// KeepsTwins leaves apart the fields that differ only in case. That is for a table that has dropped raw values, whose
	// cells are all that is left of each field.
	KeepsTwins bool
	// HoldsTimes reports whether a text column seems to have only dates or times. It may be nil.
	HoldsTimes func(Column) bool
}

// Convert returns the schema that makes a table a typed one. Its files must then be filled again.
//
// Most columns stay, because their cells are the same by either rules. Set.Review gives a text column its type once the
// new files have counted its values. A column is replaced at once if it has JSON text or times, or only a part of its
// field's values.
func Convert(table *iceberg.Schema, how Conversion) *iceberg.Schema {
	s := NewSet(table, how.LastID, Limits{})
	spread := s.retireVariants()
	if !IsTyped(table) && !how.KeepsTwins {
		spread = append(spread, s.retireTwins()...)
	}

	for _, c := range slices.Clone(s.list) {
		target := s.target(c.key())
		if target == nil || target.ID != c.ID || c.Declared() || c.FromSchema() {
			continue
		}

		hasTimes := c.kind == kindString && how.HoldsTimes != nil && how.HoldsTimes(c)
		if c.kind == kindJSON || hasTimes || slices.Contains(spread, c.key()) {
			s.inferAgain(c)
		}
	}
	return Evolve(withOptionalHeaderKey(table), s.list)
}

// retireVariants returns the fields whose primary columns lack the values of their variants.
func (s *Set) retireVariants() (spread []field) {
	for i := range s.list {
		c := &s.list[i]
		if c.Role != Variant {
			continue
		}

		c.Name, c.Role = s.freeName(c.Name+"_retired"), Retired
		if s.target(c.key()).origin == inferred {
			spread = append(spread, c.key())
		}
	}
	return spread
}

// retireTwins retires each column of plain JSON whose field differs only in case from an earlier one, and returns those
// earlier fields.
func (s *Set) retireTwins() (spread []field) {
	firsts := map[field]field{} // by the name in lower case
	for i := range s.list {
		c := &s.list[i]
		if c != s.target(c.key()) || c.Declared() || c.FromSchema() {
			continue
		}

		folded := field{c.Source, autotype.Fold(c.Field)}
		first, isTwin := firsts[folded]
		if !isTwin || len(s.fields[c.key()]) > 1 {
			firsts[folded] = c.key()
			continue
		}
		c.Name, c.Role = s.freeName(c.Name+"_retired"), Retired
		spread = append(spread, first)
	}
	return spread
}

// Converted returns the decoding of a table with some columns after its conversion. asksForSchemas is the topic's
// topicconfig.Effective.AsksForSchemas.
func (d Decoding) Converted(columns []Column, asksForSchemas bool) Decoding {
	readsSchemas := func(c Column) bool { return c.FromSchema() && c.Source != Key }
	if len(columns) == 0 || asksForSchemas || slices.ContainsFunc(columns, readsSchemas) {
		return d
	}

	d.PlainJSON = true
	d.Generation++
	return d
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
