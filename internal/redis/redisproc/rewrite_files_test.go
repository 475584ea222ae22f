package redisproc

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestRewriteFilesDropsDeletedDataAndNamesASnapshotOfAnEarlierRun(t *testing.T) {
	t.Parallel()
	p := start(t, t.TempDir())
	do(t, p, "SET", "customer", "zq4711")
	do(t, p, "SAVE")
	p.Stop(t.Context())
	p = start(t, p.Dir())
	do(t, p, "DEL", "customer")
	inAOF := func() bool {
		parts := filesWithPrefix(filepath.Join(p.Dir(), aofDir), singleAOF)
		parts = append(parts, filesWithPrefix(p.Dir(), singleAOF)...)
		return slices.ContainsFunc(parts, func(path string) bool { return strings.Contains(read(t, path), "zq4711") })
	}
	if !inAOF() {
		t.Fatal("the search misses the value")
	}

	copies, err := p.RewriteFiles(t.Context())

	if err != nil || !slices.Equal(copies, []string{filepath.Join(p.Dir(), dumpFile)}) {
		t.Errorf("the copies are %q: %v", copies, err)
	}
	if inAOF() {
		t.Error("the append-only file still has the value")
	}
}

func TestRewriteFilesDoesNotFillTheDisk(t *testing.T) {
	t.Parallel()
	o := options(t.TempDir())
	do(t, startWith(t, o), "SET", "large", strings.Repeat("x", 1<<20))
	o.Room = func() (Room, bool) { return Room{Most: 1 << 10}, true }

	if _, err := RewriteFiles(t.Context(), o); !errors.Is(err, errNoRoom) {
		t.Errorf("%v, want errNoRoom", err)
	}
}

func TestRewriteFilesNamesWhatRedisNoLongerUses(t *testing.T) {
	t.Parallel()
	p := start(t, t.TempDir())
	var want []string
	for _, name := range []string{singleAOF, aofDir + ".old/appendonly.aof.1.incr.aof", "temp-rewriteaof-17.aof"} {
		path := filepath.Join(p.Dir(), name)
		if _, err := os.Stat(path); err == nil { // Redis 6.2 uses it
			continue
		}
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte("old"), 0o600)); err != nil {
			t.Fatal(err)
		}
		want = append(want, path)
	}

	if copies, err := p.RewriteFiles(t.Context()); err != nil || !slices.Equal(copies, want) {
		t.Errorf("the copies are %q, %v; want %q", copies, err, want)
	}
}
