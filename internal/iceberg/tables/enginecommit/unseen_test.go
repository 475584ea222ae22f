package enginecommit_test

import (
	"errors"
	"testing"

	"github.com/apache/iceberg-go/table"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/enginecommit"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/tabletest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/validate"
)

// overwriteAll replaces the files that partition 0 has now, as Spark does whichever snapshot it has read.
func overwriteAll(t *testing.T, tb *tables.Table, turns *validate.Turns, by manifest.Added) error {
	t.Helper()
	tx := tabletest.NewEngineWith(t, tb, turns).NewTransaction()
	tabletest.RequireOK(t, tabletest.Overwrite(tb, t, tabletest.CurrentFiles(t, tb).Data[0], by)(tx))
	_, err := tx.Commit(t.Context())
	return err
}

func TestAnOverwriteThatDropsRowsCopiedWhileItRanIsAConflict(t *testing.T) {
	t.Parallel()
	for _, merged := range []bool{false, true} {
		tb, _ := tabletest.Appended(t)
		turns := validate.NewTurns(64 << 20)
		read := tabletest.Put(t, tb, 0, 0, 300)
		tabletest.CopyMore(t, tb)
		if merged {
			rules := tabletest.MergeRules(1 << 20)
			rules.MinFiles = 2
			tabletest.MustMerge(t, tb, rules)
		}

		for range 2 { // The engine retries by itself.
			if err := overwriteAll(t, tb, turns, read); !errors.Is(err, chain.ErrConflict) {
				t.Fatalf("got %v, want a conflict", err)
			}
		}
		tabletest.CopyMore(t, tb)
		if err := overwriteAll(t, tb, turns, tabletest.Put(t, tb, 0, 0, 310)); !errors.Is(err, chain.ErrConflict) {
			t.Fatalf("a repeated statement that was overtaken too: %v, want a conflict", err)
		}
		tabletest.RequireOffsets(t, tb, tabletest.Sequence(0, 320))

		// This statement began after the conflict, so it drops the last rows on purpose.
		tabletest.RequireOK(t, overwriteAll(t, tb, turns, tabletest.Put(t, tb, 0, 0, 300)))
		tabletest.RequireOffsets(t, tb, tabletest.Sequence(0, 300))
	}
}

func TestAnOverwriteThatKeepsRowsOfTheLastCopyIsAccepted(t *testing.T) {
	t.Parallel()
	tb, _ := tabletest.Appended(t)
	tabletest.CopyMore(t, tb)
	tabletest.RequireOK(t, overwriteAll(t, tb, validate.NewTurns(64<<20), tabletest.Put(t, tb, 0, 50, 305)))
	tabletest.RequireOffsets(t, tb, tabletest.Sequence(50, 305))
}

func TestAProtectedTableCanBeRewrittenButLosesNoRow(t *testing.T) {
	t.Parallel()
	tb, _ := tabletest.Appended(t)
	data := tabletest.CurrentFiles(t, tb).Data[0]
	protected := errors.New("protected")
	apply := func(change func(*table.Transaction) error) error {
		request := enginecommit.Request{Updates: tabletest.Stage(t, tb, change).Updates, RefuseDeletes: protected}
		_, err := enginecommit.Apply(t.Context(), tb, validate.NewTurns(64<<20), request)
		return err
	}

	for name, change := range map[string]func(*table.Transaction) error{
		"copy-on-write": tabletest.Overwrite(tb, t, data[:1], tabletest.Put(t, tb, 0, 1, 100)),
		"merge-on-read": tabletest.PositionDeletes(t, tb, data[0], 7),
	} {
		if err := apply(change); !errors.Is(err, protected) || !errors.Is(err, validate.ErrRefused) {
			t.Errorf("%s: %v, want a refusal", name, err)
		}
	}
	tabletest.RequireOK(t, apply(tabletest.Overwrite(tb, t, data[:2], tabletest.Put(t, tb, 0, 0, 200))))
	tabletest.RequireOffsets(t, tb, tabletest.Sequence(0, 300))
}

func TestARewriteWithoutRowsThatWereDeletedBeforeIsAccepted(t *testing.T) {
	t.Parallel()
	tb, _ := tabletest.Appended(t)
	tabletest.CopyMore(t, tb)
	last := tabletest.CurrentFiles(t, tb).Data[0][3]
	tabletest.RequireOK(t, tabletest.Stage(t, tb, tabletest.PositionDeletes(t, tb, last, tabletest.Sequence(0, 10)...)).Send())
	tabletest.RequireOK(t, overwriteAll(t, tb, validate.NewTurns(64<<20), tabletest.Put(t, tb, 0, 0, 300)))
}
