package tablecheck

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/admin/messages"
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

// ErrAlreadyAuto means that a table needs no conversion.
var ErrAlreadyAuto = errors.New("the table is an auto table already")

// Conversion says what becomes of a table's columns if it is made an auto table.
type Conversion struct {
	Topic   string         `json:"topic"`
	Changes []ColumnChange `json:"changes"`
	// The types follow from Records records. Complete means that the topic has no others.
	Records  int  `json:"records"`
	Complete bool `json:"complete"`
}

// ColumnChange is a column before and after a conversion. A new column has no former name and type.
type ColumnChange struct {
	Name    string `json:"name,omitempty"`
	Type    string `json:"type,omitempty"`
	NewName string `json:"new_name"`
	NewType string `json:"new_type"`
}

// NewName returns the name that a column gets, or "" if it keeps its name.
func (c *Conversion) NewName(column string) string {
	for _, change := range c.Changes {
		if column != "" && strings.EqualFold(change.Name, column) && change.NewName != change.Name {
			return change.NewName
		}
	}
	return ""
}

// PreviewConversion works out a conversion from the table's schema and some of the topic's records.
func PreviewConversion(ctx context.Context, client *kgo.Client, topic Topic) (*Conversion, error) {
	var report reportwire.Columns
	if err := kafkaadmin.ReadReport(ctx, client, reportwire.ColumnsPrefix+topic.Name, &report); err != nil {
		return nil, err
	}
	if report.Schema == nil {
		return nil, fmt.Errorf("the topic %s has no table yet: give it one with 'korvet topics alter %[1]s --table auto'", topic.Name)
	}

	before := new(iceberg.Schema)
	if err := json.Unmarshal(report.Schema, before); err != nil {
		return nil, fmt.Errorf("decode the table's schema: %w", err)
	}
	if typedcolumns.IsAuto(before) && topic.Settings[topicconfig.ValueFormatName] == topicconfig.AutoFormat {
		return nil, ErrAlreadyAuto
	}

	p := &preview{topic: topic, limits: typedcolumns.Limits{Columns: report.MaxColumns, NameBytes: report.MaxNameBytes}}
	complete, err := p.readRecords(ctx, client)
	if err != nil {
		return nil, err
	}
	changes, err := p.changes(ctx, before)
	return &Conversion{Topic: topic.Name, Changes: changes, Records: len(p.records), Complete: complete}, err
}

type preview struct {
	topic   Topic
	limits  typedcolumns.Limits
	records []record.Record
}

// readRecords reads the sample, and reports whether that is the whole topic.
func (p *preview) readRecords(ctx context.Context, client *kgo.Client) (complete bool, _ error) {
	var firstEnds map[int32]int64
	keep := func(r *kgo.Record) error {
		if r.Offset >= firstEnds[r.Partition] {
			p.records = append(p.records, record.Record{Key: r.Key, Value: r.Value})
		}
		return nil
	}

	query := messages.Query{Topic: p.topic.Name, From: messages.Resume(nil), MaxBytes: previewBytes}
	progress, err := messages.Read(ctx, client, query, keep)
	if err != nil || progress.AtEnd {
		return progress.AtEnd, err
	}

	firstEnds = progress.Next
	query.From = messages.BeforeEnd(previewRecords)
	_, err = messages.Read(ctx, client, query, keep)
	return false, err
}

// settle returns a table's schema once it has the sample, under a topic's settings. Records with a schema add nothing,
// since their columns are the same in every kind of table.
func (p *preview) settle(ctx context.Context, table *iceberg.Schema, settings map[string]string) (*iceberg.Schema, error) {
	t := New(Topic{Name: p.topic.Name, Settings: settings}, nil)
	t.use(typedcolumns.NewSet(table, table.HighestFieldID(), p.limits))

	set, err := t.set.Settled(ctx, noSchemas{}, func(yield func(int32, *record.Record) bool) {
		for i := 0; i < len(p.records) && yield(0, &p.records[i]); i++ {
		}
	})
	if err != nil {
		return nil, err
	}
	return typedcolumns.Evolve(table, set.Columns()), nil
}

type noSchemas struct{}

func (noSchemas) Schema(context.Context, schema.ID) (*schema.Schema, error) {
	return nil, schema.ErrNotFound
}

func (p *preview) changes(ctx context.Context, table *iceberg.Schema) ([]ColumnChange, error) {
	before, err := p.settle(ctx, table, p.topic.Settings)
	if err != nil {
		return nil, err
	}

	settings := maps.Clone(p.topic.Settings)
	settings[topicconfig.ValueFormatName] = topicconfig.AutoFormat
	after := typedcolumns.ToAuto(before, before.HighestFieldID(), p.topic.AutoPrefix(), p.dropsValues())
	after, err = p.settle(ctx, after, settings)
	if err != nil {
		return nil, err
	}
	return changesBetween(before, after), nil
}

// AutoPrefix returns the prefix of Kafka's columns once the table is an auto table.
func (t Topic) AutoPrefix() string { return cmp.Or(t.prefix(), topicconfig.AutoPrefix) }

func (p *preview) dropsValues() bool {
	return p.topic.Settings[topicconfig.HistoryValues] == topicconfig.DropValues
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
		if next := successor(c, later); next != nil {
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
