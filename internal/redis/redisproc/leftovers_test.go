package redisproc

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestStartRemovesOnlyUnfinishedFiles(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	kept := map[string]bool{
		"temp-12.rdb": false, "temp-1700000000.12.rdb": false, "temp-rewriteaof-12.aof": false,
		"temp-rewriteaof-bg-12.aof": false, aofDir + "/temp-appendonly.aof.incr": false,
		dumpFile: true, "temp-notes.txt": true,
	}
	start(t, dir).Stop(t.Context())
	must(t, os.MkdirAll(filepath.Join(dir, aofDir), 0o700))
	for name := range kept {
		must(t, os.WriteFile(filepath.Join(dir, name), nil, 0o600))
	}

	start(t, dir)
	for name, want := range kept {
		if _, err := os.Stat(filepath.Join(dir, name)); (err == nil) != want {
			t.Errorf("%s: %v, want kept %v", name, err, want)
		}
	}
}

func TestOnlyALoadedCopyIsRemoved(t *testing.T) {
	for info, kept := range map[string]bool{
		"rdb_last_bgsave_time_sec:-1\r\nrdb_last_save_time:100": false,
		"rdb_last_bgsave_time_sec:0\r\nrdb_last_save_time:99":   false,
		"rdb_last_bgsave_time_sec:0\r\nrdb_last_save_time:100":  true,
		"rdb_bgsave_in_progress:1":                              true,
		"master_sync_in_progress:1":                             true,
		"loading:1":                                             true,
	} {
		dir := t.TempDir()
		path := filepath.Join(dir, dumpFile)
		must(t, os.WriteFile(path, nil, 0o600))
		must(t, os.Chtimes(path, time.Time{}, time.Unix(100, 0)))

		removeReceivedCopy(dir, statDump(dir), fmt.Sprintf("\r\n%s\r\n", info))
		if exists(dir, dumpFile) != kept {
			t.Errorf("%q: want kept %v", info, kept)
		}
	}
}

func TestASnapshotThatIsNewerThanTheInfoIsKept(t *testing.T) {
	for _, replaces := range []bool{false, true} {
		dir := t.TempDir()
		save := func() {
			temporary := filepath.Join(dir, "temp-1.rdb")
			must(t, os.WriteFile(temporary, nil, 0o600))
			must(t, os.Rename(temporary, filepath.Join(dir, dumpFile)))
		}
		if replaces {
			save()
		}

		w := newTestWatch(dir, 0)
		w.opt.Detached = true
		w.send = func(context.Context, ...string) (string, error) {
			save() // while the reply is on its way
			return "\r\nrdb_last_bgsave_time_sec:-1\r\n", nil
		}
		must(t, w.check(t.Context(), time.Now()))

		if !exists(dir, dumpFile) {
			t.Errorf("the snapshot was removed; it replaced another: %v", replaces)
		}
	}
}
