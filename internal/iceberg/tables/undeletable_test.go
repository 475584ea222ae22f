package tables

import (
	"errors"
	"path"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/objstore"
	"github.com/korvet-io/korvet/internal/objstore/storetest"
)

func TestReclaimAndSweepPassUndeletableFiles(t *testing.T) {
	t.Parallel()
	tb, locked := newTable(t), map[string]bool{}
	tb.chain.Store = storetest.Locked{Store: tb.chain.Store, IsLocked: func(l string) bool { return locked[path.Base(l)] }}
	tb = reopened(tb)
	check := func(err error) {
		t.Helper()
		if err != nil && (len(locked) == 0 || !errors.Is(err, objstore.ErrUndeletable)) {
			t.Fatal(err)
		}
	}
	locked[path.Base(state(t, tb).MetadataLocation())] = true
	for batch := range int64(2) { // each loses two data files
		from := 200 * batch
		files := []Added{put(t, tb, 0, from, from+100), put(t, tb, 0, from+100, from+200)}
		locked[path.Base(files[0].Location)] = true
		s, err := tb.Append(t.Context(), state(t, tb), 1, files)
		check(err)
		s, _, err = tb.DropBefore(t.Context(), s, 1, map[int32]int64{0: from + 200})
		check(err)
		s, _, err = tb.Expire(t.Context(), s, 1, Rules{MinCount: 1, MaxCount: 1})
		check(err)
		commitsTo(t, tb, s, batchVersions+1)
	}
	stray(t, tb, "data/orphan.parquet")
	tb.chain.Now = func() time.Time { return time.Now().Add(100 * time.Hour) }
	clean := func() (dataFiles, versions int) {
		for range 3 {
			_, err := tb.Reclaim(t.Context(), 1)
			check(err)
		}
		_, err := tb.Sweep(t.Context(), 1, 72*time.Hour)
		check(err)
		past, err := tb.chain.Past(t.Context(), state(t, tb).version)
		check(err)
		return len(externalFiles(t, tb, "data")), len(past)
	}
	all := int(state(t, tb).version.Number) - 1
	if files, versions := clean(); files != 2 || versions != all {
		t.Errorf("%d data files and %d versions are left, want the 2 locked ones and %d without a gap",
			files, versions, all)
	}
	clear(locked)
	if files, versions := clean(); files != 0 || versions != keptVersions {
		t.Errorf("without locks, %d data files and %d versions are left", files, versions)
	}
}
