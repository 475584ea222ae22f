package stores

import (
	"strings"
	"testing"
	"time"
)

func TestTheClusterOutlivesAGarageThatStops(t *testing.T) {
	outliveGarage(t, func(s *site) { s.a.run(t, "kill -KILL $(cat garage.pid)") })
}

func TestTheClusterOutlivesAGarageThatHangs(t *testing.T) {
	outliveGarage(t, func(s *site) {
		s.a.run(t, "kill -STOP $(cat garage.pid)")

		// The other nodes stall until they have given it up.
		for _, m := range []*machine{s.b, s.c} {
			m.await(t, "garage -c store/garage.toml status | grep 'FAILED NODES'")
		}
	})
}

func TestTheClusterOutlivesAGarageThatTheWatchdogEnds(t *testing.T) {
	outliveGarage(t, func(s *site) {
		s.addScript(t, "systemctl", "#!/bin/sh\nkill -s $3 $(cat $4.pid)\n")
		steps := section(t, storeGuide, "Before production")
		s.a.write(t, "watchdog", steps.Next(t, "systemctl kill -s"))
		s.a.start(t, "sh watchdog")

		s.a.run(t, "kill -STOP $(cat garage.pid)")
		s.a.await(t, "grep zombie /proc/$(cat garage.pid)/status") // It is reaped only when the test ends.
	})
}

// outliveGarage checks that everything on the machine a still works after a fault of its Garage.
func outliveGarage(t *testing.T, fault func(*site)) {
	s := newSite(t)
	s.setUpStore(t)
	s.setUpCluster(t)
	job := s.newJob("events", s.servers()...)
	s.a.run(t, "korvet topics create events --table json --partitions 6")
	job.Produce(t, 2*redisMemory)

	began := time.Now()
	fault(s)
	t.Logf("the fault took %v", time.Since(began))

	job.Produce(t, 4*redisMemory) // Even compressed, this does not fit without further copies.
	job.Verify(t)
	s.laptop.checkTable(t, job) // The broker on a serves the files.
	s.a.run(t, "korvet tables verify events")
	s.a.await(t, "korvet doctor | tee /dev/stderr | grep 'this endpoint fails'")

	// As in the recipe for an erasure, the key comes from korvet.yml.
	deleted := s.a.run(t, "cd cluster/a; korvet sql --csv 'DELETE FROM korvet.events WHERE n = 7; "+
		"SELECT count(*) AS kept FROM korvet.events WHERE n IN (7, 8)'")
	if !strings.HasSuffix(deleted, "kept\n1\n") {
		t.Errorf("after the DELETE: %s", deleted)
	}
}
