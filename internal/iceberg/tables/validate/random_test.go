package validate_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/fileio"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/cleanup"
	"github.com/korvet-io/korvet/internal/iceberg/tables/enginecommit"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/merge"
	"github.com/korvet-io/korvet/internal/iceberg/tables/tabletest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/validate"
	"github.com/korvet-io/korvet/test/testseed"
)

// randomEngine builds commits from valid parts, stale parts and extreme values.
type randomEngine struct {
	*testing.T
	random *rand.Rand
	table  *tables.Table
	ids    []int64  // snapshot ids: current, expired and invalid
	lists  []string // manifest lists of this table and of another
}

func pick[T any](e *randomEngine, of ...T) T { return of[e.random.IntN(len(of))] }

func (e *randomEngine) remember(s *tables.State) {
	e.ids, e.lists = append(e.ids, s.Snapshot()), append(e.lists, s.Metadata().CurrentSnapshot().ManifestList)
}

// stagedList writes the manifests of a delete, an insert, an update or a rewrite without committing them.
func (e *randomEngine) stagedList(s *tables.State) string {
	files, err := e.table.Files(e.Context(), s)
	tabletest.RequireOK(e.T, err)
	f, tx := pick(e, files.Data[0]...), tabletest.NewEngine(e.T, e.table).NewTransaction()
	rows := tabletest.SameRows(f.First, max(f.First, f.Last+pick[int64](e, -1, 0, 0, 1))+1)
	switch e.random.IntN(5) {
	case 0:
		err = tx.NewRowDelta(nil).AddDeletes(tabletest.DeletesFile(e.T, e.table, 0, f.Location, 0)).Commit(e.Context())
	case 1:
		err = tabletest.Overwrite(e.table, e.T, []manifest.File{f})(tx)
	case 2:
		rows[0].Value = []byte("changed")
		fallthrough
	default:
		err = tabletest.Overwrite(e.table, e.T, []manifest.File{f}, tabletest.PutRows(e.T, e.table, 0, rows...))(tx)
	}
	tabletest.RequireOK(e.T, err)
	staged, err := tx.StagedTable()
	tabletest.RequireOK(e.T, err)
	return staged.CurrentSnapshot().ManifestList
}

// alteredList writes the current manifest list with one manifest dropped, repeated or misdescribed.
func (e *randomEngine) alteredList(s *tables.State) string {
	list, err := manifest.ReadList(fileio.New(e.Context(), e.table.Chain.Store), s.Metadata().CurrentSnapshot())
	tabletest.RequireOK(e.T, err)
	i, next := e.random.IntN(len(list)), s.Metadata().LastSequenceNumber()+1
	m := list[i]
	altered := iceberg.NewManifestFile(2, m.FilePath(), m.Length(), pick[int32](e, 0, 0, 0, 5), m.SnapshotID()).
		SequenceNum(pick(e, m.SequenceNum(), m.SequenceNum(), 0, next), 0).AddedFiles(pick[int32](e, 0, 1, 1)).
		Content(pick(e, m.ManifestContent(), m.ManifestContent(), 1-m.ManifestContent())).Build()
	list = slices.Replace(list, i, i+1, pick(e, [][]iceberg.ManifestFile{{}, {m, m}, {altered}, {altered}}...)...)
	return tabletest.StoreList(e.T, e.table, s, list)
}

func (e *randomEngine) snapshot(s *tables.State, previous tabletest.JSONObject) tabletest.JSONObject {
	snapshot := tabletest.NextSnapshot(s, e.random.Int64())
	if previous != nil {
		snapshot["parent-snapshot-id"], snapshot["sequence-number"] = previous["snapshot-id"],
			previous["sequence-number"].(int64)+1
	}
	snapshot["summary"] = tabletest.JSONObject{
		"operation":     pick(e, "append", "replace", "delete", "overwrite", "delete", "other"),
		"total-records": pick(e, "1", "-1", "x", "9223372036854775807"),
	}
	switch e.random.IntN(6) {
	case 0:
		snapshot["manifest-list"] = pick(e, e.lists...)
	case 1:
		snapshot["manifest-list"] = e.alteredList(s)
	case 2, 3:
		snapshot["manifest-list"] = e.stagedList(s)
	}
	now := time.Now().UnixMilli()
	switch e.random.IntN(10) {
	case 0:
		snapshot["snapshot-id"] = pick(e, e.ids...)
	case 1:
		snapshot["parent-snapshot-id"] = pick[any](e, nil, snapshot["snapshot-id"], pick(e, e.ids...))
	case 2:
		snapshot["sequence-number"] = pick[int64](e, -1, 0, 1000, math.MaxInt64)
	case 3:
		snapshot["timestamp-ms"] = pick(e, 0, now-20_000, now+20_000, now+90_000, math.MinInt64, math.MaxInt64)
	case 4:
		snapshot[pick(e, "schema-id", "first-row-id", "summary")] = pick[any](e, nil, 9)
	}
	return snapshot
}

func (e *randomEngine) updates(s *tables.State) (list []any) {
	var last tabletest.JSONObject
	for range pick(e, 1, 1, 2, 4) {
		id := pick(e, s.Snapshot(), pick(e, e.ids...), pick(e, e.ids...))
		switch e.random.IntN(10) {
		case 0:
			list = append(list, tabletest.SetRef(pick(e, "main", "audit", ""), pick(e, "branch", "tag"), id))
		case 1:
			list = append(list, tabletest.RemoveSnapshot(id))
		case 2:
			list = append(list, tabletest.SetProperty(pick(e, table.ManifestTargetSizeBytesKey,
				table.ManifestMinMergeCountKey,
				table.MetadataPreviousVersionsMaxKey,
				table.CommitNumRetriesKey, table.WritePartitionSummaryLimitKey, table.MaxRefAgeMsKey, "korvet.end.0"),
				pick(e, "-1", "0", "2", "9000", "{")))
		case 3:
			list = append(list, pick(e, tabletest.SetStatistics(id, pick(e, e.lists...)),
				tabletest.JSONObject{"action": "remove-snapshot-ref", "ref-name": pick(e, "main", "audit")},
				tabletest.JSONObject{
					"action": "remove-schemas", "schema-ids": []int{0},
				}, tabletest.JSONObject{"action": "remove-partition-specs", "spec-ids": []int{0}}))
		default:
			last = e.snapshot(s, last)
			list = append(list, tabletest.OnMain(last)...)
		}
	}
	return list
}

// rows reads partition 0 as a new process does, and fails on a changed row.
func (e *randomEngine) rows() []int64 {
	return tabletest.Offsets(e.T, tabletest.Reopened(e.table), tabletest.State(e.T, e.table), 0)
}

// checkAccepted verifies the table after a commit on before, which had the offsets was. It returns the offsets after
// another copy.
func (e *randomEngine) checkAccepted(before *tables.State, was []int64) []int64 {
	after, is := tabletest.State(e.T, e.table), e.rows()
	e.remember(after)
	declared := slices.ContainsFunc(after.Snapshots(), func(s tables.Snapshot) bool {
		return before.Metadata().SnapshotByID(s.ID) == nil &&
			(s.Operation == "delete" || s.Operation == "overwrite")
	})
	inserted := func(o int64) bool { return !slices.Contains(was, o) }
	if slices.ContainsFunc(is, inserted) || !declared && len(is) != len(was) {
		e.Fatalf("offsets changed from %v to %v; delete declared: %t", was, is, declared)
	}
	copied := tabletest.CopyMore(e.T, e.table)
	e.remember(copied)
	_, _, err := cleanup.Expire(e.Context(), e.table, copied, 1, cleanup.Rules{MaxAge: time.Hour, MaxCount: 4})
	tabletest.RequireOK(e.T, err)
	want := append(is, tabletest.Sequence(before.Ends[0], before.Ends[0]+10)...)
	if got := e.rows(); !slices.Equal(got, want) {
		e.Fatalf("offsets after the next copy are %v, want %v", got, want)
	}
	return want
}

// No accepted commit adds or changes a row, removes rows without declaring it, or blocks the next copy.
func TestRandomUpdatesKeepTheLog(t *testing.T) {
	t.Parallel()
	seeds := 8
	if os.Getenv("KORVET_TEST_LONG") != "" {
		seeds = 100
	}
	for seed := range testseed.Range(seeds) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			e := &randomEngine{
				T: t, random: rand.New(rand.NewPCG(seed, 0)), table: tabletest.NewTable(t), ids: []int64{0, -1, -7},
			}
			for _, tb := range []*tables.Table{tabletest.NewTable(t), e.table, e.table} {
				e.remember(tabletest.CopyMore(t, tb))
			}
			rows := e.rows()
			for accepted, tried := 0, 0; accepted < 8; tried++ {
				if tried == 200 {
					t.Fatalf("only %d of %d commits were accepted", accepted, tried)
				}
				before := tabletest.State(t, e.table)
				raw, err := json.Marshal(e.updates(before))
				tabletest.RequireOK(t, err)
				var updates table.Updates
				if json.Unmarshal(raw, &updates) != nil {
					continue
				}
				if _, err = enginecommit.Apply(t.Context(), e.table, validate.NewTurns(64<<20),
					enginecommit.Request{Updates: updates}); err == nil {
					t.Logf("accepted %s", raw)
					rows = e.checkAccepted(before, rows)
					accepted++
				} else if !errors.Is(err, validate.ErrRefused) && !errors.Is(err, chain.ErrConflict) ||
					tabletest.State(t, e.table).Version() != before.Version() {
					t.Fatalf("%s: %v; want a refusal that changes nothing", raw, err)
				}
			}
			merged, _, err := merge.Run(t.Context(), e.table, tabletest.State(t, e.table), 1,
				tabletest.MergeRules(1<<20))
			tabletest.RequireOK(t, err)
			if got := tabletest.Offsets(t, tabletest.Reopened(e.table), merged, 0); !slices.Equal(got, rows) {
				t.Errorf("offsets after a merge are %v, want %v", got, rows)
			}
		})
	}
}
