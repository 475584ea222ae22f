package life

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/test/harness"
	"github.com/korvet-io/korvet/test/tablefiles"
)

func (w *world) deleteRows(t *topic, r *rand.Rand) { w.deleteCustomer(t, r) }

// deleteCustomer deletes all rows of a customer with SQL, and returns the customer's name.
func (w *world) deleteCustomer(t *topic, r *rand.Rand) string {
	w.ensureTiered(t)
	customer := w.retireCustomer(t, r)
	w.awaitCopied(t)

	statement := fmt.Sprintf("DELETE FROM korvet.%s WHERE customer = '%s'", t.name, customer)
	w.t.Log("    korvet sql", statement)
	w.await("the DELETE", func() error {
		out, err := w.run(w.duckDB, "sql", statement, "-b", w.contact.Addr, "--catalog", w.contact.URL(""))
		if err != nil && harness.IsDuckDBConflict(out) {
			return pending("%v", err) // the guide says to repeat a statement that conflicts with a copy or a merge
		}
		return err
	})

	for _, p := range t.partitions {
		t.deleteIn(p, customer)
	}
	return customer
}

// deleteIn applies a customer's DELETE to the model. A DELETE reaches only rows, and so neither tombstones nor the
// superseded records that a consumer may still get.
func (t *topic) deleteIn(p *partition, customer string) {
	latest := p.latest(p.end())
	for i := range p.records {
		r := &p.records[i]
		superseded := t.compacted() && latest[customer] != r.offset
		switch {
		case r.customer != customer:
		case superseded:
			r.spare = true
			r.hidden = true
		case !r.tombstone && !r.hidden:
			r.deleted = true
		}
	}
}

// retireCustomer lets producers write a last record of a customer, and use a new customer in its place.
func (w *world) retireCustomer(t *topic, r *rand.Rand) string {
	index := r.IntN(len(t.customers))
	customer := t.customers[index]

	w.pause()
	must(w.t, w.traffic.sendOne(w.t.Context(), t, customer))
	t.customers[index] = w.newName("customer")
	w.resume()
	w.pause()
	w.resume()
	return customer
}

func (w *world) erase(t *topic, r *rand.Rand) {
	customer := w.deleteCustomer(t, r)

	// Tombstones keep their keys, and other topics share the L0 objects.
	check := pick(r, "--search="+customer, fmt.Sprintf("--filter=value.customer == %q", customer))
	args := []string{"tables", "erase", t.name, check, "--grace", "1s", "--accept", "tombstones,l0", "--timeout", patience.String()}
	if interruption := pick(r, nil, w.killBroker, w.killMachine, w.moveTier); interruption != nil {
		w.beginErasure(t, args)
		interruption(t, r)
	}
	must(w.t, deleteUnfinished(w.store, w.lastKill))
	w.operate(args...)

	for _, p := range t.partitions { // unlike a DELETE, an erasure leaves nothing to wait for
		p.records = slices.DeleteFunc(p.records, func(r record) bool { return r.customer == customer && !r.tombstone })
	}

	erased := []byte(customer)
	tables := []*topic{t}
	if t.hasViews {
		tables = append(tables, &topic{name: t.copyView()})
	}
	for _, table := range tables {
		location := w.currentTable(table).Location()
		for _, dir := range []string{location, manifest.HiddenFolder(location)} {
			must(w.t, tablefiles.Search(localPath(dir), erased))
		}
	}
	for _, m := range w.machines {
		must(w.t, tablefiles.Search(m.DataDir, erased))
	}
}

// beginErasure kills the command once it has requested the erasure. The worker continues without it.
func (w *world) beginErasure(t *topic, args []string) {
	const property = "korvet.erasure"
	before := w.currentTable(t).Properties()[property]

	w.t.Log("    the erasure is interrupted")
	command := w.command(w.t.Context(), slices.Concat(args, w.settings())...)
	command.Stdout = w.t.Output()
	command.Stderr = command.Stdout
	must(w.t, command.Start())
	defer func() {
		_ = command.Process.Kill() // it may have finished already
		_ = command.Wait()
		w.lastKill = time.Now()
	}()

	w.awaitTable(t, "the erasure", func(loaded *loadedTable) error {
		if loaded.Properties()[property] == before {
			return pending("it has not been requested")
		}
		return nil
	})
}

// deleteUnfinished deletes the partial files that killed processes have left. An erasure does not delete them. It reports
// them, and tells the operator to do this.
func deleteUnfinished(store string, lastKill time.Time) error {
	return filepath.WalkDir(store, func(path string, entry fs.DirEntry, err error) error {
		var info fs.FileInfo
		if err == nil && strings.HasPrefix(entry.Name(), ".unfinished-") {
			info, err = entry.Info()
		}
		if info != nil && info.ModTime().Before(lastKill) {
			err = os.Remove(path)
		}

		if errors.Is(err, fs.ErrNotExist) { // the brokers keep working
			return nil
		}
		return err
	})
}
