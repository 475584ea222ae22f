package upkeep_test

import (
	"testing"

	"github.com/korvet-io/korvet/internal/storage/worker/tiertest"
	"github.com/korvet-io/korvet/internal/storage/worker/upkeep"
)

func TestRowsLeaveTheTableOnlyForATrimThatTheReplicasHave(t *testing.T) {
	tiers, pair := tiertest.WithReplica(t)
	r := newRigOn(tiers, nil)
	r.copySegments(3, 10)
	r.Storage.Maintainer.(*upkeep.Maintainer).Replicas = pair.Replicas()

	r.deleteRecords(r.part, 10)
	r.ticks(2)
	r.expectRows(r.part, 10, 30)

	pair.Cut()
	r.deleteRecords(r.part, 20)
	r.Tick()
	r.Tick()
	r.expectRows(r.part, 10, 30)
	if r.failures == 0 {
		t.Error("no failure is reported")
	}
}
