package tables

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/notices"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/snapshot"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
)

// ErrColumns means that typed columns were derived from another version of the table's schema.
var ErrColumns = errors.New("the table's columns have changed")

// Columns returns the state's typed columns, as a set that new fields can be added to.
func (s *State) Columns(limits typedcolumns.Limits) *typedcolumns.Set {
	set := typedcolumns.NewSet(s.Metadata().CurrentSchema(), s.Metadata().LastColumnID(), limits)
	set.SetTopic(s.Property(TopicProperty))
	set.SetDecoding(s.Decoding)
	set.SetRetypings(retypingsOf(s.Metadata()))
	return set
}

// HasTypedColumns reports whether the table has columns that new rows must fill, whatever its topic's format is now.
func (s *State) HasTypedColumns() bool { return len(TypedColumns(s.Metadata())) > 0 }

// HasEventColumns reports whether the table has columns that are filled from change events.
func (s *State) HasEventColumns() bool {
	return slices.ContainsFunc(TypedColumns(s.Metadata()), func(c typedcolumns.Column) bool {
		return c.Source == typedcolumns.Operation
	})
}

// ColumnsFor returns the typed columns for new rows, given a topic's format and its declarations. It returns
// nil if the rows have only raw values.
func (s *State) ColumnsFor(
	limits typedcolumns.Limits, format typedcolumns.Format, declared []topicconfig.Declaration,
) *typedcolumns.Set {
	set := s.Columns(limits)
	set.SetFormat(format)
	set.Declare(declared)
	if !format.AddsColumns() && len(set.Columns()) == 0 {
		return nil
	}
	return set
}

// Schema returns the state's current schema. The caller must not modify it.
func (s *State) Schema() *iceberg.Schema { return s.Metadata().CurrentSchema() }

// Owns reports whether columns are those of a Set that was read from the state's schema.
func (s *State) Owns(columns []typedcolumns.Column) bool {
	if len(columns) == 0 {
		return true
	}
	taken := func(c typedcolumns.Column) bool { return c.UsesIDUpTo(s.Metadata().LastColumnID()) }
	return columns[0].Schema == s.Schema().ID && !slices.ContainsFunc(columns, taken)
}

// WithColumns is WithSchema for typed columns. If there are none, the schema stays. It returns ErrColumns unless the
// state Owns them, or while the table awaits its conversion.
func (s *State) WithColumns(columns []typedcolumns.Column) (table.Metadata, []table.Update, error) {
	if len(columns) == 0 {
		return s.Metadata(), nil, nil
	}
	if !s.Owns(columns) || typedcolumns.HasOlderRules(s.Schema()) {
		return nil, nil, ErrColumns
	}

	schema := typedcolumns.Evolve(s.Schema(), columns)
	if schema.Equals(s.Schema()) {
		return s.Metadata(), nil, nil
	}
	return s.WithSchema(schema, s.RetypingUpdates(columns)...)
}

// WithSchema returns the state's metadata with another current schema, and the updates that lead there. The
// library's schema update cannot be used: it chooses the ids, and data files already have them.
func (s *State) WithSchema(schema *iceberg.Schema, more ...table.Update) (table.Metadata, []table.Update, error) {
	updates := []table.Update{table.NewAddSchemaUpdate(schema), table.NewSetCurrentSchemaUpdate(-1)}
	updates = append(updates, more...)

	properties := iceberg.Properties{}
	columns := typedcolumns.NewSet(schema, 0, typedcolumns.Limits{}).Columns()
	older := TypedColumns(s.Metadata())
	becomesTyped := typedcolumns.IsTyped(schema) && !s.Typed()
	outdatesFiles := becomesTyped || typedcolumns.HasNewInput(older, columns) || typedcolumns.DropsGuesses(older, columns)

	if last := s.Metadata().LastSequenceNumber(); last > 0 && outdatesFiles {
		properties[untypedUntilProperty] = strconv.FormatInt(last, 10)
	}
	if slices.ContainsFunc(columns, typedcolumns.Column.NeedsFormat3) {
		properties[columnsMark] = "korvet 0.2.0 and earlier cannot fill this table's columns"
	}
	if becomesTyped {
		properties[autoMark] = "korvet 0.7.0 and earlier cannot fill this table's columns"
	}
	if slices.ContainsFunc(columns, typedcolumns.Column.HoldsLeftovers) {
		properties[leftoversMark] = "korvet 0.8.0 and earlier cannot fill this table's columns"
	}
	if slices.ContainsFunc(columns, typedcolumns.Column.NeedsFormat9) {
		properties[commentsMark] = "korvet 0.8.0 and earlier cannot fill this table's columns"
	}
	if len(properties) > 0 {
		updates = append(updates, table.NewSetPropertiesUpdate(properties))
	}

	m, err := table.UpdateTableMetadata(s.Metadata(), updates, "")
	if err != nil {
		return nil, nil, fmt.Errorf("change columns: %w", err)
	}
	return m, updates, nil
}

// TypedColumns returns a table's typed columns, as far as new files have them.
func TypedColumns(m table.Metadata) []typedcolumns.Column {
	set := typedcolumns.NewSet(m.CurrentSchema(), m.LastColumnID(), typedcolumns.Limits{})
	set.SetDecoding(decodingOf(m))
	set.SetRetypings(retypingsOf(m))
	return typedcolumns.Written(set.Columns())
}

// SettledColumns returns the typed columns without the pending ones. Only a backfill may write those, because a file
// that has a pending column counts as backfilled.
func (s *State) SettledColumns() []typedcolumns.Column {
	return typedcolumns.Without(typedcolumns.Pending, TypedColumns(s.Metadata()))
}

// Typed reports whether the table is a typed one, which may have no typed columns yet.
func (s *State) Typed() bool { return typedcolumns.IsTyped(s.Schema()) }

// Names returns the names of the fixed columns.
func (s *State) Names() datafile.Names { return typedcolumns.FixedNames(s.Schema()) }

// AddedAfterSnapshot reports whether a column is known to be newer than the current snapshot.
func (s *State) AddedAfterSnapshot(id int) bool {
	m := s.Metadata()
	if m.CurrentSnapshot() == nil || id > m.LastColumnID() {
		return true
	}
	schema := snapshot.SchemaOf(m, m.CurrentSnapshot())
	return schema != nil && id > schema.HighestFieldID()
}

const (
	// DecodingProperty holds the table's typedcolumns.Decoding, unless that is the zero value.
	DecodingProperty = "korvet.decoding"
	// DecodingMark makes earlier versions of korvet refuse the tables that evolve.Follow has changed.
	DecodingMark = EpochsProperty + "needs-format-6-columns"
)

// decodingOf returns the decoding in a table's metadata, which ParseState has checked.
func decodingOf(m table.Metadata) (d typedcolumns.Decoding) {
	if text, stored := m.Properties()[DecodingProperty]; stored {
		_ = json.Unmarshal([]byte(text), &d)
	}
	return d
}

// retypedProperty holds the table's typedcolumns.Retypings. It only explains the schema, so earlier versions may ignore
// it.
const retypedProperty = "korvet.retyped"

func retypingsOf(m table.Metadata) (all typedcolumns.Retypings) {
	if text := m.Properties()[retypedProperty]; text != "" {
		_ = json.Unmarshal([]byte(text), &all) // A damaged one explains nothing.
	}
	return all
}

// RetypingUpdates returns the updates that store the retypings of the columns that a commit gives the table.
func (s *State) RetypingUpdates(columns []typedcolumns.Column) []table.Update {
	text, _ := json.Marshal(typedcolumns.RetypingsOf(columns)) // This type always encodes.
	if string(text) == cmp.Or(s.Property(retypedProperty), "{}") {
		return nil
	}
	return []table.Update{table.NewSetPropertiesUpdate(iceberg.Properties{retypedProperty: string(text)})}
}

// Explain returns the facts from which the notices of a version with some columns follow, apart from its counts.
func (s *State) Explain(columns []typedcolumns.Column) *notices.Table {
	return &notices.Table{
		Topic: s.Property(TopicProperty), Columns: columns, Replacements: typedcolumns.ReplacementsAmong(columns),
		Mirror: s.Compacted() && (s.Decoding.Flattening.On || s.HasEventColumns()),
	}
}

// Explain is State.Explain for the state's own columns, with the counts of all its files. accepted is the topic's setting.
func Explain(files *manifest.Files, s *State, accepted []string) *notices.Table {
	t := s.Explain(s.Columns(typedcolumns.Limits{}).Columns())
	t.Misfits = files.Misfits()
	t.Unfilled = files.Unfilled()
	t.Accepted = accepted
	return t
}
