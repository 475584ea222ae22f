package salvage_test

import (
	"testing"

	"github.com/korvet-io/korvet/internal/iceberg/tables/salvage"
	"github.com/korvet-io/korvet/internal/iceberg/tables/tabletest"
)

// newCompactedWreck has offsets 0 to 3 and 4 to 7 in two files. Offset 4 has superseded offset 0. It also returns the
// delete file that says so.
func newCompactedWreck(t *testing.T) (_ *wreck, superseded string) {
	w := &wreck{T: t, table: tabletest.NewTable(t)}
	w.copyKeys(0, 1, 2, 3)
	w.copyKeys(0, 5, 6, 7)

	files, err := w.table.Files(t.Context(), tabletest.State(t, w.table))
	w.must(err)
	return w, files.Deletes[0].Location
}

func (w *wreck) copyKeys(keys ...int64) {
	files, err := w.table.Files(w.Context(), tabletest.CopyKeys(w.T, w.table, keys...))
	w.must(err)
	w.files = append(w.files, files.Data[0][len(w.files)].Location)
}

func TestAKeyThatAnEngineDeletedDoesNotReturnWithAnEarlierValue(t *testing.T) {
	w, superseded := newCompactedWreck(t)
	tabletest.DeletePositions(t, w.table, 0, w.files[1], 0)
	w.remove(superseded)

	w.repair(cold(8))
	w.expectRows(0, 1, 2, 3, 5, 6, 7)
}

func TestAKeyWhoseLastRecordIsLostDoesNotReturnWithAnOutdatedValue(t *testing.T) {
	w, superseded := newCompactedWreck(t)
	w.copyKeys(0)
	w.remove(superseded)
	w.remove(w.files[2])

	w.repair(cold(9))
	w.expectRows(0, 1, 2, 3, 5, 6, 7)
}

func TestRecordsThatALostOneSupersededAreCopiedAgain(t *testing.T) {
	w, _ := newCompactedWreck(t)
	w.remove(w.files[1])

	p := w.repair(salvage.Log{TieredEnd: 4, End: 4})
	if p.End != 0 || p.FromRedis.String() != "0 to 3" || p.Lost.String() != "4 to 7" {
		t.Errorf("%+v", p)
	}
}

func TestConsumersReadTheTableIfSupersededRecordsCannotBeCopiedAgain(t *testing.T) {
	w, _ := newCompactedWreck(t)
	w.copyKeys(8)
	w.remove(w.files[1])

	w.repair(salvage.Log{TieredEnd: 4, End: 4})
	w.expectRows(0, 1, 2, 3, 8)
	if erased := tabletest.State(t, w.table).Erased[0]; erased != 9 {
		t.Errorf("Redis serves its records from %d on, want 9", erased)
	}
}
