package tablecheck

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/decode"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/util/jsonscan"
)

// Effect is what a value does to a column that cannot hold it.
type Effect uint8

// The effects.
const (
	RetypesNew      Effect = iota // a column of numbers or booleans that the same input has added becomes text
	RetypesExisting               // one that the table had before becomes text
	IsLost                        // the value is null, because the column's type is fixed
	IsOdd                         // it is null, for as long as such values are rare
)

// Conflict is a value that does not have its column's type.
type Conflict struct {
	Effect      Effect
	Field, Type string
	Value       string // as JSON
	Line        int
	Others      int64 // how many more values of the input do not fit; 0 if they are not counted
}

func (c Conflict) String() string {
	result := "so the column becomes text"
	switch c.Effect {
	case RetypesExisting:
		result = "and turns the column into text in all rows of the table"
	case IsLost:
		result = "and is null in the table"
	case IsOdd:
		result = "and is null in the table while such values are rare"
	}
	if c.Others > 0 {
		result += fmt.Sprintf(" (the input has %d more)", c.Others)
	}
	return fmt.Sprintf("column %q: %.60s does not fit the type %.80s, %s", c.Field, c.Value, c.Type, result)
}

// input is a record, with its value before it was encoded with a schema.
type input struct {
	line   int
	record record.Record
	text   []byte
}

// Add changes the table as a record will. text is the record's value before it was encoded with a schema. The table
// may keep both, and return their conflicts from a later call or from EndInput.
func (t *Table) Add(ctx context.Context, line int, r *kgo.Record, text []byte) ([]Conflict, error) {
	if r.Value == nil || t.isSettledBySchema() {
		return nil, nil
	}
	if t.records == 0 && t.odd.waiting == nil {
		for _, c := range t.columns {
			t.existing = append(t.existing, c.Name)
		}
	}

	in := input{line, record.Record{Key: r.Key, Value: r.Value}, text}
	switch {
	case t.records > 0:
		return t.add(ctx, in)
	case t.odd.wait(in):
		return t.addWaiting(ctx)
	}
	return nil, nil
}

// EndInput returns the conflicts that show only after the last record of a file or a pipe.
func (t *Table) EndInput(ctx context.Context) ([]Conflict, error) {
	conflicts, err := t.addWaiting(ctx)
	return append(conflicts, t.review()...), err
}

func (t *Table) add(ctx context.Context, in input) ([]Conflict, error) {
	cells, changed, err := t.split(ctx, in.record)
	if err != nil {
		return nil, err
	}
	hasUnfit := t.shredder.Unfit() > 0
	if changed || hasUnfit || t.records < sampleRecords { // Only a field that is always null escapes the first two.
		t.fields.addMembers(in.text, t.bytes)
	}
	t.noteFilled(cells)
	t.warnOfLocalTimes(cells, in)
	t.records++
	t.bytes += len(in.record.Value)

	t.countValues(in.line)
	if !hasUnfit {
		return nil, nil
	}

	conflicts := t.lost(cells, in.text)
	for i := range conflicts {
		conflicts[i].Line = in.line
	}
	return conflicts, nil
}

// isSettledBySchema reports whether the first record has shown everything, because its schema gives all types.
func (t *Table) isSettledBySchema() bool {
	return t.usesSchema() && t.records > 0 && !slices.ContainsFunc(t.columns, typedcolumns.Column.Declared)
}

// usesSchema reports whether the records have a schema from which the table takes its columns.
func (t *Table) usesSchema() bool {
	format := t.set.Format()
	return t.topic.Encoders.Value != nil && !format.RawValues && !format.Debezium
}

// split returns a record's cells, after changing the columns to hold it.
func (t *Table) split(ctx context.Context, r record.Record) (cells []datafile.Cell, changed bool, err error) {
	t.current = r
	cells, err = t.shredder.SplitAndLearn(ctx, t.schemas, &t.current)
	if err != nil || !t.shredder.Stale() {
		return cells, false, err
	}

	t.refresh()
	cells, _, err = t.shredder.Split(ctx, t.schemas, &t.current)
	return cells, true, err
}

// noteFilled notes the columns that get their first value, and warns of those whose field's name means another column.
func (t *Table) noteFilled(cells []datafile.Cell) {
	var shadowed []string
	for i := range cells {
		if t.filled[i] {
			continue
		}
		c := &t.columns[i]
		isInSchema := c.FromSchema() && t.topic.Encoders.Value != nil
		if c.HoldsLeftovers() || (!cells[i].Valid && !isInSchema) {
			continue
		}

		t.filled[i] = true
		isFirst := t.fields.fill(c.Field, t.records+1, t.bytes)
		if isFirst && typedcolumns.Shadowed(c.Field, t.prefix) {
			shadowed = append(shadowed, c.Field)
		}
	}

	switch {
	case len(shadowed) == 0:
	case t.prefix == "" && !t.topic.choosesPrefix():
		t.warn("shadowed "+shadowed[0], fmt.Sprintf("the records have the field %s, so Kafka's columns get the prefix %s",
			quoteAll(shadowed), topicconfig.AutoPrefix))
	case t.prefix == "":
		t.warn("shadowed "+shadowed[0], typedcolumns.ShadowedAdvice(t.topic.Name, shadowed))
	default:
		t.warn("shadowed "+shadowed[0], fmt.Sprintf("in SQL, %s will mean Kafka's own data: for the records' fields, "+
			"write value_ before the name", quoteAll(shadowed)))
	}
}

// lost lists the values of the last record that their declared types reject.
func (t *Table) lost(cells []datafile.Cell, text []byte) (conflicts []Conflict) {
	for i := range t.columns {
		c := &t.columns[i]
		if cells[i].Valid || !c.Declared() || c.Source != typedcolumns.Value {
			continue
		}
		if value := jsonscan.Find(text, c.Field); !meansMissing(value) {
			typeName := typedcolumns.TypeName(c.Type())
			conflicts = append(conflicts, Conflict{Effect: IsLost, Field: c.Field, Type: typeName, Value: string(value)})
		}
	}
	return conflicts
}

func meansMissing(value []byte) bool {
	if jsonscan.IsNull(value) {
		return true
	}
	if value[0] == '"' {
		value, _ = jsonscan.Unquote(value)
	}
	return decode.MeansMissing(value)
}
