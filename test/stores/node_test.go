package stores

import (
	"strings"
	"testing"
	"time"
)

func TestTheClusterOutlivesOneGarageProcess(t *testing.T) {
	for _, signal := range []string{"KILL", "STOP"} {
		t.Run(signal, func(t *testing.T) {
			s := newSite(t)
			s.setUpStore(t)
			s.setUpCluster(t)
			job := s.newJob("events", s.servers()...)
			s.a.run(t, "korvet topics create events --table json --partitions 6")
			job.Produce(t, redisMemory)

			s.a.run(t, "kill -"+signal+" $(cat garage.pid)")
			began := time.Now()

			rate := job.Produce(t, redisMemory) // It does not fit without further copies.
			job.Verify(t)
			s.laptop.checkTable(t, job) // The broker on a serves the files.
			t.Logf("producers paused for %v, and all was read after %v", rate.LongestPause, time.Since(began))

			s.a.run(t, "korvet tables verify events")
			s.a.await(t, "(korvet doctor || true) | tee /dev/stderr | grep 'this endpoint fails'")

			// As in the recipe for an erasure, the key comes from korvet.yml.
			deleted := s.a.run(t, "korvet sql --csv 'DELETE FROM korvet.events WHERE n = 7; "+
				"SELECT count(*) AS kept FROM korvet.events WHERE n IN (7, 8)'")
			if !strings.HasSuffix(deleted, "kept\n1\n") {
				t.Errorf("after the DELETE: %s", deleted)
			}
		})
	}
}
