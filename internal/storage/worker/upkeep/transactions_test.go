package upkeep_test

import (
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/iceberg/tables/commit"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/storage/worker/workertest"
)

// A consumer among these offsets would be reset, and could skip the rows that follow.
func TestRetentionKeepsOmittedOffsetsBeforeYoungRows(t *testing.T) {
	t.Run("markers and aborted records", func(t *testing.T) { retainBeforeYoungRows(t, true) })
	t.Run("deleted or lost records", func(t *testing.T) { retainBeforeYoungRows(t, false) })
}

func retainBeforeYoungRows(t *testing.T, transactional bool) {
	p := newTieredPart(t, map[string]string{"retention.ms": workertest.Hours(2)})
	p.copied(10, 3*time.Hour)
	p.Next += 5
	s, err := p.table.State(t.Context())
	if err == nil {
		_, err = commit.Append(t.Context(), p.table, s, 0, []manifest.Added{{End: p.Next, Transactional: transactional}})
	}
	if err != nil {
		t.Fatal(err)
	}
	p.copied(10, time.Minute)
	for range 2 {
		p.Tick()
		p.maintainer.Wait()
		p.ExpectOffsets(10, 25, 25)
	}
}
