package peers

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/korvet-io/korvet/internal/peers/election"
)

func TestADiskFailsWhileItsProbeHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		thawed := make(chan diskHealth)
		var failing atomic.Bool
		probe := func() diskHealth { return <-thawed }
		go watchDisk(t.Context(), probe, func(d diskHealth) { failing.Store(d.health == election.DiskFailing) })

		time.Sleep(hangLimit - probeInterval/2)
		if failing.Load() {
			t.Error("a busy disk counts as failing")
		}

		time.Sleep(probeInterval)
		if !failing.Load() {
			t.Error("a disk that hangs does not count as failing")
		}

		close(thawed)
		synctest.Wait()
		if failing.Load() {
			t.Error("the disk still fails after its write has ended")
		}
	})
}
