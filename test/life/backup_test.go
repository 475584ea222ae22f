package life

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"time"

	"github.com/korvet-io/korvet/test/harness"
)

func (w *world) backupLocation() string { return filepath.Join(w.dir, "backups") }

// backUp replaces the backup. It must have all that was acknowledged before it, and may have what was sent meanwhile.
func (w *world) backUp(*topic, *rand.Rand) {
	w.pause()
	certain := w.traffic.sent

	w.resume()
	args := []string{"backup", "create", w.backupLocation()}
	if w.restored {
		args = append(args, "--take-over")
	}
	w.operate(args...)
	w.restored = false
	w.pause()

	w.backup = w.model.clone()
	for _, t := range w.backup {
		t.eachRecord(func(r *record) { r.doubtful = r.n > certain })
	}
	w.resume()
}

func (w *world) ensureBackup() {
	if w.backup == nil {
		w.backUp(nil, nil)
	}
}

// restoreAll replaces the installation with its backup, at the same addresses.
func (w *world) restoreAll(*topic, *rand.Rand) {
	w.ensureBackup()
	w.pause()
	w.stopAll()

	w.store = w.newDirectory("store")
	for _, m := range w.machines {
		m.LoseDisk()
		m.AddArgs(storeSetting(w.store))
	}
	w.operate("backup", "restore", w.backupLocation())
	w.restored = true
	w.startAll()

	w.model = w.backup.clone()
	w.restartClients()
	w.compare()
}

// restoreTopic deletes a topic, and brings it back from the backup.
func (w *world) restoreTopic(t *topic, _ *rand.Rand) {
	w.ensureBackup()
	w.pause()
	w.resumeWithout(t)

	w.dropRollup(t)
	w.topics("delete", t.name)
	w.operate("backup", "restore", w.backupLocation(), "--topic", t.name)
	w.adoptRestored(t.name, t.name)
}

// restoreCopy restores a topic beside the original. Deleting the copy must leave the original whole.
func (w *world) restoreCopy(t *topic, _ *rand.Rand) {
	const name = "copy"

	w.ensureBackup()
	w.operate("backup", "restore", w.backupLocation(), "--topic", t.name, "--as", name)
	w.adoptRestored(t.name, name)

	delete(w.model, name)
	w.resume()
	w.topics("delete", name)
}

// adoptRestored puts a topic of the backup into the model, and compares it before producers reuse its offsets.
func (w *world) adoptRestored(original, name string) {
	w.pause()
	t := w.backup[original].clone()
	t.name = name
	t.created = time.Now()
	t.hasViews = false
	w.model[name] = t

	w.awaitEverywhere(t)
	w.restartClients()
	w.resolveDoubts(t)
	w.compareTopic(t)
}

// moveTier moves the tables to another directory, and deletes the former one.
func (w *world) moveTier(*topic, *rand.Rand) {
	target := w.newDirectory("store")
	move := []string{"tables", "move", "--to-config", harness.SettingsFile(w.t, []string{storeSetting(target)})}
	w.operate(move...)

	w.stopAll()
	w.operate(append(move, "--finish")...)
	must(w.t, os.RemoveAll(w.store))

	w.store = target
	for _, m := range w.machines {
		m.AddArgs(storeSetting(target))
	}
	w.startAll()
}
