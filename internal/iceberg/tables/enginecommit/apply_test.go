package enginecommit_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	"github.com/korvet-io/korvet/internal/iceberg/tables/commit"
	"github.com/korvet-io/korvet/internal/iceberg/tables/enginecommit"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/tabletest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/validate"
)

func TestEnginesMaintainTheTable(t *testing.T) {
	tb, s := tabletest.Appended(t)
	files, err := tb.Files(t.Context(), s)
	if err != nil {
		t.Fatal(err)
	}
	data := files.Data[0]
	steps := []struct {
		name   string
		change func(tx *table.Transaction) error
		rows   int
	}{
		{"a rewrite of two files", func(tx *table.Transaction) error {
			return tx.NewRewrite(nil).DeleteFile(data[0].Entry).DeleteFile(data[1].Entry).
				AddDataFile(tabletest.EntryOf(t, tb, tabletest.Put(t, tb, 0, 0, 200))).Commit(t.Context())
		}, 300},
		{"a rewrite of manifests", func(tx *table.Transaction) error {
			_, err := tx.RewriteManifests(t.Context())
			return err
		}, 300},
		{"properties of its own", func(tx *table.Transaction) error {
			return tx.SetProperties(iceberg.Properties{"write.parquet.compression-codec": "gzip", "owner": "ann"})
		}, 300},
		{"a delete that rewrites a file", func(tx *table.Transaction) error {
			return tx.ReplaceDataFilesWithDataFiles(t.Context(), []iceberg.DataFile{data[2].Entry},
				[]iceberg.DataFile{tabletest.EntryOf(t, tb, tabletest.Put(t, tb, 0, 250, 299))}, nil)
		}, 249},
		{"a delete of a whole file", func(tx *table.Transaction) error {
			return tx.Delete(t.Context(), iceberg.NewAnd(iceberg.EqualTo(iceberg.Reference("partition"), int32(0)),
				iceberg.LessThan(iceberg.Reference("offset"), int64(200))), nil)
		}, 49},
		{"expiry", func(tx *table.Transaction) error {
			return tx.ExpireSnapshots(table.WithRetainLast(1), table.WithOlderThan(0), table.WithPostCommit(false))
		}, 49},
	}
	for _, step := range steps {
		if err := tabletest.CommitAsEngine(t, tb, step.change); err != nil {
			t.Fatalf("%s: %v", step.name, err)
		}
		s := tabletest.State(t, tb)
		if got := tabletest.Offsets(t, tb, s, 0); len(got) != step.rows {
			t.Errorf("%s: %d rows, want %d", step.name, len(got), step.rows)
		}
		if s.Ends[0] != 300 || s.Ends[1] != 50 || s.Fence != 1 {
			t.Errorf("%s: the table is at %+v", step.name, s)
		}
	}
	if n := len(tabletest.State(t, tb).Snapshots()); n != 1 {
		t.Errorf("%d snapshots after expiry", n)
	}
	s, err = commit.Append(t.Context(), tb, tabletest.State(t, tb), 2,
		[]manifest.Added{tabletest.Put(t, tb, 0, 300, 310)})
	if err != nil || len(tabletest.Offsets(t, tb, s, 0)) != 59 {
		t.Errorf("copying after that: %v", err)
	}
	if s.Metadata().Properties()["owner"] != "ann" {
		t.Error("the engine's property is gone")
	}
}

func TestCommitsThatChangeTheLogAreRefused(t *testing.T) {
	tb, s := tabletest.Appended(t)
	files, err := tb.Files(t.Context(), s)
	if err != nil {
		t.Fatal(err)
	}
	data := files.Data[0]
	twice := tabletest.Put(t, tb, 0, 100, 150)
	twice.Rows = 60
	changed := tabletest.SameRows(100, 200)
	changed[50].Value = []byte("another")
	update := tabletest.PutRows(t, tb, 0, changed...)
	outside := tabletest.Put(t, tb, 0, 100, 200)
	outside.Location = "file://" + t.TempDir() + "/other.parquet"
	equality := func(tx *table.Transaction) error {
		b, err := iceberg.NewDataFileBuilder(s.Metadata().PartitionSpec(), iceberg.EntryContentEqDeletes,
			tb.Chain.Location+"/data/eq.parquet", iceberg.ParquetFile,
			map[int]any{manifest.PartitionFieldID: int32(0)}, nil, nil, 1, 100)
		if err != nil {
			return err
		}
		return tx.NewRowDelta(nil).AddDeletes(b.EqualityFieldIDs([]int{2}).Build()).Commit(t.Context())
	}
	replaced := func(a manifest.Added, of ...manifest.File) func(*table.Transaction) error {
		return func(tx *table.Transaction) error {
			return tx.ReplaceDataFilesWithDataFiles(t.Context(), tabletest.EntriesOf(of),
				[]iceberg.DataFile{tabletest.EntryOf(t, tb, a)},
				nil)
		}
	}
	for name, change := range map[string]func(*table.Transaction) error{
		"an insert": func(tx *table.Transaction) error {
			return tx.AddDataFiles(t.Context(), []iceberg.DataFile{tabletest.EntryOf(t, tb,
				tabletest.Put(t, tb, 0, 300, 310))}, nil)
		},
		"an insert into another partition": func(tx *table.Transaction) error {
			return tx.AddDataFiles(t.Context(), []iceberg.DataFile{tabletest.EntryOf(t, tb,
				tabletest.Put(t, tb, 9, 0, 10))}, nil)
		},
		"a merge that adds rows":        replaced(tabletest.Put(t, tb, 0, 100, 201), data[1]),
		"an update":                     replaced(update, data[1]),
		"an offset that is there twice": replaced(twice, data[1]),
		"rows at other offsets":         replaced(tabletest.Put(t, tb, 0, 1000, 1010), data[1]),
		"a file outside the table's":    replaced(outside, data[1]),
		"deletes by equality":           equality,
		"a property of korvet's": func(tx *table.Transaction) error {
			return tx.SetProperties(iceberg.Properties{"korvet.end.0": "7"})
		},
		"korvet's property removed": func(tx *table.Transaction) error {
			return tx.RemoveProperties([]string{"korvet.topic-id"})
		},
		"metadata deleted by engines": func(tx *table.Transaction) error {
			return tx.SetProperties(iceberg.Properties{"write.metadata.delete-after-commit.enabled": "true"})
		},
		"a dropped column": func(tx *table.Transaction) error {
			return tx.UpdateSchema(true, true).DeleteColumn([]string{"key"}).Commit()
		},
		"another format version": func(tx *table.Transaction) error { return tx.UpgradeFormatVersion(3) },
	} {
		if err := tabletest.CommitAsEngine(t, tb, change); !errors.Is(err, validate.ErrRefused) {
			t.Errorf("%s: %v, want ErrRefused", name, err)
		}
	}
	if now := tabletest.State(t, tb); now.Version() != s.Version() {
		t.Errorf("version %d after nothing but refusals", now.Version())
	}
}

func TestBranchMainDoesNotGoBack(t *testing.T) {
	tb, s := tabletest.Appended(t)
	first := s.Snapshot()
	if _, err := commit.Append(t.Context(), tb, s, 1, []manifest.Added{tabletest.Put(t, tb, 0, 300, 310)}); err != nil {
		t.Fatal(err)
	}
	rollBack := func(tx *table.Transaction) error { return tx.RollbackToSnapshot(first) }
	if err := tabletest.CommitAsEngine(t, tb, rollBack); !errors.Is(err, validate.ErrRefused) {
		t.Errorf("a rollback: %v, want ErrRefused", err)
	}
	tag := func(text string) error {
		var u table.Updates
		if err := json.Unmarshal([]byte(text), &u); err != nil {
			t.Fatal(err)
		}
		_, err := enginecommit.Apply(t.Context(), tb, validate.NewTurns(64<<20), enginecommit.Request{Updates: u})
		return err
	}
	if err := tag(fmt.Sprintf(`[{"action":"set-snapshot-ref","ref-name":"audit","type":"tag","snapshot-id":%d}]`,
		first)); err != nil {
		t.Errorf("a tag: %v", err)
	}
	for _, refused := range []string{
		`[{"action":"remove-snapshot-ref","ref-name":"main"}]`,
		fmt.Sprintf(`[{"action":"remove-snapshots","snapshot-ids":[%d]}]`, tabletest.State(t, tb).Snapshot()),
		`[{"action":"set-snapshot-ref","ref-name":"main","type":"branch","snapshot-id":77}]`,
		`[{"action":"set-location","location":"file:///elsewhere"}]`,
		`[{"action":"add-snapshot","snapshot":{"snapshot-id":5,"sequence-number":99,"timestamp-ms":9999999999999,"manifest-list":"file:///x"}}]`,
		`[{"action":"assign-uuid","uuid":"9c12d441-03fe-4693-9a96-a0705ddf69c1"}]`,
	} {
		if err := tag(refused); !errors.Is(err, validate.ErrRefused) {
			t.Errorf("%s: %v, want ErrRefused", refused, err)
		}
	}
}

// Trino's expire_snapshots removes the statistics of a snapshot in the request that removes the snapshot.
func TestStatisticsOfASnapshotThatIsRemoved(t *testing.T) {
	tb, s := tabletest.Appended(t)
	first := s.Snapshot()
	if _, err := commit.Append(t.Context(), tb, s, 1, []manifest.Added{tabletest.Put(t, tb, 0, 300, 310)}); err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{
		strings.ReplaceAll(`[{"action":"set-statistics","snapshot-id":N,"statistics":{"snapshot-id":N,"statistics-path":"L/metadata/a.stats","file-size-in-bytes":9,"file-footer-size-in-bytes":4,"blob-metadata":[]}}]`, "N", fmt.Sprint(first)),
		strings.ReplaceAll(`[{"action":"remove-snapshots","snapshot-ids":[N]},{"action":"remove-statistics","snapshot-id":N}]`, "N", fmt.Sprint(first)),
	} {
		var u table.Updates
		if err := json.Unmarshal([]byte(strings.ReplaceAll(text, "L", tb.Chain.Location)), &u); err != nil {
			t.Fatal(err)
		}
		sameTable := table.Requirements{table.AssertTableUUID(tabletest.State(t, tb).Metadata().TableUUID())}
		if _, err := enginecommit.Apply(t.Context(), tb, validate.NewTurns(64<<20),
			enginecommit.Request{Requirements: sameTable, Updates: u}); err != nil {
			t.Errorf("%s: %v", text, err)
		}
	}
}
