package redisproc

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

func TestWritebackFollowsTheNewestFileInWholeUnits(t *testing.T) {
	var started string
	w := writeback{dir: t.TempDir(), start: func(path string, offset, bytes int64) {
		started = fmt.Sprintf("%s %d+%d", filepath.Base(path), offset/writebackBytes, bytes/writebackBytes)
	}}
	folder := filepath.Join(w.dir, aofDir)
	err := errors.Join(os.Mkdir(folder, 0o700),
		os.WriteFile(filepath.Join(folder, "a"), nil, 0o600), os.WriteFile(filepath.Join(folder, "b"), nil, 0o600))
	if err != nil {
		t.Fatal(err)
	}

	for _, step := range []struct {
		file  string
		units float64
		want  string
	}{{"a", 0.9, ""}, {"a", 2.5, "a 0+2"}, {"a", 2.9, ""}, {"a", 3, "a 2+1"}, {"b", 4.5, "b 0+4"}, {"b", 1, "b 0+1"}} {
		manifest := "file older seq 1 type i\nfile " + step.file + " seq 2 type i\n"
		err := errors.Join(os.WriteFile(filepath.Join(folder, aofManifest), []byte(manifest), 0o600),
			os.Truncate(filepath.Join(folder, step.file), int64(step.units*writebackBytes)))
		if err != nil {
			t.Fatal(err)
		}

		started = ""
		grew := w.check()
		if started != step.want || grew != (step.want != "") {
			t.Errorf("%v: started %q, reported %v", step, started, grew)
		}
	}
}
