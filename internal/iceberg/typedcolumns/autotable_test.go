package typedcolumns

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/apache/iceberg-go"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/record"
)

// modelTable is a table whose files are lists of JSON. It commits and backfills as the storage worker does, so a row keeps
// the cells that it was written with until a column is replaced.
type modelTable struct {
	t        testing.TB
	schema   *iceberg.Schema
	lastID   int
	limits   Limits
	format   Format
	declared map[string]string
	ordered  []topicconfig.Declaration // follow the declared ones
	registry registry

	records  []*record.Record
	rows     []map[int]string // of each record, the JSON of its cells by column id
	tally    Tally
	rewrites int
}

func newModelTable(t testing.TB) *modelTable {
	header := &iceberg.StructType{FieldList: []iceberg.NestedField{
		{ID: datafile.HeaderKeyID, Name: "key", Type: iceberg.PrimitiveTypes.String, Required: true},
		{ID: datafile.HeaderValueID, Name: "value", Type: iceberg.PrimitiveTypes.Binary},
	}}
	headers := iceberg.NestedField{
		ID: datafile.HeadersID, Name: "headers", Type: &iceberg.ListType{ElementID: datafile.HeaderID, Element: header},
	}
	return &modelTable{t: t, schema: fixed(headers), lastID: datafile.HeaderValueID, limits: Limits{Columns: 256, NameBytes: 128}}
}

func newAutoTable(t testing.TB) *modelTable {
	m := newModelTable(t)
	m.schema = WithPrefix(Convert(m.schema, Conversion{LastID: m.lastID}), "_kafka_")
	return m
}

// byName returns the declarations of types by field, sorted.
func byName(types map[string]string) (declarations []topicconfig.Declaration) {
	for _, name := range slices.Sorted(maps.Keys(types)) {
		if types[name] != "" {
			declarations = append(declarations, topicconfig.Declaration{Field: name, Type: types[name]})
		}
	}
	return declarations
}

func (m *modelTable) declarations() []topicconfig.Declaration {
	return append(byName(m.declared), m.ordered...)
}

func (m *modelTable) set() *Set {
	s := NewSet(m.schema, m.lastID, m.limits)
	s.SetFormat(m.format)
	s.Declare(m.declarations())
	return s
}

func (m *modelTable) commit(s *Set) {
	for _, c := range s.Columns() {
		c.Visit(func(f *datafile.Column, _ string) { m.lastID = max(m.lastID, f.ID) })
	}
	if slices.ContainsFunc(s.Columns(), Column.IsPending) {
		m.rows, m.tally = nil, Tally{}
		m.rewrites++
	}
	m.schema = Evolve(m.schema, s.Promoted().Pruned(func(int) bool { return false }).Columns())
}

// add copies a batch of records.
func (m *modelTable) add(values ...string) {
	m.t.Helper()
	for _, v := range values {
		m.records = append(m.records, &record.Record{Offset: int64(len(m.records)), Value: []byte(v)})
	}

	for range 100 {
		s := m.set()
		unwritten := m.records[len(m.rows):]
		_, err := s.Fit(m.t.Context(), &m.registry, func(yield func(int32, *record.Record) bool) {
			for i := 0; i < len(unwritten) && yield(0, unwritten[i]); i++ {
			}
		})
		if err != nil {
			m.t.Fatal(err)
		}

		if s.Version() == 0 && !slices.ContainsFunc(s.Columns(), Column.IsPending) {
			m.rows = append(m.rows, m.split(s, unwritten, &m.tally)...)
			if !s.Review(&m.tally.Misfits) {
				return
			}
		}
		m.commit(s)
	}
	m.t.Fatalf("the columns keep changing: %s", m.set())
}

func (m *modelTable) split(s *Set, records []*record.Record, tally *Tally) (rows []map[int]string) {
	shredder := s.Shredder()
	for _, r := range records {
		cells, _, err := shredder.Split(m.t.Context(), &m.registry, r)
		if err != nil {
			m.t.Fatal(err)
		}
		shredder.Count(tally)

		row := map[int]string{}
		for i, c := range shredder.columns {
			if cells[i].Valid {
				row[c.ID] = string(cellJSON(&c.Column, &cells[i]))
			}
		}
		rows = append(rows, row)
	}
	return rows
}

// columns lists the typed columns in the schema's order.
func (m *modelTable) columns() string {
	var list []string
	for _, f := range m.schema.Fields() {
		if f.ID > datafile.HeaderValueID {
			list = append(list, f.Name+" "+TypeName(f.Type))
		}
	}
	return strings.Join(list, ", ")
}

func (m *modelTable) row(i int) string {
	var list []string
	for _, f := range m.schema.Fields() {
		if text, valid := m.rows[i][f.ID]; valid {
			list = append(list, f.Name+"="+text)
		}
	}
	return strings.Join(list, " ")
}

// expect checks the columns, and the first rows.
func (m *modelTable) expect(columns string, rows ...string) {
	m.t.Helper()
	if got := m.columns(); got != columns {
		m.t.Errorf("the columns are\n%s, want\n%s", got, columns)
	}
	for i, want := range rows {
		if got := m.row(i); got != want {
			m.t.Errorf("row %d is\n%s, want\n%s", i, got, want)
		}
	}
	m.expectCurrentRows()
}

// expectCurrentRows checks that each row has the cells that its record would get now.
func (m *modelTable) expectCurrentRows() {
	m.t.Helper()
	for i, want := range m.split(m.set(), m.records, &Tally{}) {
		if fmt.Sprint(m.rows[i]) != fmt.Sprint(want) {
			m.t.Fatalf("%.300s was written as %v, and would now be %v", m.records[i].Value, m.rows[i], want)
		}
	}
}

func (m *modelTable) count(cause Cause) (n int64) {
	for kind, count := range m.tally.Misfits.Counts {
		if kind.Cause == cause {
			n += count
		}
	}
	return n
}

func numbered(n int, format string) (lines []string) {
	for i := range n {
		lines = append(lines, fmt.Sprintf(format, i))
	}
	return lines
}
