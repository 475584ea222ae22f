package metadata

import (
	"slices"
	"testing"
	"time"
)

func TestBrokersStayKnownAfterTheyDieOrLeave(t *testing.T) {
	o := runningObserver(t)
	requireAbsences := func(when string, want ...float64) {
		t.Helper()
		var got []float64
		for _, n := range o.Cluster.Known() {
			got = append(got, n.Absence.Seconds())
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: absent for %v s, want %v", when, got, want)
		}
	}

	o.redis.Do("HDEL", "korvet:broker:nodes", "1")
	for range 5 {
		o.tick()
	}
	requireAbsences("10 s after 1 left and 2 fell silent", 0, 10, 4)

	o.pass(time.Minute)
	requireAbsences("during an outage", 0, 10, 4)

	o.tick(1, 2)
	requireAbsences("after their return", 0, 0, 0)
}
