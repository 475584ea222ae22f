package life

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"
)

func (w *world) rewrite(t *topic, r *rand.Rand) {
	w.ensureTiered(t)
	w.awaitCopied(t)

	if r.IntN(2) == 0 {
		w.operate("tables", "rewrite", t.name, "--no-wait") // it continues during the next steps
		return
	}
	w.operate("tables", "rewrite", t.name)
}

// letDaysPass makes all files of all tables four days older. It requires that the worker then deletes an orphan and the
// files that a rewrite has replaced. The comparison shows that it has deleted no others.
func (w *world) letDaysPass(t *topic, _ *rand.Rand) {
	w.ensureTiered(t)
	doomed := w.replaceFiles(t)
	w.commitProperty(t)

	// A running broker has files that it is about to commit, which must not look like old orphans.
	w.stopAll()
	orphan := filepath.Join(filepath.Dir(doomed[0]), "orphan.parquet")
	must(w.t, os.WriteFile(orphan, nil, 0o600))
	must(w.t, backdate(w.store, 4*24*time.Hour))
	w.startAll()

	w.await("the cleanup of "+t.name, func() error {
		for _, path := range append(doomed, orphan) {
			if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
				return pending("%s exists", path)
			}
		}
		return nil
	})
	w.t.Logf("    the cleanup has deleted %d replaced files and the orphan", len(doomed))
}

// replaceFiles rewrites a table, and returns its former data files once no snapshot has them.
func (w *world) replaceFiles(t *topic) (paths []string) {
	w.awaitTable(t, "a data file", func(loaded *loadedTable) error {
		files, err := loaded.files()
		for _, f := range files {
			paths = append(paths, f.Path)
		}
		if err == nil && len(paths) == 0 {
			return pending("the table is empty")
		}
		return err
	})

	w.operate("tables", "rewrite", t.name)
	rewritten := w.currentTable(t).LastSequenceNumber()

	w.awaitTable(t, "the expiry of the snapshots", func(loaded *loadedTable) error {
		for _, s := range loaded.Snapshots() {
			if s.SequenceNumber < rewritten {
				return pending("snapshot %d is from before the rewrite", s.SnapshotID)
			}
		}
		return nil
	})
	return paths
}

// commitProperty adds a version to a table, as an engine does that sets a property of its own.
func (w *world) commitProperty(t *topic) {
	body := fmt.Sprintf(`{"requirements":[],"updates":[{"action":"set-properties","updates":{"life":%q}}]}`, w.newName("version"))
	w.await("a commit to "+t.name, func() error {
		response, err := w.http.Post(w.tableURL(t, tableNamespace), "application/json", strings.NewReader(body))
		if err != nil {
			return err
		}
		defer func() { _ = response.Body.Close() }()

		reply, err := io.ReadAll(response.Body)
		switch response.StatusCode {
		case http.StatusOK:
			return err
		case http.StatusConflict:
			return pending("%s", reply)
		}
		return fmt.Errorf("%s: %s", response.Status, reply)
	})
}

// backdate makes the files of a store's tables older.
func backdate(store string, age time.Duration) error {
	return filepath.WalkDir(store, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}

		// The ages of korvet's other objects are compared with times in Redis, which do not change.
		isOther := strings.HasPrefix(entry.Name(), "_") && entry.Name() != "_hidden"
		switch {
		case isOther && entry.IsDir():
			return fs.SkipDir
		case isOther || entry.IsDir():
			return nil
		}

		info, err := entry.Info()
		if err != nil {
			return err
		}
		return os.Chtimes(path, time.Time{}, info.ModTime().Add(-age))
	})
}
