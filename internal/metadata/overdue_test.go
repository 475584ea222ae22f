package metadata

import (
	"slices"
	"testing"
	"time"
)

func TestASilentBrokerIsOverdueOnlyAfterAFailover(t *testing.T) {
	o := runningObserver(t)
	requireOverdue := func(when string, want ...int32) {
		t.Helper()
		if got := o.Cluster.Overdue(); !slices.Equal(got, want) {
			t.Errorf("%s: %v are overdue, want %v", when, got, want)
		}
	}

	o.pass(5 * time.Second)
	requireOverdue("during the outage")

	o.logServers = "promoted"
	requireOverdue("after the failover", 1, 2)

	o.tick(1)
	requireOverdue("after a heartbeat of 1", 2)

	o.pass(10 * time.Second)
	requireOverdue("while it is cut off")
}
