package cleanup_test

import (
	"errors"
	"path"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/iceberg/tables/cleanup"
	"github.com/korvet-io/korvet/internal/iceberg/tables/commit"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/tabletest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/trim"
	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/objstore/storetest"
)

func TestReclaimAndSweepPassUndeletableFiles(t *testing.T) {
	t.Parallel()
	tb, locked := tabletest.NewTable(t), map[string]bool{}
	tb.Chain.Store = storetest.Locked{
		Store: tb.Chain.Store, IsLocked: func(l string) bool { return locked[path.Base(l)] },
	}
	tb = tabletest.Reopened(tb)
	check := func(err error) {
		t.Helper()
		if err != nil && (len(locked) == 0 || !errors.Is(err, objstore.ErrUndeletable)) {
			t.Fatal(err)
		}
	}
	locked[path.Base(tabletest.State(t, tb).MetadataLocation())] = true
	for batch := range int64(2) { // each loses two data files
		from := 200 * batch
		files := []manifest.Added{tabletest.Put(t, tb, 0, from, from+100), tabletest.Put(t, tb, 0, from+100, from+200)}
		locked[path.Base(files[0].Location)] = true
		s, err := commit.Append(t.Context(), tb, tabletest.State(t, tb), 1, files)
		check(err)
		s, _, err = trim.DropBefore(t.Context(), tb, s, 1, map[int32]int64{0: from + 200})
		check(err)
		s, _, err = cleanup.Expire(t.Context(), tb, s, 1, cleanup.Rules{MinCount: 1, MaxCount: 1})
		check(err)
		commitsTo(t, tb, s, cleanup.BatchVersions+1)
	}
	stray(t, tb, "data/orphan.parquet")
	tb.Chain.Now = func() time.Time { return time.Now().Add(100 * time.Hour) }
	clean := func() (dataFiles, versions int) {
		for range 3 {
			_, err := cleanup.Reclaim(t.Context(), tb, 1)
			check(err)
		}
		_, err := cleanup.Sweep(t.Context(), tb, 1, 72*time.Hour)
		check(err)
		past, err := tb.Chain.Past(t.Context(), tabletest.State(t, tb).ChainVersion())
		check(err)
		return len(tabletest.ExternalFiles(t, tb, "data")), len(past)
	}
	all := int(tabletest.State(t, tb).Version()) - 1
	if files, versions := clean(); files != 2 || versions != all {
		t.Errorf("%d data files and %d versions are left, want the 2 locked ones and %d without a gap",
			files, versions, all)
	}
	clear(locked)
	if files, versions := clean(); files != 0 || versions != 0 {
		t.Errorf("without locks, %d data files and %d versions are left", files, versions)
	}
}
