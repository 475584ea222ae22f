// Package tablecheck predicts what records will do to their topic's table, with the code that fills the table. See
// docs/adr/loading-files.md.
package tablecheck

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/apache/iceberg-go"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/admin/messages"
	"github.com/korvet-io/korvet/internal/admin/topics"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/kafka/reportwire"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/schema/unprefixed"
)

const (
	// Of the records that are not yet in the table, the first sampleBytes and the last sampleRecords are read.
	sampleBytes   = 2 << 20
	sampleRecords = 1000

	// The server's default limits apply unless the broker reports its own.
	defaultColumns   = 256
	defaultNameBytes = 128
)

// Topic is where the records go.
type Topic struct {
	Name     string
	Settings map[string]string
	Config   *topicconfig.Effective // may be nil if Settings include the server's defaults
	Encoders messages.Encoders      // of the records
	Records  int64                  // how many it has had, which is at least the number of the table's rows
}

// SettingValues returns a topic's settings by name, without the column prefix unless the topic has chosen one.
func SettingValues(settings []topics.Setting) map[string]string {
	values := map[string]string{}
	for _, s := range settings {
		if s.Name != topicconfig.ColumnPrefixName || s.Value != "" || s.Source == "topic" {
			values[s.Name] = s.Value
		}
	}
	return values
}

func (t Topic) choosesPrefix() bool {
	_, chosen := t.Settings[topicconfig.ColumnPrefixName]
	return chosen
}

func (t Topic) prefix() string { return t.Settings[topicconfig.ColumnPrefixName] }

func (t Topic) config() topicconfig.Effective {
	if t.Config != nil {
		return *t.Config
	}

	settings, _ := topicconfig.New(topicconfig.Options{RemoteStorage: true}) // Only defaults and patterns can be wrong.
	return settings.Effective(t.Name, t.Settings)
}

// converted returns a table's schema once the storage worker has made it a typed table with the topic's prefix.
func (t Topic) converted(table *iceberg.Schema) *iceberg.Schema {
	dropsValues := t.Settings[topicconfig.HistoryValues] == topicconfig.DropValues
	table = typedcolumns.Convert(table, typedcolumns.Conversion{LastID: table.HighestFieldID(), KeepsTwins: dropsValues})
	return t.withPrefix(table)
}

func (t Topic) withPrefix(table *iceberg.Schema) *iceberg.Schema {
	if t.choosesPrefix() {
		return typedcolumns.WithPrefix(table, t.prefix())
	}
	return typedcolumns.WithPrefix(table, typedcolumns.PrefixFor(table))
}

// Table is a model of a topic's table. It is not safe for concurrent use.
type Table struct {
	topic   Topic
	warn    func(kind, text string)
	schemas schema.Source
	limits  typedcolumns.Limits
	prefix  string // of Kafka's columns

	set      *typedcolumns.Set
	shredder *typedcolumns.Shredder
	columns  []typedcolumns.Column // of the shredder's cells
	filled   []bool                // by position in columns: a record has had a value

	existing []string      // the names of the columns before the first record
	current  record.Record // is reused for each record
	fields   fields
	odd      oddValues
	records  int
	bytes    int
}

// New returns a table that has only its declared columns. Warnings of the same kind repeat each other.
func New(topic Topic, warn func(kind, text string)) *Table {
	t := &Table{
		topic: topic, warn: warn, schemas: ownSchemas(topic.Encoders), prefix: topic.prefix(),
		limits: typedcolumns.Limits{Columns: defaultColumns, NameBytes: defaultNameBytes},
	}
	t.use(typedcolumns.NewEmptySet(t.prefix, t.limits))
	return t
}

// use applies the topic's settings to a set of columns, and makes it the table's.
func (t *Table) use(set *typedcolumns.Set) {
	config := t.topic.config()
	subjects := config.TableSubjects(topicconfig.Subjects{})

	set.SetTopic(t.topic.Name)
	set.SetDecoding(typedcolumns.Decoding{
		Generation: 1, Flattening: config.Flattening(topicconfig.Flattening{}),
		Key: versionOf(subjects.Key, t.topic.Encoders.Key), Value: versionOf(subjects.Value, t.topic.Encoders.Value),
	})
	set.SetFormat(typedcolumns.Format(config.ColumnFormat()))
	set.Declare(config.DeclaredColumns())

	t.set = set
	t.refresh()
}

// refresh follows a change of the set. A widened column replaces the narrow one at once, as it will after its backfill.
func (t *Table) refresh() {
	t.saveCounts()
	t.set = t.set.Promoted()
	t.shredder = t.set.Shredder()
	t.columns = typedcolumns.Written(t.set.Columns())
	t.filled = make([]bool, len(t.columns))
}

// ReadExisting adds the columns that the table has, and those that it will get from the records which are not yet copied.
// Call it before Add.
func (t *Table) ReadExisting(ctx context.Context, client *kgo.Client) error {
	var report reportwire.Columns
	err := kafkaadmin.ReadReport(ctx, client, reportwire.ColumnsPrefix+t.topic.Name, &report)
	if err == nil {
		err = t.useReport(report)
	}
	if err != nil {
		return err
	}

	learn := func(r *kgo.Record) error {
		if t.odd.wait(input{record: record.Record{Key: r.Key, Value: r.Value}}) {
			t.learnWaiting(ctx)
		}
		return nil
	}
	query := messages.Query{Topic: t.topic.Name, From: messages.Resume(report.Ends), MaxBytes: sampleBytes}
	progress, err := messages.Read(ctx, client, query, learn)
	if err == nil && !progress.AtEnd {
		query.From = messages.BeforeEnd(sampleRecords)
		_, err = messages.Read(ctx, client, query, learn)
	}
	t.learnWaiting(ctx)
	return err
}

func (t *Table) useReport(report reportwire.Columns) error {
	t.limits = typedcolumns.Limits{Columns: report.MaxColumns, NameBytes: report.MaxNameBytes}
	if report.Schema == nil {
		t.use(typedcolumns.NewEmptySet(t.prefix, t.limits))
		return nil
	}

	current := new(iceberg.Schema)
	if err := json.Unmarshal(report.Schema, current); err != nil {
		return fmt.Errorf("decode the table's schema: %w", err)
	}

	// The worker may have yet to apply the settings.
	current = t.topic.converted(current)
	t.prefix = typedcolumns.FixedNames(current).Prefix

	for _, f := range current.Fields() {
		t.existing = append(t.existing, f.Name)
	}
	t.use(typedcolumns.NewSet(current, current.HighestFieldID(), t.limits))
	return nil
}

// ownSchemas finds only the schemas with which the command encodes, so that the check needs no registry.
type ownSchemas messages.Encoders

func (s ownSchemas) Schema(_ context.Context, id schema.ID) (*schema.Schema, error) {
	for _, e := range []*messages.Encoder{s.Key, s.Value} {
		if e != nil && e.ID == id.Number {
			return e.Schema, nil
		}
	}
	return nil, schema.ErrNotFound
}

// versionOf returns what reads an encoder's records in a topic that names their subject.
func versionOf(subject topicconfig.Subject, e *messages.Encoder) unprefixed.Versions {
	if subject.Name == "" || e == nil {
		return unprefixed.Versions{}
	}
	return unprefixed.Versions{Subject: subject, IDs: []int32{e.ID}}
}
