package upkeep_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/apache/iceberg-go"
	iceio "github.com/apache/iceberg-go/io"
	"github.com/apache/iceberg-go/table"
	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/fileio"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/cleanup"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/merge"
	"github.com/korvet-io/korvet/internal/storage/remote"
	"github.com/korvet-io/korvet/internal/storage/worker/tiertest"
	"github.com/korvet-io/korvet/internal/storage/worker/upkeep"
	"github.com/korvet-io/korvet/internal/storage/worker/workertest"
)

// rig is a tiered partition whose worker has a copier and a maintainer.
type rig struct {
	*tiertest.Rig
	part     *workertest.Part
	settings upkeep.Settings
	now      time.Time // the maintainer's clock
	done     map[string]int
	failures int
}

func (r *rig) TablesKept(_, _, _, _ map[string]int64) {}
func (r *rig) MisfitsOpen(map[string]int64)           {}
func (r *rig) UpkeepDone(operation string, files int) { r.done[operation] += files }
func (r *rig) UpkeepFailed(string)                    { r.failures++ }

var fileOptions = datafile.Options{PageBytes: 4000, RowGroupBytes: 100_000}

// newRig has a target file size at which no test file counts as cheap to rewrite.
func newRig(t *testing.T, configs map[string]string) *rig {
	return newRigOn(tiertest.New(t), configs)
}

func newRigOn(tiers *tiertest.Rig, configs map[string]string) *rig {
	r := &rig{Rig: tiers, now: time.Now(), done: map[string]int{}}
	r.part = r.Tiered("t", configs)
	r.settings = upkeep.Settings{
		Snapshots: cleanup.Rules{MaxAge: time.Hour, MinCount: 1, MaxCount: 100}, NoDelete: true,
		Merge: merge.Rules{TargetBytes: 64 << 10, MinFiles: 4, MaxBytes: 1 << 30, Options: fileOptions},
	}
	r.restart()
	return r
}

// restart replaces the copier and the maintainer with new ones, as after a process restart.
func (r *rig) restart() {
	tier := tiertest.Tier(r, r.Root, r.Tables, r.Plain)
	r.Storage.Copier = r.Copier(r.LocalStore)
	reads := remote.NewReaderSettings(config.Defaults())
	reads.Stale = 0
	r.Storage.Maintainer = upkeep.New(upkeep.Dependencies{
		Redis: r.LocalStore, Times: remote.NewReader(tier, reads, nil), Observer: r, Log: r.Logger(),
		Settings: func() upkeep.Settings { return r.settings }, Now: func() time.Time { return r.now },
		Tables: func(topic uuid.UUID) (*tables.Table, bool) {
			if entry, ok := r.Tables.Find(topic); ok {
				return tier.Table(entry), true
			}
			return nil, false
		},
	})
}

func (r *rig) ticks(n int) {
	r.Helper()
	for range n {
		r.Tick()
	}
	if r.failures > 0 {
		r.Fatalf("maintenance failed:\n%s", r.Logged)
	}
}

// copySegments appends segments of n records, each to its own file.
func (r *rig) copySegments(segments, n int) {
	for range segments {
		r.part.AddSealed(n, time.Minute, 10)
		r.ticks(1)
	}
}

// deleteRecords raises a partition's log start.
func (r *rig) deleteRecords(p *workertest.Part, start int64) {
	r.Do("HSET", p.Keys.Segments, "start", fmt.Sprint(start))
}

func (r *rig) files() (*tables.State, *manifest.Files) {
	r.Helper()
	_, s := r.Files(r.part)
	files, err := r.Opened(r.part).Files(r.Context(), s)
	if err != nil {
		r.Fatal(err)
	}
	return s, files
}

// offsets returns the offsets of the rows that readers see in the given files.
func (r *rig) offsets(of []manifest.File) (list []int64) {
	r.Helper()
	_, files := r.files()
	err := r.Opened(r.part).Rows(r.Context(), files, of, func(row *datafile.Row) error {
		list = append(list, row.Offset)
		return nil
	})
	if err != nil {
		r.Fatal(err)
	}
	return list
}

func span(from, to int64) (list []int64) {
	for offset := from; offset < to; offset++ {
		list = append(list, offset)
	}
	return list
}

// expectRows checks that readers see the offsets [from, to) of a partition.
func (r *rig) expectRows(p *workertest.Part, from, to int64) {
	r.Helper()
	files, _ := r.Files(p)
	if got := r.offsets(files); !slices.Equal(got, span(from, to)) {
		r.Fatalf("partition %d has %d rows from %v, want [%d, %d)",
			p.Number, len(got), got[:min(1, len(got))], from, to)
	}
}

// putRows stores a data file of partition 0.
func (r *rig) putRows(offsets []int64) manifest.Added {
	r.Helper()
	var body bytes.Buffer
	w := datafile.NewWriter(&body, 0, fileOptions)
	var err error
	for _, offset := range offsets {
		row := datafile.Row{AppendMs: r.Now()}
		row.Offset = offset
		err = errors.Join(err, w.Write(&row))
	}
	summary, closed := w.Close()
	if err := errors.Join(err, closed); err != nil {
		r.Fatal(err)
	}
	size := int64(body.Len())
	return manifest.Added{Location: r.put(&body), Bytes: size, Summary: summary, End: slices.Max(offsets) + 1}
}

func (r *rig) put(body *bytes.Buffer) string {
	r.Helper()
	location := r.Table(r.part).Location() + "/data/engine-" + rand.Text() + ".parquet"
	if err := r.Plain.Put(r.Context(), location, body); err != nil {
		r.Fatal(err)
	}
	return location
}

// engine commits to partition 0 behind korvet's back, as through an external catalog.
type engine struct {
	*rig
	metadata table.Metadata
	state    *tables.State
}

func (e *engine) LoadTable(context.Context, table.Identifier) (*table.Table, error) {
	return nil, errors.ErrUnsupported
}

func (e *engine) CommitTable(
	ctx context.Context, _ table.Identifier, _ []table.Requirement, updates []table.Update,
) (table.Metadata, string, error) {
	m, err := table.UpdateTableMetadata(e.metadata, updates, e.state.MetadataLocation())
	if err != nil {
		return nil, "", err
	}
	raw, err := json.Marshal(m)
	if err != nil {
		return nil, "", err
	}
	location := fmt.Sprintf("%s/metadata/v%d.metadata.json", e.state.Location(), e.state.Version()+1)
	return m, location, e.Plain.Put(ctx, location, bytes.NewReader(raw))
}

func (r *rig) engineCommits(change func(e *engine, tx *table.Transaction) error) {
	r.Helper()
	s, _ := r.files()
	m, err := table.ParseMetadataBytes(s.Raw())
	if err != nil {
		r.Fatal(err)
	}
	e := &engine{r, m, s}
	fs := func(ctx context.Context) (iceio.IO, error) { return fileio.New(ctx, r.Plain), nil }
	tx := table.New(table.Identifier{"korvet", "t"}, m, s.MetadataLocation(), fs, e).NewTransaction()
	if err = change(e, tx); err == nil {
		_, err = tx.Commit(r.Context())
	}
	if err != nil {
		r.Fatal(err)
	}
}

func (e *engine) entry(
	content iceberg.ManifestEntryContent, location string, rows, size int64,
) *iceberg.DataFileBuilder {
	e.Helper()
	partition := map[int]any{1000: int32(0)}
	b, err := iceberg.NewDataFileBuilder(e.metadata.PartitionSpec(), content, location, iceberg.ParquetFile,
		partition, nil, nil, rows, size)
	if err != nil {
		e.Fatal(err)
	}
	return b
}

// rewrite replaces all data files by one for each list of offsets.
func (r *rig) rewrite(lists ...[]int64) {
	r.Helper()
	r.engineCommits(func(e *engine, tx *table.Transaction) error {
		var removed, added []iceberg.DataFile
		files, _ := r.Files(r.part)
		for _, f := range files {
			removed = append(removed, e.entry(iceberg.EntryContentData, f.Location, f.Rows, f.Bytes).Build())
		}
		for _, offsets := range lists {
			a := r.putRows(offsets)
			added = append(added, e.entry(iceberg.EntryContentData, a.Location, a.Rows, a.Bytes).Build())
		}
		return tx.ReplaceDataFilesWithDataFiles(r.Context(), removed, added, nil, table.WithoutAutoNameMapping())
	})
}

// deletePosition commits a position delete.
func (r *rig) deletePosition(f manifest.File, position int64) {
	r.Helper()
	r.engineCommits(func(e *engine, tx *table.Transaction) error {
		var body bytes.Buffer
		positions := datafile.NewPositions(f.Rows)
		err := positions.Add(position)
		if err == nil {
			_, err = datafile.WriteDeletes(&body, f.Location, positions, fileOptions)
		}
		if err != nil {
			return err
		}
		size := int64(body.Len())
		deletes := e.entry(iceberg.EntryContentPosDeletes, r.put(&body), 1, size).Build()
		return tx.NewRowDelta(nil).AddDeletes(deletes).Commit(r.Context())
	})
}

// expireHistory has an engine remove all snapshots but the current one.
func (r *rig) expireHistory() {
	r.Helper()
	r.engineCommits(func(_ *engine, tx *table.Transaction) error {
		return tx.ExpireSnapshots(table.WithRetainLast(1), table.WithOlderThan(0), table.WithPostCommit(false))
	})
}
