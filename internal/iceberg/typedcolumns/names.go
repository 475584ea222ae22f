package typedcolumns

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/apache/iceberg-go"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
)

// reservedPrefix goes before the name of a field that no typed column may have.
const reservedPrefix = "value_"

// icebergNames are those of the partition field and of Iceberg's metadata columns.
var icebergNames = []string{
	datafile.PartitionField,
	"_file", "_pos", "_deleted", "_spec_id", "_partition", "_row_id", "_last_updated_sequence_number",
	"_change_type", "_change_ordinal", "_commit_snapshot_id",
}

// reserved reports whether no typed column may have a name.
func reserved(name string, fixed datafile.Names) bool {
	return Shadowed(name, fixed.Prefix) || slices.Contains(icebergNames, strings.ToLower(name))
}

// FixedNames returns the names of a table's fixed columns.
func FixedNames(table *iceberg.Schema) datafile.Names {
	for i := range table.NumFields() {
		if f := table.Field(i); f.ID == datafile.PartitionID {
			return datafile.NamesWith(f.Name)
		}
	}
	return datafile.Names{}
}

// plainName reserves the name of a field's new column, which it takes from the field's Empty one.
func (s *Set) plainName(f field) string {
	s.dropEmpty(f)
	return s.freeName(s.wantedName(f))
}

func (s *Set) wantedName(f field) string {
	return unreserved(cmp.Or(ownName(f.name), wholeNames[f.source]), s.fixed)
}

func unreserved(name string, fixed datafile.Names) string {
	if reserved(name, fixed) {
		return reservedPrefix + name
	}
	return name
}

// freeName reserves a name, with a number appended if it is in use.
func (s *Set) freeName(wanted string) string {
	name := wanted
	for n := 2; s.names[strings.ToLower(name)] || reserved(name, s.fixed); n++ {
		name = wanted + "_" + strconv.Itoa(n)
	}
	s.names[strings.ToLower(name)] = true
	return name
}

func (f field) columnName() string { return cmp.Or(columnName(f.name), wholeNames[f.source]) }

// columnName replaces all but letters, digits and _ with _, so that no engine needs special quoting.
func columnName(name string) string {
	return strings.Map(func(r rune) rune {
		if r != utf8.RuneError && (r == '_' || unicode.IsLetter(r) || unicode.IsDigit(r) || unicode.IsMark(r)) {
			return r
		}
		return '_'
	}, name)
}

// ownName is the name of a field's column. It replaces only what engines cannot read or quote: control characters,
// quotes, backslashes, and dots, which Iceberg takes for nesting.
func ownName(name string) string {
	return strings.Map(func(r rune) rune {
		if r == utf8.RuneError || !unicode.IsPrint(r) || strings.ContainsRune(".\"'`\\", r) {
			return '_'
		}
		return r
	}, name)
}

// CheckColumnName fails unless a declared field's column gets exactly the field's name, in a table whose fixed columns have
// a prefix. Of two names that differ only in case, the second is changed too.
func CheckColumnName(name, prefix string) error {
	switch {
	case name == "":
		return errors.New("a column's name cannot be empty")
	case ownName(name) != name:
		return fmt.Errorf("the column name %q has a dot, a quote, a backslash or an unprintable character", name)
	case Shadowed(name, prefix):
		return fmt.Errorf("the column name %q is that of one of Kafka's columns", name)
	case reserved(name, datafile.Names{Prefix: prefix}):
		return fmt.Errorf("the column name %q is reserved in Iceberg tables", name)
	}
	return nil
}

// CheckFieldName is CheckColumnName for a field of a struct.
func CheckFieldName(name string) error {
	if name == "" || name == "null" || ownName(name) != name {
		return fmt.Errorf("the field name %q is empty or null, or has a dot, a quote, a backslash or an unprintable character", name)
	}
	return nil
}

// hasReservedPrefix reports whether the column is named like value_offset, because its field's own name was reserved.
func (c *Column) hasReservedPrefix() bool {
	showsField := c.Field != "" && (c.Role == Primary || c.Role == Empty)
	return showsField && strings.HasPrefix(c.Name, reservedPrefix+ownName(c.Field)) && !strings.HasPrefix(c.Field, reservedPrefix)
}

// NameWithoutPrefix returns the name that the column has if Kafka's columns have no prefix.
func (c Column) NameWithoutPrefix() string { return unreserved(c.Name, datafile.Names{}) }

// PrefixFor returns the prefix of the fixed columns for a table whose topic has chosen none. They keep their names until
// a field needs one of those.
func PrefixFor(table *iceberg.Schema) string {
	prefix := FixedNames(table).Prefix
	needsName := func(c Column) bool { return c.Role != Retired && Shadowed(c.Field, "") }
	if prefix == "" && slices.ContainsFunc(NewSet(table, 0, Limits{}).list, needsName) {
		return topicconfig.AutoPrefix
	}
	return prefix
}

// WithPrefix returns a table's schema with another prefix of the fixed columns. A field gets its own name if that has
// become free, and loses it if a fixed column now has it. Ids, types and positions stay.
func WithPrefix(table *iceberg.Schema, prefix string) *iceberg.Schema {
	after := &Set{fixed: datafile.Names{Prefix: prefix}, names: map[string]bool{}}
	freed := map[int]string{} // by column id: the field's own name
	for _, c := range NewSet(table, 0, Limits{}).list {
		if c.hasReservedPrefix() {
			freed[c.ID] = ownName(c.Field)
		}
	}

	// The columns that keep their names reserve them first.
	fields := slices.Clone(table.Fields())
	var renamed []*iceberg.NestedField
	for i := range fields {
		switch f := &fields[i]; {
		case f.ID <= datafile.HeadersID:
			f.Name = after.fixed.Of(f.ID)
		case freed[f.ID] != "" || Shadowed(f.Name, prefix):
			renamed = append(renamed, f)
		default:
			after.names[strings.ToLower(f.Name)] = true
		}
	}

	for _, f := range renamed {
		f.Name = after.freeName(unreserved(cmp.Or(freed[f.ID], f.Name), after.fixed))
	}
	return iceberg.NewSchemaWithIdentifiers(table.ID, table.IdentifierFieldIDs, fields...)
}

// NewEmptySet returns the set of a table that has no typed columns yet. Its Learn and Declare show the names and types
// that fields will get.
func NewEmptySet(prefix string, limits Limits) *Set {
	s := NewSet(iceberg.NewSchema(0), datafile.HeaderValueID, limits)
	s.fixed = datafile.Names{Prefix: prefix}
	return s
}

// Shadowed reports whether a field's name is taken in a table with the given prefix, and would be free with another.
func Shadowed(field, prefix string) bool {
	return datafile.Names{Prefix: prefix}.Has(strings.ToLower(ownName(field)))
}

// ShadowedAdvice is the warning about a topic's Shadowed fields, with both cures.
func ShadowedAdvice(topic string, fields []string) string {
	var names, columns []string
	for _, f := range fields {
		names = append(names, ownName(f))
		columns = append(columns, reservedPrefix+ownName(f))
	}
	return ShadowedColumnsAdvice(topic, names, columns)
}

// ShadowedColumnsAdvice is ShadowedAdvice for an existing table. names are the names that the fields could not get,
// such as offset, and columns are those that they got instead, such as value_offset.
func ShadowedColumnsAdvice(topic string, names, columns []string) string {
	problem := "%s means Kafka's column, not the records' field"
	if len(names) > 1 {
		problem = "%s mean Kafka's columns, not the records' fields"
	}
	return fmt.Sprintf("in the table of %s, "+problem+": %s", topic, strings.Join(names, " and "),
		ShadowedCures(topic, columns))
}

// ShadowedCures says how to query the columns of a topic's Shadowed fields.
func ShadowedCures(topic string, columns []string) string {
	return fmt.Sprintf("write %s in queries, or give fields their own names with 'korvet topics alter %s --config %s=_kafka_'",
		strings.Join(columns, " and "), topic, topicconfig.ColumnPrefixName)
}
