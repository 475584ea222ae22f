package salvage_test

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/commit"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/salvage"
	"github.com/korvet-io/korvet/internal/iceberg/tables/tabletest"
)

// addImported puts an empty table with another UUID above the existing versions, and restarts the process.
func (w *wreck) addImported(number int) {
	imported := tabletest.NewTable(w)
	raw := string(tabletest.State(w, imported).Raw())
	c := w.table.Chain
	raw = strings.ReplaceAll(raw, imported.Chain.Location, c.Location)
	w.must(os.WriteFile(w.path(w.metadata(fmt.Sprintf("v%d.metadata.json", number))), []byte(raw), 0o600))
	w.table = tables.Open(&chain.Chain{Store: c.Store, Hint: c.Hint, Location: c.Location, Now: c.Now})
}

func TestATableThatBeganAgainKeepsItsRowsAndDeletes(t *testing.T) {
	for name, c := range map[string]struct {
		imported int   // the second table ends with version 6
		later    int64 // the records of partition 1 that were copied to the imported table
	}{
		"before it reaches the imported version": {9, 0},
		"after it has reached that":              {7, 0},
		"both have records":                      {7, 5},
		"the imported table has more records":    {7, 100},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWreck(t)
			tabletest.DeletePositions(t, w.table, 0, w.files[0], 0, 1)
			w.addImported(c.imported)
			if c.later > 0 {
				added := []manifest.Added{tabletest.Put(t, w.table, 1, 0, c.later)}
				_, err := commit.Append(t.Context(), w.table, tabletest.State(t, w.table), 1, added)
				w.must(err)
			}

			mayMove := func() error { return salvage.CheckNewest(t.Context(), w.table, tabletest.State(t, w.table)) }
			if err := mayMove(); !errors.Is(err, chain.ErrCorrupt) {
				t.Errorf("a move before the repair: %v", err)
			}

			p := w.repair(cold(40))
			w.must(mayMove())
			if len(p.Lost) > 0 || p.Undeletes || p.KeptDeleted > 0 {
				t.Errorf("the repair needs consent: %+v", p)
			}

			w.remove(w.metadata(chain.HintFile)) // A reader without a hint must find the repair too.
			w.cleanUpMuchLater()
			w.expectRows(0, tabletest.Sequence(2, 40)...)
			w.expectRows(1, tabletest.Sequence(0, c.later)...)
		})
	}
}

func TestATableThatBeganAgainWithoutRecordsIsRepaired(t *testing.T) {
	w := &wreck{T: t, table: tabletest.NewTable(t)}
	w.addImported(3)

	w.repair(salvage.Log{})
	s := tabletest.State(t, w.table)
	if err := salvage.CheckNewest(t.Context(), w.table, s); err != nil || s.Version() != 4 {
		t.Errorf("version %d, %v; want 4", s.Version(), err)
	}
}
