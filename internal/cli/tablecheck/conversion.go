package tablecheck

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"text/tabwriter"

	"github.com/apache/iceberg-go"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/admin/messages"
	"github.com/korvet-io/korvet/internal/cli/escape"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/iceberg/autotype"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/kafka/reportwire"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/schema"
)

// A conversion is previewed with the first records of a topic, up to previewBytes, and as many bytes of the last
// previewRecords of each partition.
const (
	previewBytes   = 16 << 20
	previewRecords = 10_000
)

// Conversion says what becomes of a table's columns when it is converted.
type Conversion struct {
	Topic   string         `json:"topic"`
	Changes []ColumnChange `json:"changes"`
	// The types follow from Records records. Complete means that the topic has no others.
	Records  int  `json:"records"`
	Complete bool `json:"complete"`
}

// Caveat returns the warning for a conversion that follows from a sample, or "".
func (c *Conversion) Caveat() string {
	if c.Complete {
		return ""
	}
	return fmt.Sprintf("the new types of %s follow from %d of its records, and others may change them", c.Topic, c.Records)
}

// Print lists the changes.
func (c *Conversion) Print(out io.Writer) error {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "COLUMN\tTYPE\tNEW NAME\tNEW TYPE")
	for _, change := range c.Changes {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", escape.Line(cmp.Or(change.Name, "-")), escape.Line(cmp.Or(change.Type, "-")),
			ifChanged(change.Name, change.NewName), ifChanged(change.Type, change.NewType))
	}
	return w.Flush()
}

func ifChanged(before, after string) string {
	if before == after {
		return "-"
	}
	return escape.Line(after)
}

// ColumnChange is a column before and after a conversion. A new column has no former name and type.
type ColumnChange struct {
	Name    string `json:"name,omitempty"`
	Type    string `json:"type,omitempty"`
	NewName string `json:"new_name"`
	NewType string `json:"new_type"`
}

// Stored is a table as it is stored, with some of its topic's records.
type Stored struct {
	Schema   *iceberg.Schema
	Limits   typedcolumns.Limits
	Records  []record.Record
	Complete bool // the topic has no other records
}

// ErrNoTable means that a topic's table does not exist yet.
var ErrNoTable = errors.New("there is no table yet")

// ReadStored asks the broker for a topic's table. The result has no records.
func ReadStored(ctx context.Context, client *kgo.Client, topic string) (*Stored, error) {
	var report reportwire.Columns
	if err := kafkaadmin.ReadReport(ctx, client, reportwire.ColumnsPrefix+topic, &report); err != nil {
		return nil, err
	}
	if report.Schema == nil {
		return nil, ErrNoTable
	}

	s := &Stored{Schema: new(iceberg.Schema), Limits: typedcolumns.Limits{Columns: report.MaxColumns, NameBytes: report.MaxNameBytes}}
	if err := json.Unmarshal(report.Schema, s.Schema); err != nil {
		return nil, fmt.Errorf("decode the table's schema: %w", err)
	}
	return s, nil
}

// ReadRecords reads a sample of the topic.
func (s *Stored) ReadRecords(ctx context.Context, client *kgo.Client, topic string) error {
	var firstEnds map[int32]int64
	keep := func(r *kgo.Record) error {
		if r.Offset >= firstEnds[r.Partition] {
			s.Records = append(s.Records, record.Record{Key: r.Key, Value: r.Value})
		}
		return nil
	}

	query := messages.Query{Topic: topic, From: messages.Resume(nil), MaxBytes: previewBytes}
	progress, err := messages.Read(ctx, client, query, keep)
	s.Complete = progress.AtEnd
	if err != nil || s.Complete {
		return err
	}

	firstEnds = progress.Next
	query.From = messages.BeforeEnd(previewRecords)
	_, err = messages.Read(ctx, client, query, keep)
	return err
}

// Preview works out what becomes of the table's columns under a topic's settings. Records with a schema add nothing,
// since their columns keep their types.
func (s *Stored) Preview(ctx context.Context, topic Topic) (*Conversion, error) {
	config := topic.config()
	columns := typedcolumns.NewSet(s.Schema, 0, s.Limits).Columns()
	after := topic.converted(s.Schema)

	set := typedcolumns.NewSet(after, after.HighestFieldID(), s.Limits)
	decoding := typedcolumns.Decoding{Generation: 1, Flattening: config.Flattening(topicconfig.Flattening{})}
	set.SetDecoding(decoding.Converted(columns, config.AsksForSchemas()))
	set.SetFormat(typedcolumns.Format(config.ColumnFormat()))
	set.Declare(config.DeclaredColumns())

	set, err := set.Settled(ctx, noSchemas{}, typedcolumns.AllOf(s.Records))
	if err != nil {
		return nil, err
	}

	after = topic.withPrefix(typedcolumns.Evolve(after, set.Columns()))
	return &Conversion{Topic: topic.Name, Changes: changesBetween(s.Schema, after), Records: len(s.Records), Complete: s.Complete}, nil
}

type noSchemas struct{}

func (noSchemas) Schema(context.Context, schema.ID) (*schema.Schema, error) {
	return nil, schema.ErrNotFound
}

// changesBetween pairs the columns of two schemas by their fields, and lists those that differ.
func changesBetween(before, after *iceberg.Schema) []ColumnChange {
	changes := []ColumnChange{}
	add := func(c ColumnChange) {
		if c.Name != c.NewName || c.Type != c.NewType {
			changes = append(changes, c)
		}
	}

	later := typedcolumns.NewSet(after, 0, typedcolumns.Limits{}).Columns()
	paired := map[int]bool{}
	for _, c := range typedcolumns.NewSet(before, 0, typedcolumns.Limits{}).Columns() {
		if next := successor(c, later); next != nil && c.Role != typedcolumns.Retired && !c.IsPending() {
			add(ColumnChange{c.Name, typedcolumns.TypeName(c.Type()), next.Name, typedcolumns.TypeName(next.Type())})
			paired[next.ID] = true
		}
	}
	for _, c := range later {
		if !paired[c.ID] {
			add(ColumnChange{NewName: c.Name, NewType: typedcolumns.TypeName(c.Type())})
		}
	}

	for _, f := range before.Fields() {
		if f.ID <= datafile.HeadersID {
			typeName := typedcolumns.TypeName(f.Type)
			add(ColumnChange{f.Name, typeName, typedcolumns.FixedNames(after).Of(f.ID), typeName})
		}
	}
	return changes
}

// successor returns the column that holds the field of c, under that spelling or else another. It may return nil.
func successor(c typedcolumns.Column, later []typedcolumns.Column) *typedcolumns.Column {
	same := func(o typedcolumns.Column) bool { return o.Source == c.Source && o.Field == c.Field }
	similar := func(o typedcolumns.Column) bool {
		return o.Source == c.Source && autotype.Fold(o.Field) == autotype.Fold(c.Field)
	}

	i := slices.IndexFunc(later, same)
	if i < 0 {
		i = slices.IndexFunc(later, similar)
	}
	if i < 0 {
		return nil
	}
	return &later[i]
}
