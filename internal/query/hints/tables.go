package hints

import (
	"slices"
	"sync"

	"github.com/apache/iceberg-go"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/query/catalogrelay"
	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// Tables finds the reasons why statements may give other results than their author expects, and returns each only
// once. It is safe for concurrent use.
type Tables struct {
	Namespace string // of the copied tables
	// Script returns the statements so far, and whether they are all that DuckDB runs.
	Script func() (_ sqltext.Script, complete bool)
	// ZoneNote returns the warning for a result that depends on the time zone, or "". It is called at most once, and
	// may be nil.
	ZoneNote func() string

	given sync.Map // of warningKey
}

type warningKey struct{ topic, column, reason string }

// claim reports whether a warning is new, and remembers it.
func (w *Tables) claim(key warningKey) bool {
	_, given := w.given.LoadOrStore(key, true)
	return !given
}

// loadedTable is what warnings follow from: a table's metadata, and the statements that may read it.
type loadedTable struct {
	name, topic string
	properties  map[string]string
	schema      *iceberg.Schema
	fixed       datafile.Names
	columns     []typedcolumns.Column // the primary ones

	script   sqltext.Script
	complete bool // otherwise unknown statements may touch every column
	reading  *sqltext.Reading
}

// Warnings takes the catalog's response to the loading of a table.
func (w *Tables) Warnings(name string, response []byte) []string {
	t := w.load(name, response)
	if t == nil {
		return nil // DuckDB reports a malformed response.
	}
	return slices.Concat(w.aboutNames(t), w.aboutValues(t), w.aboutZone(t))
}

// load returns nil for a malformed response.
func (w *Tables) load(name string, response []byte) *loadedTable {
	loaded, err := catalogrelay.ParseTable(response)
	if err != nil {
		return nil
	}

	t := &loadedTable{name: name, topic: loaded.Topic, properties: loaded.Properties, schema: loaded.Schema}
	t.fixed = typedcolumns.FixedNames(t.schema)
	t.columns = typedcolumns.NewSet(t.schema, 0, typedcolumns.Limits{}).Columns()
	t.columns = slices.DeleteFunc(t.columns, func(c typedcolumns.Column) bool { return c.Role != typedcolumns.Primary })

	t.script, t.complete = w.Script()
	t.reading = t.script.Reading(name)
	return t
}

// aboutNames warns of names that mean Kafka's columns, although the records have fields of those names.
func (w *Tables) aboutNames(t *loadedTable) []string {
	var used, meant []string
	for _, c := range t.columns {
		if !typedcolumns.Shadowed(c.Field, t.fixed.Prefix) {
			continue
		}

		kafkaName := metadata.TableName(c.Field) // Kafka's columns are spelled like tables: lower case, with underscores.
		applies := !t.complete || (t.script.Mentions(t.name) && t.script.NamesColumn(kafkaName))
		if applies && w.claim(warningKey{topic: t.topic, column: c.Name}) {
			used = append(used, kafkaName)
			meant = append(meant, c.Name)
		}
	}

	if len(used) == 0 {
		return nil
	}
	return []string{typedcolumns.ShadowedColumnsAdvice(t.topic, used, meant)}
}
