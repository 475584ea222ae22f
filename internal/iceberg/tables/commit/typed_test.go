package commit_test

import (
	"errors"
	"testing"

	"github.com/apache/iceberg-go"

	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/commit"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/tabletest"
)

func TestNewColumnsComeWithTheFilesThatHaveThem(t *testing.T) {
	table := tabletest.NewTable(t)
	s := tabletest.State(t, table)
	set := s.Columns(tabletest.Limits)
	tabletest.Learn(set, `{"city":"Rome","n":1}`)
	first := tabletest.PutValues(t, table, 0, 0, set, `{"city":"Rome","n":1}`, `{"city":"a city with a long name"}`,
		`no JSON`)
	tabletest.Learn(set, `{"n":1.5,"ok":true}`)
	second := tabletest.PutValues(t, table, 1, 0, set, `{"n":-0.0,"ok":true,"city":"Oslo"}`)
	s, err := commit.Append(t.Context(), table, s, 1, []manifest.Added{first, second}, set.Columns()...)
	if err != nil {
		t.Fatal(err)
	}
	schema := s.Metadata().CurrentSchema()
	for id, want := range map[int]string{11: "11: city: optional string (of the value's field \"city\")",
		13: "13: n_pending_double: optional double (backfill in progress: widened: of the value's field \"n\")"} {
		if f, _ := schema.FindFieldByID(id); f.String() != want {
			t.Errorf("column %s, want %s", f, want)
		}
	}
	if v := s.Metadata(); len(v.Snapshots()) != 1 || v.CurrentSnapshot().SchemaID == nil ||
		*v.CurrentSnapshot().SchemaID != schema.ID {
		t.Errorf("snapshots %v; want one of schema %d", v.Snapshots(), schema.ID)
	}
	again := s.Columns(tabletest.Limits)
	if got := again.String(); got != set.String() {
		t.Errorf("columns are read as %s, were %s", got, set)
	}
	tabletest.Learn(again, `{"new":{}}`)
	if s, err = commit.Append(t.Context(), table, s, 1,
		[]manifest.Added{tabletest.PutValues(t, table, 0, 3, again, `{"new":{}}`)},
		again.Columns()...); err != nil {
		t.Fatal(err)
	}
	if _, err = commit.Append(t.Context(), table, s, 1,
		[]manifest.Added{tabletest.PutValues(t, table, 0, 4, again, `{"new":{}}`)},
		again.Columns()...); !errors.Is(err, tables.ErrColumns) {
		t.Errorf("columns of an earlier state: %v, want ErrColumns", err)
	}
	files, err := table.Files(t.Context(), s)
	if err != nil || len(files.Data[0]) != 2 || len(files.Data[1]) != 1 {
		t.Fatalf("files %+v, %v", files, err)
	}
}

func TestBoundsOfTypedColumnsAreInTheManifest(t *testing.T) {
	table := tabletest.NewTable(t)
	s := tabletest.State(t, table)
	set := s.Columns(tabletest.Limits)
	values := []string{
		`{"city":"Rome","n":1,"f":0.0,"x":{}}`, `{"city":"a city with a long name","n":-5,"f":2.5}`,
		`{"city":"zzzzzzzzzzzzzzz\ud7ff\ud7ff","b":true}`, `no JSON`,
	}
	tabletest.Learn(set, values...)
	d, err := manifest.NewDataFile(new(tabletest.PutValues(t, table, 0, 0, set, values...)), s.Metadata())
	if err != nil {
		t.Fatal(err)
	}
	p := iceberg.PrimitiveTypes
	for _, c := range []struct {
		id          int
		typ         iceberg.Type
		least, most string
		nulls       int64
	}{
		{11, p.String, "Rome", "zzzzzzzzzzzzzzz\ue000", 1},
		{12, p.Int64, "-5", "1", 2},
		{13, p.Float64, "-0", "2.5", 2},
		{17, p.Bool, "true", "true", 3},
	} {
		for text, b := range map[string][]byte{c.least: d.LowerBoundValues()[c.id],
			c.most: d.UpperBoundValues()[c.id]} {
			if l, err := iceberg.LiteralFromBytes(c.typ, b); err != nil || l.String() != text {
				t.Errorf("a bound of column %d is %v (%v), want %s", c.id, l, err, text)
			}
		}
		if got := d.NullValueCounts()[c.id]; got != c.nulls || d.ValueCounts()[c.id] != 4 {
			t.Errorf("column %d has %d nulls of %d, want %d", c.id, got, d.ValueCounts()[c.id], c.nulls)
		}
	}
	if _, ok := d.LowerBoundValues()[14]; ok {
		t.Error("a map has bounds")
	}
}
