package inspect

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/commit"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/compress"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
	"github.com/korvet-io/korvet/internal/storage/remote"
)

var topicID = uuid.MustParse("0198c0de-0000-7000-8000-000000000002")

const firstAppendMs = 1_800_000_000_000 // append time of offset 0, in ms

// fixture is a topic t with one partition, its table and its log in Redis.
type fixture struct {
	*testing.T
	redis    *redistest.Server
	keys     redisstream.Keys
	source   *Source
	location string
	table    *tables.Table
}

func newFixture(t *testing.T) *fixture {
	t.Helper()
	objects, err := objstore.Open(t.Context(), "file:///", objstore.S3{})
	if err != nil {
		t.Fatal(err)
	}
	w := &fixture{T: t, redis: redistest.Start(t), keys: redisstream.NewKeys("korvet", "t", 0)}
	parsed, err := redisconn.ParseURI(w.redis.URI())
	if err != nil {
		t.Fatal(err)
	}
	o := redisio.Options{Options: parsed}
	o.WriteConnections, o.ReadConnections, o.DialTimeout = 1, 2, 5*time.Second
	localStore := redisstream.NewStore(redisio.Open(o, slog.New(slog.DiscardHandler)))
	t.Cleanup(localStore.Close)
	settings := remote.Settings{Path: "file://" + t.TempDir(), Namespace: "korvet"}
	w.location = settings.NamespaceFolder() + "t-0198c0de-00000001"
	schema, _ := topicconfig.New(topicconfig.Options{RemoteStorage: true}) // It has no defaults that could be wrong.
	w.source = &Source{
		Columns:  ColumnRules{Settings: schema},
		Settings: settings, Store: objects, Messages: localStore, MaxValueBytes: 1 << 20,
		Metadata: &metadata.Restorer{
			Redis: w.redis.Client(), Namespace: "korvet", CreatedBy: "test", Stale: time.Second,
		},
	}
	w.table = tables.Open(&chain.Chain{Store: objects, Hint: chain.NoHint{}, Location: w.location, Now: time.Now})
	if err := w.table.Create(t.Context(), tables.Incarnation{Topic: "t", ID: topicID.String()}, nil); err != nil {
		t.Fatal(err)
	}
	topic := metadata.Topic{
		Name: "t", ID: topicID, Partitions: 1, Version: 1, Configs: map[string]string{codecSetting: "zstd"},
	}
	if _, err := w.source.Metadata.Topic(t.Context(), &topic); err != nil {
		t.Fatal(err)
	}
	if _, err := w.source.Metadata.Table(t.Context(),
		metadata.Table{Name: "t", Topic: "t", TopicID: topicID, Location: w.location}); err != nil {
		t.Fatal(err)
	}
	w.redis.Do("HSET", w.keys.Leader, "topic", hexID(topicID), "epoch", "1")
	return w
}

// row returns the record at an offset.
func row(o int64) datafile.Row {
	r := datafile.Row{Record: record.Record{
		Offset: o, Timestamp: firstAppendMs + o, Value: fmt.Appendf(nil, "value %d of many", o),
	}, AppendMs: firstAppendMs + o}
	switch o % 4 {
	case 1:
		r.Key = fmt.Appendf(nil, "key %d", o)
	case 2:
		r.Headers, r.Value = record.AppendHeader([]byte{2}, "a", nil), nil
	case 3:
		r.Value = []byte{}
	}
	return r
}

// copied adds data files with offsets [from, to) to the table, except for the omitted offsets.
func (w *fixture) copied(from, to int64, without ...int64) {
	w.Helper()
	var body bytes.Buffer
	f := datafile.NewWriter(&body, 0, datafile.Options{PageBytes: 500, RowGroupBytes: 3000})
	for o := from; o < to; o++ {
		if r := row(o); !slices.Contains(without, o) {
			if err := f.Write(&r); err != nil {
				w.Fatal(err)
			}
		}
	}
	summary, err := f.Close()
	if err != nil {
		w.Fatal(err)
	}
	a := manifest.Added{
		Location: fmt.Sprintf("%s/data/partition=0/%020d-%d-x.parquet", w.location, from, to-1),
		Bytes:    int64(body.Len()), Summary: summary, End: to,
	}
	if err := w.source.Store.Put(w.Context(), a.Location, &body); err != nil {
		w.Fatal(err)
	}
	state, err := w.table.State(w.Context())
	if err == nil {
		_, err = commit.Append(w.Context(), w.table, state, 7, []manifest.Added{a})
	}
	if err != nil {
		w.Fatal(err)
	}
}

// sealed puts a segment of offsets [from, to) into Redis.
func (w *fixture) sealed(number, from, to int64) {
	w.Helper()
	for o := from; o < to; o++ {
		w.entry(w.keys.Segment(number), o)
	}
	text := fmt.Sprintf("sealed %d %d %d %d %d 1000",
		from, to-1, firstAppendMs+from, firstAppendMs+to-1, firstAppendMs+to-1)
	w.redis.Do("HSET", w.keys.Segments, "topic", hexID(topicID), fmt.Sprint("s:", number), text, "open",
		fmt.Sprint(number+1), "sealed", fmt.Sprint(to-1))
}

func (w *fixture) entry(stream string, o int64) {
	w.Helper()
	r := row(o)
	command := []string{"XADD", stream, fmt.Sprintf("%d-%d", r.AppendMs, o)}
	if r.Value != nil {
		command = append(command, "value", string(compress.Zstd.Append(nil, r.Value, nil)))
	}
	if r.Key != nil {
		command = append(command, "key", string(r.Key))
	}
	if r.Headers != nil {
		command = append(command, "headers", string(r.Headers))
	}
	w.redis.Do(append(command, "timestamp", fmt.Sprint(r.Timestamp))...)
}

func (w *fixture) inspectTable() *Table {
	w.Helper()
	list, err := w.source.Find(w.Context(), "t")
	if err != nil || len(list) != 1 {
		w.Fatal(list, err)
	}
	return list[0]
}

func (w *fixture) verify() *Report {
	w.Helper()
	r, err := w.source.Verify(w.Context(), w.inspectTable(), nil)
	if err != nil {
		w.Fatal(err)
	}
	return r
}

func (r *Report) notRestored() string {
	var all []string
	for _, p := range r.Problems {
		all = append(all, p.What)
	}
	return strings.Join(all, "; ")
}

func TestTableIsShownBesideItsLog(t *testing.T) {
	w := newFixture(t)
	w.copied(0, 100)
	w.copied(100, 150)
	w.sealed(3, 100, 150)
	w.sealed(4, 150, 180)
	for o := range int64(7) {
		w.entry(w.keys.Stream, 180+o)
	}
	w.redis.Do("HSET", w.keys.Segments, "start", "20", "local", "100", "tiered", "150")
	got := w.inspectTable()
	if got.State != StateLive || got.Files != 2 || got.Rows != 150 || got.Snapshots != 2 || got.Problem != "" {
		t.Errorf("table %+v", got)
	}
	p, l := got.Partitions[0], *got.Partitions[0].Log
	if p.First != 0 || p.Last != 149 || p.End != 150 {
		t.Errorf("partition %+v", p)
	}
	if l.LagBytes < 1000 || l.LagMs != 0 {
		t.Errorf("log %+v", l)
	}
	l.LagBytes = 0
	if want := (Log{Start: 20, LocalStart: 100, TieredEnd: 150, End: 187, Lag: 37, Sealed: 1}); l != want {
		t.Errorf("log %+v, want %+v", l, want)
	}
	if files, history := got.DataFiles(), got.History(); len(files) != 2 || files[1].First != 100 ||
		len(history) != 2 || !history[1].Current || !history[0].Own {
		t.Errorf("files %+v, history %+v", files, history)
	}
	if r := w.verify(); len(r.Problems)+len(r.Holes) != 0 || r.Rows != 150 || r.Compared != 50 || r.Files != 2 {
		t.Errorf("verified %+v", r)
	}
	w.source.Metadata, w.source.Messages = nil, nil
	if got := w.inspectTable(); got.State != StateLive || got.Partitions[0].Log != nil {
		t.Errorf("without Redis: %+v", got)
	}
	if r := w.verify(); len(r.Problems)+len(r.Holes) != 0 || r.Rows != 150 || r.Compared != 0 {
		t.Errorf("verified without Redis: %+v", r)
	}
}

// watchedStore fails a test that reads below a location.
type watchedStore struct {
	objstore.Store
	t         *testing.T
	forbidden string
}

func (s watchedStore) Read(ctx context.Context, location string) ([]byte, error) {
	if strings.HasPrefix(location, s.forbidden) {
		s.t.Errorf("%s was read", location)
	}
	return s.Store.Read(ctx, location)
}

func TestFindReadsNoOtherTable(t *testing.T) {
	w := newFixture(t)
	other := metadata.Table{Name: "u", Topic: "u", TopicID: uuid.New(), Location: w.source.NamespaceFolder() + "u-0198c0de-00000002"}
	table := tables.Open(&chain.Chain{Store: w.source.Store, Hint: chain.NoHint{}, Location: other.Location, Now: time.Now})
	if err := table.Create(t.Context(), tables.Incarnation{Topic: "u", ID: other.TopicID.String()}, nil); err != nil {
		t.Fatal(err)
	}
	if _, err := w.source.Metadata.Table(t.Context(), other); err != nil {
		t.Fatal(err)
	}
	if all, err := w.source.All(t.Context()); err != nil || len(all) != 2 {
		t.Fatal(all, err)
	}

	w.source.Store = watchedStore{w.source.Store, t, other.Location}
	if got := w.inspectTable(); got.Name != "t" || got.State != StateLive {
		t.Errorf("found %+v", got)
	}
}

func TestStatesOfTables(t *testing.T) {
	w := newFixture(t)
	states := func() string {
		t.Helper()
		list, err := w.source.Tables(t.Context(), func(string, string) bool { return true })
		if err != nil {
			t.Fatal(err)
		}
		var all []string
		for _, one := range list {
			all = append(all, one.Name+" "+one.State)
		}
		return strings.Join(all, ", ")
	}
	w.redis.Do("HSET", "korvet:storage:tables", "z",
		`{"name":"z","topic":"z","id":"`+topicID.String()+`","location":"`+w.location+`-z"}`)
	if got := states(); got != "t live, z reserved" {
		t.Error(got)
	}
	w.redis.Do("HDEL", "korvet:storage:tables", "t", "z")
	other := uuid.NewString()
	w.redis.Do("HSET", "korvet:topics", "new",
		`{"name":"new","id":"`+other+`","partitions":3,"configs":{"remote.storage.enable":"true"},"version":1}`)
	if got := states(); got != " none, t unknown" {
		t.Error(got)
	}
	if list, err := w.source.Find(t.Context(), "new"); err != nil || len(list) != 1 || len(list[0].Partitions) != 3 ||
		list[0].Partitions[0].Log == nil {
		t.Errorf("a topic without a table: %+v, %v", list, err)
	}
	w.redis.Do("HDEL", "korvet:topics", "new")
	if got := states(); got != "t unknown" {
		t.Error(got)
	}
	if err := w.source.Store.Put(t.Context(), w.location+"/metadata/v2.metadata.json",
		strings.NewReader("{")); err != nil {
		t.Fatal(err)
	}
	if got := states(); got != "t damaged" {
		t.Error(got)
	}
}

func TestVerifyReportsEachInconsistency(t *testing.T) {
	for name, c := range map[string]struct {
		damage func(w *fixture)
		want   string
	}{
		"a file that is gone": {func(w *fixture) { w.remove(0) }, "the file is missing"},
		"a shorter file": {func(w *fixture) {
			w.rewrite(0, func(b []byte) []byte { return b[:len(b)-1] })
		}, "bytes, not"},
		"a damaged page": {func(w *fixture) {
			w.rewrite(0, func(b []byte) []byte { copy(b[200:], make([]byte, 300)); return b })
		}, "corrupt data file"},
		"a damaged footer": {func(w *fixture) {
			w.rewrite(0, func(b []byte) []byte { b[len(b)-2] = 0; return b })
		}, "corrupt data file"},
		"another file's bytes": {func(w *fixture) {
			w.rewrite(0, func([]byte) []byte { return w.bytes(1) })
		}, "bytes, not"},
		"another record": {func(w *fixture) {
			w.redis.Do("DEL", w.keys.Segment(1))
			w.other(1, 60, 100)
		}, "its value differs"},
		"records that are lost": {func(w *fixture) {
			w.sealed(2, 100, 120)
			w.copied(120, 130)
		}, "offsets 100 to 119: the log has records that are missing"},
		"a lost end of the log": {func(w *fixture) { w.copied(100, 300) }, "ahead of the log"},
		"a lost log":            {func(w *fixture) { w.redis.Do("DEL", w.keys.Leader) }, "korvet recover"},
	} {
		w := newFixture(t)
		w.copied(0, 60)
		w.copied(60, 100)
		w.sealed(1, 60, 100)
		w.redis.Do("HSET", w.keys.Segments, "local", "60", "tiered", "100")
		if r := w.verify(); len(r.Problems)+len(r.Holes) != 0 || r.Compared != 40 {
			t.Fatalf("%s: before: %+v", name, r)
		}
		c.damage(w)
		if r := w.verify(); !strings.Contains(r.notRestored(), c.want) {
			t.Errorf("%s: %+v, want %q", name, r, c.want)
		}
	}
}

func (w *fixture) place(file int) string {
	return strings.TrimPrefix(w.inspectTable().DataFiles()[file].Location, "file://")
}

func (w *fixture) remove(file int) {
	w.Helper()
	if err := os.Remove(w.place(file)); err != nil {
		w.Fatal(err)
	}
}

func (w *fixture) bytes(file int) []byte {
	w.Helper()
	b, err := os.ReadFile(w.place(file))
	if err != nil {
		w.Fatal(err)
	}
	return b
}

func (w *fixture) rewrite(file int, change func([]byte) []byte) {
	w.Helper()
	if err := os.WriteFile(w.place(file), change(w.bytes(file)), 0o644); err != nil {
		w.Fatal(err)
	}
}

// other puts a segment into Redis whose values differ from the table's.
func (w *fixture) other(number, from, to int64) {
	for o := from; o < to; o++ {
		w.redis.Do("XADD", w.keys.Segment(number), fmt.Sprintf("%d-%d", firstAppendMs+o, o), "value",
			string(compress.Zstd.Append(nil, []byte("x"), nil)), "timestamp", fmt.Sprint(firstAppendMs+o))
	}
}

func TestHolesAreReportedWithTheirCause(t *testing.T) {
	w := newFixture(t)
	w.copied(0, 50, 10, 11, 30)
	w.copied(60, 80)
	w.source.Metadata, w.source.Messages = nil, nil
	r := w.verify()
	want := []Hole{{0, 10, 12, CauseNever}, {0, 30, 31, CauseNever}, {0, 50, 60, CauseUnknown}}
	if !slices.Equal(r.Holes, want) || len(r.Problems) != 0 {
		t.Errorf("holes %+v, want %+v; problems %+v", r.Holes, want, r.Problems)
	}
}
