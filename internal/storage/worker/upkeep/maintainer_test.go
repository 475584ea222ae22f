package upkeep_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/cleanup"
	"github.com/korvet-io/korvet/internal/iceberg/tables/commit"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/merge"
	objectstore "github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/worker"
	"github.com/korvet-io/korvet/internal/storage/worker/tiertest"
	"github.com/korvet-io/korvet/internal/storage/worker/upkeep"
	"github.com/korvet-io/korvet/internal/storage/worker/workertest"
)

// tieredPart is a partition with a table and a maintainer.
type tieredPart struct {
	*workertest.Part
	storage    *worker.Storage
	maintainer *upkeep.Maintainer
	table      *tables.Table
	store      objectstore.Store
	folder     string
	kept       map[string]int64
	done       map[string]int
	failed     int
	times      map[int64]int64 // append times of the table's records, in ms
	broken     error           // if set, reading the table's state fails with it
}

func (p *tieredPart) TablesKept(_, files, _, _ map[string]int64) { p.kept = files }
func (p *tieredPart) UpkeepDone(operation string, files int)     { p.done[operation] += files }
func (p *tieredPart) MisfitsOpen(map[string]int64)               {}
func (p *tieredPart) UpkeepFailed(string)                        { p.failed++ }
func (p *tieredPart) SeekAppend(_ context.Context, _ partition.Ref, ms, from int64) (int64, error) {
	for o := from; ; o++ {
		at, ok := p.times[o]
		if !ok || at >= ms {
			return o, nil
		}
	}
}

func (p *tieredPart) AfterAppend(ctx context.Context, ref partition.Ref, ms, from int64) (int64, error) {
	return p.SeekAppend(ctx, ref, ms, from) // the partition has no gaps
}

// unreachable is a store in which nothing can be read.
type unreachable struct {
	objectstore.Store
	err error
}

func (u unreachable) Read(context.Context, string) ([]byte, error) { return nil, u.err }

func newTieredPart(t *testing.T, configs map[string]string) *tieredPart {
	t.Helper()
	r := workertest.New(t)
	p := &tieredPart{
		Part: r.Create("t", configs), kept: map[string]int64{}, done: map[string]int{}, times: map[int64]int64{},
	}
	p.Topic.Config.RemoteStorage = true
	var err error
	if p.store, err = objectstore.Open(t.Context(), "file:///", objectstore.S3{}); err != nil {
		t.Fatal(err)
	}
	p.folder = "file://" + t.TempDir() + "/t"
	p.table = tables.Open(&chain.Chain{
		Store: p.store, Hint: chain.NoHint{}, Location: p.folder, Now: time.Now,
	})
	if err := p.table.Create(t.Context(), tables.Incarnation{Topic: "t", ID: p.Topic.ID.String()}, nil); err != nil {
		t.Fatal(err)
	}
	p.maintainer = upkeep.New(upkeep.Dependencies{
		Redis: r.LocalStore, Times: p, Observer: p, Log: r.Logger(),
		Tables: func(uuid.UUID) (*tables.Table, bool) {
			if p.broken != nil {
				return tables.Open(&chain.Chain{
					Store: unreachable{p.store, p.broken}, Hint: chain.NoHint{}, Location: p.folder, Now: time.Now,
				}), true
			}
			return p.table, true
		},
		Settings: func() upkeep.Settings {
			return upkeep.Settings{Snapshots: cleanup.Rules{
				MaxAge: time.Hour, MinCount: 1, MaxCount: 100,
			}, OrphanAge: 72 * time.Hour, Merge: merge.Rules{
				TargetBytes: 1 << 20, MinFiles: 16, MaxBytes: 1 << 30,
				Options: datafile.Options{PageBytes: 4000, RowGroupBytes: 100_000},
			}}
		},
	})
	p.storage = tiertest.Worker(r, "1/a")
	p.storage.Maintainer = p.maintainer
	r.Work = func(ctx context.Context) error { return p.storage.RunOnce(ctx) }
	return p
}

// copied appends n records of each age to the log, seals them, copies them to the table and drops them from Redis.
func (p *tieredPart) copied(n int, ages ...time.Duration) {
	p.Helper()
	first := p.Next
	for _, age := range ages {
		for o := p.Next; o < p.Next+int64(n); o++ {
			p.times[o] = p.Now() - age.Milliseconds()
		}
		p.Add(n, age, 10)
	}
	p.Seal()
	a := manifest.Added{Location: fmt.Sprintf("%s/data/%d.parquet", p.folder, first), End: p.Next}
	r, w := io.Pipe()
	go func() {
		f := datafile.NewWriter(w, 0, datafile.Options{PageBytes: 4000, RowGroupBytes: 100_000})
		var err error
		for o := first; o < p.Next && err == nil; o++ {
			err = f.Write(&datafile.Row{
				Record: record.Record{Offset: o, Value: []byte(strings.Repeat("v", 10))}, AppendMs: p.times[o],
			})
		}
		if err == nil {
			a.Summary, err = f.Close()
		}
		_ = w.CloseWithError(err)
	}()
	if err := p.store.Put(p.Context(), a.Location, r); err != nil {
		p.Fatal(err)
	}
	var err error
	if a.Bytes, err = p.store.Size(p.Context(), a.Location); err != nil {
		p.Fatal(err)
	}
	s, err := p.table.State(p.Context())
	if err == nil {
		_, err = commit.Append(p.Context(), p.table, s, 0, []manifest.Added{a})
	}
	if err != nil {
		p.Fatal(err)
	}
	v := p.Status()
	p.Do("HSET", p.Keys.Segments, "tiered", fmt.Sprint(p.Next))
	last := v.Segments[len(v.Segments)-1]
	p.Do("HDEL", p.Keys.Segments, fmt.Sprintf("s:%d", last.Number))
	p.Do("HSET", p.Keys.Segments, "local", fmt.Sprint(p.Next))
	p.Do("UNLINK", p.Keys.Segment(last.Number))
}

// files returns the first offsets of the table's data files.
func (p *tieredPart) files() (firsts []int64) {
	p.Helper()
	s, err := p.table.State(p.Context())
	if err != nil {
		p.Fatal(err)
	}
	files, err := p.table.Files(p.Context(), s)
	if err != nil {
		p.Fatal(err)
	}
	for _, f := range files.Data[0] {
		firsts = append(firsts, f.First)
	}
	return firsts
}

// expectRemote checks where the log starts and which files the table has.
func (p *tieredPart) expectRemote(start int64, firsts ...int64) {
	p.Helper()
	if v := p.Status(); v.LogStart != start {
		p.Errorf("the log starts at %d, want %d", v.LogStart, start)
	}
	if got := p.files(); fmt.Sprint(got) != fmt.Sprint(firsts) {
		p.Errorf("files begin at %v, want %v", got, firsts)
	}
}

func TestRetentionIsExactWithinAFileAndFilesAreDroppedATickLater(t *testing.T) {
	p := newTieredPart(t, map[string]string{"retention.ms": workertest.Hours(5)})
	p.copied(10, 9*time.Hour, 8*time.Hour)
	p.copied(10, 7*time.Hour, 4*time.Hour)
	p.copied(10, 3*time.Hour)
	p.Add(10, 0, 10)
	p.Tick()
	p.expectRemote(30, 0, 20, 40)
	p.Tick()
	p.expectRemote(30, 30, 40)
	if p.done["drop"] != 1 || p.kept["t"] != 2 || p.failed != 0 {
		t.Errorf("done %v, kept %v, %d failed", p.done, p.kept, p.failed)
	}
}

func TestRetentionBytesCountsBothTiers(t *testing.T) {
	p := newTieredPart(t, map[string]string{"retention.bytes": "1000000"})
	for range 4 {
		p.copied(50, time.Hour)
	}
	p.Add(2000, 0, 400) // some 900 kB
	p.Tick()
	p.expectRemote(0, 0, 50, 100, 150)
	p.Topic.Config.RetentionBytes = p.MemoryUsed() + 1000 // less than one file
	for range 3 {
		p.Tick()
	}
	p.expectRemote(150, 150)
	p.Topic.Config.RetentionBytes = p.MemoryUsed() / 2 // now Redis alone exceeds the limit
	for range 3 {
		p.Tick()
	}
	if v := p.Status(); v.LogStart <= 200 || len(p.files()) != 0 {
		t.Errorf("the log starts at %d, %d files", v.LogStart, len(p.files()))
	}
}

func TestDeleteRecordsDropsFilesBelowTheLogStart(t *testing.T) {
	p := newTieredPart(t, map[string]string{"retention.ms": "-1"})
	p.copied(10, time.Hour)
	p.copied(10, time.Hour)
	p.Do("HSET", p.Keys.Segments, "start", "15")
	p.Tick()
	p.expectRemote(15, 15)
}

func TestRetentionCanEmptyTheTable(t *testing.T) {
	p := newTieredPart(t, map[string]string{"retention.ms": workertest.Hours(1)})
	p.copied(10, 3*time.Hour)
	p.copied(10, 2*time.Hour)
	for range 3 {
		p.Tick()
	}
	p.expectRemote(20)
	p.Add(1, 0, 10)
	p.Tick()
	p.expectRemote(20)
}

func TestStoreOutageIsLoggedOnceAndBlocksNoOtherTopic(t *testing.T) {
	p := newTieredPart(t, map[string]string{"retention.ms": workertest.Hours(5)})
	p.copied(10, 9*time.Hour)
	other := p.Create("other", map[string]string{"retention.ms": workertest.Hours(5)})
	other.Add(10, 6*time.Hour, 10)
	p.broken = errors.New("object store unavailable")
	p.Tick()
	p.Tick()
	other.Expect(10, -1)
	if n := strings.Count(p.Logged.String(), "maintenance failed"); n != 2 || p.failed < 2 { // once per topic
		t.Errorf("logged %d times, %d failed", n, p.failed)
	}
	p.broken = nil
	p.Topics.List = p.Topics.List[:1]
	for range 3 {
		p.Tick()
	}
	p.expectRemote(10)
	if n := strings.Count(p.Logged.String(), "maintenance works again"); n != 1 {
		t.Errorf("logged the recovery %d times", n)
	}
}
