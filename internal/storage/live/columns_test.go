package live

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	"github.com/apache/iceberg-go"

	"github.com/korvet-io/korvet/internal/iceberg/notices"
	"github.com/korvet-io/korvet/internal/iceberg/tables/merge"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/storage/worker/workertest"
)

func TestNewFieldsHaveColumnsBeforeTheirCopy(t *testing.T) {
	r := newRig(t)
	p := r.topic(2, asJSON, "remote.storage.iceberg.columns=user.id:long")
	send(p[0], `={"a":1,"user":{"id":7}}`)
	r.expect("a user_id", "1 7")
	send(p[1], `={"b":"x","a":2}`)
	r.expect("a b", "1 <nil>", "2 x")
	if _, state := r.Files(p[0]); state.Snapshot() != 0 {
		t.Error("loads have committed a snapshot")
	}

	r.copyAll(p[1])
	r.expect("a b user_id", "1 <nil> 7", "2 x <nil>")
	r.copyAll(p[0])
	send(p[0], `={"c":true}`)
	r.expect("a b c", "1 <nil> <nil>", "2 x <nil>", "<nil> <nil> true")
}

func TestAColumnOfTheTailWidens(t *testing.T) {
	r := newRig(t)
	p := r.topic(2, asJSON)
	send(p[0], `={"n":9007199254740993}`, `={"n":1}`)
	r.load()
	send(p[1], `={"n":0.5}`) // a double would lose the first value
	r.expect("n", "9007199254740993", "1", "0.5")
	if got := r.columnType("n"); got != iceberg.PrimitiveTypes.String {
		t.Errorf("the column is a %v", got)
	}
}

func TestAColumnOfASmallTableWidens(t *testing.T) {
	r := newRig(t)
	p := r.topic(2, asJSON)
	r.live.settings.MemoryBytes = 16 * 2 * rowBytes
	send(p[0], `={"n":0}`, `={"n":1}`, `={"n":2}`, `={"n":3}`, `={"n":4}`)
	send(p[1], `={"n":5}`)
	r.copyAll(p...)
	r.Do("HSET", p[0].Keys.Segments, "start", "1")
	send(p[0], `={"n":6}`)
	r.load()
	send(p[0], `={"n":0.5}`)
	r.expect("n", "1", "2", "3", "4", "5", "6", "0.5")
	r.Do("HSET", p[0].Keys.Segments, "start", "3")
	r.expect("n", "3", "4", "5", "6", "0.5")
	r.copyAll(p...)
	if n := r.filesWritten(func() { r.load() }); n > 4 {
		t.Errorf("%d files after the copy", n)
	}
	r.expect("n", "3", "4", "5", "6", "0.5")
}

// backfill rewrites the files that lack values, as the worker's maintenance does.
func (r *rig) backfill(p *workertest.Part) {
	r.Helper()
	rules := merge.Rules{
		Typed: true, Format: typedcolumns.Format(p.Topic.Config.ColumnFormat()), Limits: r.Set.JSON, RepairOnly: true,
		Declared: p.Topic.Config.DeclaredColumns(), TargetBytes: 128 << 20, MaxBytes: 1 << 30, Options: r.live.settings.Files,
	}
	_, state := r.Files(p)
	if _, _, err := merge.Run(r.Context(), r.Opened(p), state, state.Fence, rules); err != nil {
		r.Fatal(err)
	}
}

// pretendLarge makes a table count as too large to be rewritten for a load.
func (r *rig) pretendLarge(p *workertest.Part) {
	const batches, records = 26, 10_000
	filler := make([]string, records)
	for i := range filler {
		filler[i] = "k=x"
	}
	for range batches {
		send(p, filler...)
	}
	r.copyAll(p)
}

// incomplete returns what the live table says about its backfill.
func (r *rig) incomplete() (columns int, awaits bool) {
	var view struct{ Properties map[string]string }
	if err := json.Unmarshal(r.load().Metadata, &view); err != nil {
		r.T.Fatal(err)
	}

	var ids []int
	text, awaits := view.Properties[notices.BackfillProperty]
	if awaits && json.Unmarshal([]byte(text), &ids) != nil {
		r.T.Fatalf("the property is %q", text)
	}
	return len(ids), awaits
}

func TestAColumnOfALargeTableKeepsItsNameWhileItWidens(t *testing.T) {
	r := newRig(t)
	p := r.topic(1, asJSON)[0]
	send(p, `={"n":1}`)
	r.pretendLarge(p)
	send(p, `={"n":0.5}`)
	for _, copied := range []bool{false, true} {
		if copied {
			r.copyAll(p)
		}
		for name, want := range map[string]iceberg.Type{
			"n": iceberg.PrimitiveTypes.Int64, "n_pending_double": iceberg.PrimitiveTypes.Float64,
		} {
			if got := r.columnType(name); got != want {
				t.Errorf("copied %t: %s is a %v, want %v", copied, name, got, want)
			}
		}
		if incomplete, awaits := r.incomplete(); !awaits || incomplete != 0 {
			t.Errorf("copied %t: awaits a backfill %t, with %d incomplete columns", copied, awaits, incomplete)
		}
		if n := r.requests.Load(); n != 1 {
			t.Errorf("copied %t: %d requests for a copy, want 1", copied, n)
		}
		r.ahead.Add(int64(requestEvery))
	}

	r.alter(p, compacted)
	if err := r.refresh(); resultOf(err) != "compacting" {
		t.Errorf("a large table with several rows of a key gave %v", err)
	}
}

func TestRawRowsOfASmallTableGetColumns(t *testing.T) {
	r := newRig(t)
	p := r.topic(1)[0]
	send(p, `={"n":1}`)
	r.copyAll(p)
	r.alter(p, asJSON)
	send(p, `={"n":2}`)
	r.expect("n", "1", "2")

	r.pretendLarge(p)
	if r.columnType("n") == nil {
		t.Fatal("n lost its name in the copy that made the table large")
	}
	if values := slices.Compact(r.query(r.load(), "n")); !slices.Equal(values, []string{"1", "2", "<nil>"}) {
		t.Errorf("after the copy, n has the values %q", values)
	}
}

func TestAColumnOfALargeTableIsIncompleteUntilRawRowsHaveIt(t *testing.T) {
	r := newRig(t)
	p := r.topic(1)[0]
	send(p, `={"n":1}`)
	r.pretendLarge(p)
	r.alter(p, asJSON)
	send(p, `={"n":2}`)
	r.load()
	send(p, `={"n":0.5}`) // the tail's own column widens
	for _, copied := range []bool{false, true} {
		if copied {
			r.copyAll(p)
		}
		if incomplete, _ := r.incomplete(); incomplete != 1 || r.columnType("n") == nil || r.requests.Load() != 1 {
			t.Errorf("copied %t: n is a %v, and %d columns are incomplete, after %d requests for a copy", copied,
				r.columnType("n"), incomplete, r.requests.Load())
		}
		r.ahead.Add(int64(requestEvery))
	}

	r.backfill(p)
	if _, awaits := r.incomplete(); awaits {
		t.Error("the table still awaits its backfill")
	}

	send(p, `={"added":3}`) // no older record has this field
	values := slices.Compact(r.query(r.load(), "n", "added"))
	if want := []string{"0.5 <nil>", "1 <nil>", "2 <nil>", "<nil> 3", "<nil> <nil>"}; !slices.Equal(values, want) {
		t.Errorf("after the backfill: got %q, want %q", values, want)
	}
}

func TestRecordsGetColumnsOnceTheirSchemaIsRegistered(t *testing.T) {
	r := newRig(t)
	p := r.topic(1, asSchema)[0]
	avro := func(id int32, n int64) string {
		return fmt.Sprintf("=%s", binary.AppendVarint(schema.AppendID(nil, schema.ID{Number: id}), n))
	}
	const ofType = `{"type":"record","name":"r","fields":[{"name":"n","type":"%s"}]}`
	r.Tables.Schemas.Add(t, schema.Avro, fmt.Sprintf(ofType, "int"))
	send(p, avro(1, 1))
	r.copyAll(p)
	send(p, avro(1, 2), avro(2, 1<<20))
	r.expect("n", "1", "2", "<nil>")
	r.Tables.Schemas.Add(t, schema.Avro, fmt.Sprintf(ofType, "long"))
	r.expect("n", "1", "2", fmt.Sprint(float64(1<<20)))

	send(p, avro(2, 3))
	r.Tables.Schemas.Down.Store(true)
	if err := r.refresh(); err == nil {
		t.Error("a record was shown without its schema")
	}
}

func TestColumnsAreFilledAndWidenedWhateverTheFormatBecomes(t *testing.T) {
	for _, setting := range []string{"format=raw", "unwrap=debezium"} {
		t.Run(setting, func(t *testing.T) {
			r := newRig(t)
			p := r.topic(1, asJSON)[0]
			send(p, `={"price":1}`)
			r.copyAll(p)

			r.alter(p, "remote.storage.iceberg.value."+setting)
			send(p, `={"price":2,"late":1}`)
			r.expect("price", "1", "2")
			send(p, `={"price":0.5}`)
			r.copyAll(p)
			r.expect("price", "1", "2", "0.5")
			send(p, `={"price":"free"}`)
			r.expect("price", "1", "2", "0.5", "free")
			r.copyAll(p)
			if r.columnType("late") != nil {
				t.Error("a new field got a column")
			}

			r.alter(p, asJSON, "remote.storage.iceberg.value.unwrap=none")
			want := []string{"1 <nil>", "2 1", "0.5 <nil>", "free <nil>"}
			r.expect("price late", want...)
			r.backfill(p)
			if n := r.filesWritten(func() { r.expect("price late", want...) }); n > 0 {
				t.Errorf("a load wrote %d files after the backfill", n)
			}
		})
	}
}

func TestColumnsFollowTheirSchemaAfterTheFormatIsRemoved(t *testing.T) {
	r := newRig(t)
	p := r.topic(1, asSchema)[0]
	send(p, "="+r.avro(`"name":"city","type":"int"`)(1))
	r.copyAll(p)

	r.alter(p, "remote.storage.iceberg.value.format=raw")
	renamed := r.avro(`"name":"town","type":"long","aliases":["city"]`, `"name":"late","type":"long"`)
	send(p, "="+renamed(1<<40))
	r.copyAll(p)
	r.expect("city", "1", fmt.Sprint(float64(1<<40)))
}
