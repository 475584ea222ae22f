package backup

import (
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/test/harness"
)

// backUpYoungTable returns the location of a backup whose table has three versions and no copied record. The broker
// runs the given binary, or the current one if that is empty.
func backUpYoungTable(t *testing.T, binary string) string {
	s := newSite(t).startBinary(binary)
	s.client("topics", "create", "fares", "--partitions", "1", "--table", "json")
	for _, value := range []string{`{"n":0}`, `{"n":1,"price":8}`} { // Each query adds a column.
		must(t, s.kafka().ProduceSync(t.Context(), &kgo.Record{Topic: "fares", Value: []byte(value)}).FirstErr())
		s.queryFares()
	}
	if !s.hasVersion(3) {
		t.Fatal("the queries have not added versions")
	}

	target := t.TempDir()
	s.backUp(target)
	s.broker.Stop()
	return target
}

func (s *site) queryFares() {
	s.Helper()
	if status, body := s.broker.Get("/iceberg/v1/namespaces/korvet_live/tables/fares"); status != http.StatusOK {
		s.Fatalf("load the live table: %d %s", status, body)
	}
}

func (s *site) hasVersion(n int) bool {
	found, err := filepath.Glob(fmt.Sprintf("%s/tier/korvet/fares-*/metadata/v%d.*", s.dir, n))
	must(s, err)
	return len(found) > 0
}

// expectHealthyFares has the records copied, reads them from the table, and takes a backup.
func (s *site) expectHealthyFares() {
	s.Helper()
	s.client("topics", "alter", "fares", "--config", "remote.storage.iceberg.target.lag.ms=1000",
		"--config", "local.retention.ms=1")
	s.awaitCopy("fares")
	if got := s.read("fares", 1); !slices.Equal(got, []int64{0, 1}) {
		s.Errorf("consumers get %v", got)
	}

	s.run("tables", "verify", "fares")
	s.backUp(s.TempDir())
	if s.hasVersion(1) {
		s.Error("the table has a version 1 below its restored version")
	}
}

func TestARestoredTableWithoutCopiesKeepsItsVersions(t *testing.T) {
	s := newSite(t).restore(backUpYoungTable(t, "")).start()
	s.queryFares()
	s.expectHealthyFares()
}

func TestATableThatAReleaseBeganAgainIsRepaired(t *testing.T) {
	release := harness.Release(t, harness.Format7)
	s := newSite(t, quick...).restore(backUpYoungTable(t, release)).startBinary(release)
	eventually(t, func() error {
		if !s.hasVersion(1) {
			return errors.New("the release has not damaged the table")
		}
		return nil
	})
	s.broker.Stop()

	s.start().expectFailure("korvet tables repair", "backup", "create", t.TempDir())
	s.run("tables", "repair")
	s.expectHealthyFares()
}
