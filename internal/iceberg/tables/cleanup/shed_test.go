package cleanup_test

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/iceberg/tables/cleanup"
	"github.com/korvet-io/korvet/internal/iceberg/tables/commit"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/tabletest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/trim"
)

// withDroppedFiles returns a table with the offsets 40 to 60 in two files, and four more files in its history.
func withDroppedFiles(t *testing.T) *aged {
	a := newAged(t)
	for from := int64(0); from < 60; from += 10 {
		if _, err := commit.Append(t.Context(), a.Table, tabletest.State(t, a.Table), 1,
			[]manifest.Added{tabletest.Put(t, a.Table, 0, from, from+10)}); err != nil {
			t.Fatal(err)
		}
	}
	if _, _, err := trim.DropBefore(t.Context(), a.Table, tabletest.State(t, a.Table), 1,
		map[int32]int64{0: 40}); err != nil {
		t.Fatal(err)
	}
	return a
}

func TestSmallTableKeepsItsHistoryOnAFullDisk(t *testing.T) {
	t.Parallel()
	a := withDroppedFiles(t)
	before := tabletest.State(t, a.Table)
	shed, err := cleanup.Shed(t.Context(), a.Table, 1, 0)
	if err != nil || shed.Files != 0 || tabletest.State(t, a.Table).Version() != before.Version() {
		t.Errorf("%+v, %v", shed, err)
	}
}

func TestShedKeepsOnlyTheCurrentFilesAndLaterMaintenanceWorks(t *testing.T) {
	t.Parallel()
	a := withDroppedFiles(t)
	uploading := a.Chain.Location + "/data/uncommitted.parquet"
	if err := a.Chain.Store.Put(t.Context(), uploading,
		bytes.NewReader(make([]byte, cleanup.MinShedBytes))); err != nil {
		t.Fatal(err)
	}
	if _, err := cleanup.Shed(t.Context(), a.Table, 0, 0); err == nil {
		t.Error("a fenced worker deletes files")
	}
	shed, err := cleanup.Shed(t.Context(), a.Table, 1, 0)
	s := tabletest.State(t, a.Table)
	if err != nil || a.files(t, "data") != 3 || len(s.Snapshots()) != 1 || s.Unchecked() {
		t.Fatalf("%+v, %v: %d data files and %d snapshots", shed, err, a.files(t, "data"), len(s.Snapshots()))
	}
	if got := tabletest.Offsets(t, a.Table, s, 0); len(got) != 20 || slices.Min(got) != 40 {
		t.Errorf("rows %v", got)
	}
	if again, err := cleanup.Shed(t.Context(), a.Table, 1, shed.Start); err != nil ||
		again != (cleanup.Freed{Start: shed.Start}) {
		t.Errorf("a second time: %+v, %v", again, err)
	}

	a.skew = 2 * time.Hour
	if swept, err := cleanup.Sweep(t.Context(), a.Table, 1, time.Hour); err != nil || swept.Orphans != 1 {
		t.Errorf("sweep: %+v, %v", swept, err)
	}
	for range cleanup.KeptVersions - 3 { // so that the oldest version to keep has lost its files
		if s, err = a.SetProperties(t.Context(), tabletest.State(t, a.Table), map[string]string{"a": "b"}); err != nil {
			t.Fatal(err)
		}
	}
	a.skew = 48 * time.Hour
	if r, err := cleanup.Reclaim(t.Context(), a.Table, 1); err != nil || r.Versions == 0 {
		t.Errorf("reclaim: %+v, %v", r, err)
	}
	a.readable(t, s, 2)
}

func TestAnIdleTableLosesTheFilesOfItsDeletedRows(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	a := withDroppedFiles(t)
	defaults := cleanup.Rules{MaxAge: 5 * day, MinCount: 10, MaxCount: 200}

	for _, step := range []struct {
		age   time.Duration
		files int
	}{{4 * day, 6}, {6 * day, 6}, {10 * day, 2}} {
		a.skew = step.age
		_, _, err := cleanup.Expire(t.Context(), a.Table, tabletest.State(t, a.Table), 1, defaults)
		tabletest.RequireOK(t, err)
		if a.reclaimAll(t); a.files(t, "data") != step.files {
			t.Fatalf("%d data files after %s, want %d", a.files(t, "data"), step.age, step.files)
		}
	}
	a.readable(t, tabletest.State(t, a.Table), 2)
}
