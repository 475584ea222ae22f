package salvage_test

import (
	"slices"
	"testing"

	"github.com/korvet-io/korvet/internal/iceberg/tables/salvage"
	"github.com/korvet-io/korvet/internal/iceberg/tables/tabletest"
)

// cold returns a log whose records have all left Redis.
func cold(end int64) salvage.Log { return salvage.Log{LocalStart: end, TieredEnd: end, End: end} }

// repair repairs the table, which must be damaged before and whole afterwards. It returns the plan of partition 0.
func (w *wreck) repair(log salvage.Log) *salvage.Partition {
	w.Helper()
	x, s := w.plan(log)
	if len(s.Faults)+len(s.Partitions) == 0 {
		w.Fatal("the damage is not reported")
	}
	_, err := x.Commit(w.Context(), s, tabletest.MergeRules(0).Options, nil)
	w.must(err)

	log.TieredEnd = min(log.TieredEnd, s.First().End)
	if _, again := w.plan(log); len(again.Faults)+len(again.Partitions) > 0 {
		w.Errorf("still damaged: %v %+v", again.Faults, again.First())
	}
	return s.First()
}

func (w *wreck) expectRows(partition int32, want ...int64) {
	w.Helper()
	rows := tabletest.Offsets(w.T, w.table, tabletest.State(w, w.table), partition)
	if !slices.Equal(rows, want) {
		w.Errorf("rows of partition %d: %v, want %v", partition, rows, want)
	}
}

func TestDeletedRowsStayDeleted(t *testing.T) {
	for name, damage := range map[string]func(*wreck){
		"the merged file that the delete names is missing": func(w *wreck) {
			merged := w.merge()
			tabletest.DeletePositions(w.T, w.table, 0, merged, 39)
			w.remove(merged)
		},
		"the delete's manifest list is missing": func(w *wreck) {
			tabletest.DeletePositions(w.T, w.table, 0, w.files[3], 9)
			w.remove(tabletest.State(w, w.table).Metadata().CurrentSnapshot().ManifestList)
		},
		"the delete's version is cut off": func(w *wreck) {
			tabletest.DeletePositions(w.T, w.table, 0, w.files[3], 9)
			w.cutOff(w.metadata("v6.metadata.json"))
		},
		"the versions of the copy and the delete are missing": func(w *wreck) {
			tabletest.DeletePositions(w.T, w.table, 0, w.files[3], 9)
			w.remove(w.metadata("v5.metadata.json"))
			w.remove(w.metadata("v6.metadata.json"))
		},
		"another delete was never committed": func(w *wreck) {
			merged := w.merge()
			tabletest.DeletePositions(w.T, w.table, 0, merged, 39)
			tabletest.DeletesFile(w.T, w.table, 0, merged, 5)
			w.remove(merged)
		},
	} {
		t.Run(name, func(t *testing.T) {
			for _, log := range []salvage.Log{cold(40), {TieredEnd: 40, End: 40}} {
				w := newWreck(t)
				damage(w)

				p := w.repair(log)
				w.expectRows(0, tabletest.Sequence(0, 39)...)
				erased := tabletest.State(t, w.table).Erased[0]
				if p.KeptDeleted != 1 || p.End != 40 || len(p.Lost) > 0 || erased != 40 {
					t.Errorf("%+v, erased below %d", p, erased)
				}
			}
		})
	}
}

func TestRedisIsNoSourceOfARowWhoseDeleteItHasYetToGet(t *testing.T) {
	w := newWreck(t)
	tabletest.DeletePositions(t, w.table, 0, w.files[3], 0)
	w.remove(w.files[3])

	p := w.repair(salvage.Log{TieredEnd: 40, End: 40})
	if got := p.FromRedis.String(); got != "31 to 39" {
		t.Errorf("offsets %s are copied again, want 31 to 39", got)
	}
}
