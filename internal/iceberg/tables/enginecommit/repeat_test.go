package enginecommit_test

import (
	"errors"
	"testing"

	"github.com/apache/iceberg-go/table"
	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/enginecommit"
	"github.com/korvet-io/korvet/internal/iceberg/tables/tabletest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/validate"
)

func TestRepeatedCommitIsNotAConflict(t *testing.T) {
	t.Parallel()
	tb, s := tabletest.Appended(t)
	parent, next := s.Snapshot(), *s.Metadata().CurrentSnapshot()
	next.SnapshotID, next.ParentSnapshotID, next.SequenceNumber = 7, &parent, 2
	for range 2 {
		after, err := enginecommit.Apply(t.Context(), tb, validate.NewTurns(64<<20), enginecommit.Request{
			Requirements: table.Requirements{table.AssertRefSnapshotID("main", &parent)},
			Updates: table.Updates{
				table.NewAddSnapshotUpdate(&next), table.NewSetSnapshotRefUpdate("main", 7, table.BranchRef, 0, 0, 0),
			},
		})
		tabletest.RequireOK(t, err)
		if after.Version() != s.Version()+1 {
			t.Errorf("version %d, want %d", after.Version(), s.Version()+1)
		}
	}
}

// refAt requires a ref to be at a snapshot, or to be absent if that is 0.
func refAt(name string, snapshot int64) table.Requirements {
	if snapshot == 0 {
		return table.Requirements{table.AssertRefSnapshotID(name, nil)}
	}
	return table.Requirements{table.AssertRefSnapshotID(name, &snapshot)}
}

func commitIf(t *testing.T, tb *tables.Table, requirements table.Requirements, updates ...any) error {
	decoded, ok := enginecommit.DecodeAs[table.Updates](updates)
	if !ok {
		t.Fatalf("malformed updates: %v", updates)
	}
	_, err := enginecommit.Apply(t.Context(), tb, validate.NewTurns(64<<20),
		enginecommit.Request{Requirements: requirements, Updates: decoded})
	return err
}

func TestEveryAppliedCommitCanBeRepeated(t *testing.T) {
	t.Parallel()
	tb := tabletest.NewTable(t)
	first, second := tagFirstOfThree(t, tb)
	head := func() int64 { return tabletest.State(t, tb).Snapshot() }
	repeat := func(requirements table.Requirements, updates ...any) {
		t.Helper()
		tabletest.RequireOK(t, commitIf(t, tb, requirements, updates...))
		tabletest.RequireOK(t, commitIf(t, tb, requirements, updates...))

		copied := tabletest.CopyMore(t, tb).Snapshot()
		tabletest.RequireOK(t, commitIf(t, tb, requirements, updates...))
		if head() != copied {
			t.Error("the repeat has moved main")
		}
	}

	repeat(refAt("tag", 0), tabletest.SetRef("tag", "tag", first), tabletest.SetProperty("owner", "a"))
	repeat(refAt("audit", 0), tabletest.SetRef("audit", "branch", first))
	repeat(refAt("audit", first), tabletest.SetRef("audit", "branch", second))
	repeat(refAt("renamed", 0), tabletest.RemoveRef("audit"), tabletest.SetRef("renamed", "branch", second))
	repeat(refAt("tag", first), tabletest.RemoveRef("tag"))
	repeat(nil, tabletest.RemoveRef("report"), tabletest.RemoveSnapshot(first))
	repeat(refAt("main", head()), tabletest.SetProperty("owner", "b"))
	repeat(refAt("main", head()), tabletest.JSONObject{"action": "remove-properties", "removals": []string{"owner"}})
	repeat(refAt("main", head()), tabletest.SetStatistics(second, tb.Chain.Location+"/metadata/a.stats"))
	repeat(nil, tabletest.OnMain(tabletest.NextSnapshot(tabletest.State(t, tb), 7))...)

	main := tabletest.SetRef("main", "branch", head())
	main["min-snapshots-to-keep"] = 50
	repeat(refAt("main", head()), main)
}

func TestACommitCanBeRepeatedAfterItsSnapshotHasExpired(t *testing.T) {
	t.Parallel()
	tb, _ := tabletest.Appended(t)
	c := tabletest.Stage(t, tb, tabletest.Overwrite(tb, t, tabletest.CurrentFiles(t, tb).Data[0][:1],
		tabletest.Put(t, tb, 0, 2, 100)))
	tabletest.RequireOK(t, c.Send())
	for range 5 {
		tabletest.CopyMore(t, tb)
		tabletest.ExpireAsWorker(t, tb, 2)
	}

	tabletest.RequireOK(t, c.Send())
	tabletest.RequireOffsets(t, tb, tabletest.Sequence(2, 350))
}

func TestCommitsThatResembleARepeatConflict(t *testing.T) {
	t.Parallel()
	tb := tabletest.NewTable(t)
	first, second := tagFirstOfThree(t, tb)
	same := tabletest.SetRef("report", "tag", first)
	expiring := tabletest.SetRef("report", "tag", first)
	expiring["max-ref-age-ms"] = 1000
	main := tabletest.SetRef("main", "branch", second)
	main["min-snapshots-to-keep"] = 50

	for name, err := range map[string]error{
		"another snapshot":     commitIf(t, tb, refAt("report", 0), tabletest.SetRef("report", "tag", second)),
		"another type":         commitIf(t, tb, refAt("report", 0), tabletest.SetRef("report", "branch", first)),
		"another age":          commitIf(t, tb, refAt("report", 0), expiring),
		"a further update":     commitIf(t, tb, refAt("report", 0), same, tabletest.SetProperty("owner", "a")),
		"no update":            commitIf(t, tb, refAt("main", first)),
		"a moved tag":          commitIf(t, tb, refAt("report", second), tabletest.RemoveRef("report")),
		"another ref":          commitIf(t, tb, refAt("audit", first), same),
		"an unknown snapshot":  commitIf(t, tb, refAt("main", 7), same),
		"another table":        commitIf(t, tb, table.Requirements{table.AssertTableUUID(uuid.New())}, same),
		"another schema":       commitIf(t, tb, table.Requirements{table.AssertCurrentSchemaID(9)}, same),
		"a rollback":           commitIf(t, tb, refAt("main", second), tabletest.SetRef("main", "branch", first)),
		"an overtaken setting": commitIf(t, tb, refAt("main", second), main),
	} {
		if !errors.Is(err, chain.ErrConflict) {
			t.Errorf("%s: %v, want a conflict", name, err)
		}
	}
}
