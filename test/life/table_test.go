package life

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/apache/iceberg-go/table"
	"github.com/google/uuid"
	"github.com/parquet-go/parquet-go"

	"github.com/korvet-io/korvet/test/tablefiles"
)

const tableNamespace, liveNamespace = "korvet", "korvet_live"

// loadedTable is a table as an engine gets it from the catalog.
type loadedTable struct {
	table.Metadata
	raw []byte
}

func (w *world) tableURL(t *topic, namespace string) string {
	return w.contact.URL("/iceberg/v1/namespaces/" + namespace + "/tables/" + t.name)
}

// loadTable returns a topic's table. A new table appears within seconds, and so does a change on another broker.
func (w *world) loadTable(t *topic, namespace string) (*loadedTable, error) {
	response, err := w.http.Get(w.tableURL(t, namespace))
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()

	body, err := io.ReadAll(response.Body)
	switch {
	case err != nil:
		return nil, err
	case response.StatusCode == http.StatusNotFound, response.StatusCode == http.StatusServiceUnavailable:
		return nil, pending("%s: %s", response.Status, body)
	case response.StatusCode != http.StatusOK:
		return nil, fmt.Errorf("%s: %s", response.Status, body)
	}

	var result struct{ Metadata json.RawMessage }
	if err := json.Unmarshal(body, &result); err != nil {
		return nil, err
	}
	metadata, err := table.ParseMetadataBytes(result.Metadata)
	if err != nil {
		return nil, err
	}

	described, err := w.describe(t)
	if err != nil {
		return nil, err
	}
	if owner := metadata.Properties()["korvet.topic-id"]; owner != uuid.UUID(described.TopicID).String() {
		return nil, pending("the table belongs to the topic %q", owner)
	}
	return &loadedTable{Metadata: metadata, raw: result.Metadata}, nil
}

// awaitTable waits until a check of a topic's table passes, and returns that table.
func (w *world) awaitTable(t *topic, what string, check func(*loadedTable) error) (loaded *loadedTable) {
	w.t.Helper()
	w.await(what+" of "+t.name, func() (err error) {
		loaded, err = w.loadTable(t, tableNamespace)
		if err != nil {
			return err
		}
		return check(loaded)
	})
	return loaded
}

func (w *world) currentTable(t *topic) *loadedTable {
	w.t.Helper()
	return w.awaitTable(t, "the table", func(*loadedTable) error { return nil })
}

// end returns the offset up to which a partition has been copied.
func (l *loadedTable) end(partition int) int64 {
	end, _ := strconv.ParseInt(l.Properties()[fmt.Sprint("korvet.end.", partition)], 10, 64) // absent before the first copy
	return end
}

func localPath(location string) string { return strings.TrimPrefix(location, "file://") }

func (l *loadedTable) files() ([]tablefiles.File, error) { return tablefiles.Files(l.raw, localPath) }

// columns returns the names of Kafka's columns and of the typed ones, in the order in which toRow takes them.
func (t *topic) columns() []string {
	field := "value_timestamp"
	if t.prefix != "" {
		field = "timestamp"
	}
	return []string{t.prefix + "partition", t.prefix + "offset", t.prefix + "timestamp", t.prefix + "key", t.prefix + "value", "n", "customer", field}
}

const kafkaColumns = 5

// rows returns the rows of each partition, in the order of their offsets.
func (l *loadedTable) rows(t *topic) ([][]row, error) {
	var ids []int
	for i, name := range t.columns() {
		field, exists := l.CurrentSchema().FindFieldByName(name)
		if !exists && (i < kafkaColumns || t.hasRowWithValue(l)) {
			return nil, pending("the table has no column %s", name)
		}
		ids = append(ids, field.ID)
	}

	files, err := l.files()
	if err != nil {
		return nil, err
	}

	rows := make([][]row, len(t.partitions))
	for _, f := range files {
		err := eachRowByID(f.Path, ids, func(position int64, v [][]parquet.Value) error {
			partition := int(v[0][0].Int32())
			if partition >= len(rows) {
				return fmt.Errorf("%s has a row of partition %d", f.Path, partition)
			}
			if !f.Deleted[position] {
				rows[partition] = append(rows[partition], toRow(v))
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}

	for _, list := range rows {
		slices.SortFunc(list, func(a, b row) int { return cmp.Compare(a.offset, b.offset) })
	}
	return rows, nil
}

// hasRowWithValue reports whether a table must have typed columns, which it learns from its first value.
func (t *topic) hasRowWithValue(l *loadedTable) bool {
	for i, p := range t.partitions {
		isCopiedValue := func(e expected) bool { return e.presence == required && e.value != null }
		if slices.ContainsFunc(t.expectRows(p, l.end(i)), isCopiedValue) {
			return true
		}
	}
	return false
}

// eachRowByID finds columns by their field ids, as engines do. A file keeps the names from the time of its writing.
func eachRowByID(path string, ids []int, take func(position int64, v [][]parquet.Value) error) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()

	info, err := file.Stat()
	if err != nil {
		return err
	}
	opened, err := parquet.OpenFile(file, info.Size(), parquet.SkipPageIndex(true), parquet.SkipBloomFilters(true))
	if err != nil {
		return fmt.Errorf("open %s: %w", path, err)
	}

	names := make([]string, len(ids))
	for _, column := range opened.Root().Columns() {
		if i := slices.Index(ids, column.ID()); i >= 0 {
			names[i] = column.Name()
		}
	}
	return tablefiles.EachRow(path, names, take)
}

func toRow(v [][]parquet.Value) row {
	return row{
		offset: v[1][0].Int64(), timestamp: v[2][0].Int64() / 1000, key: cell(v[3]), value: cell(v[4]),
		fields: cell(v[5]) + " " + cell(v[6]) + " " + cell(v[7]),
	}
}

// cell spells a whole number in the same way in each type that a column may be given.
func cell(values []parquet.Value) string {
	switch {
	case len(values) == 0 || values[0].IsNull():
		return null
	case values[0].Kind() == parquet.Double:
		return strconv.FormatFloat(values[0].Double(), 'f', -1, 64)
	}
	return values[0].String()
}

// checkNoTable passes once korvet tables list no longer shows a topic's table, not even as being deleted.
func (w *world) checkNoTable(t *topic) error {
	out, err := w.run(nil, "tables", "list", "--json", "-b", w.contact.Addr)
	if err != nil {
		return err
	}

	var listed []struct{ Topic, State string }
	if err := json.Unmarshal([]byte(out), &listed); err != nil {
		return fmt.Errorf("parse %q: %w", out, err)
	}
	for _, entry := range listed {
		if entry.Topic == t.name && entry.State != "none" {
			return pending("the table is %s", entry.State)
		}
	}
	return nil
}
