package replicated

import (
	"testing"

	"github.com/korvet-io/korvet/test/harness"
)

func TestLargeRecordsSurviveTheLossOfThePrimary(t *testing.T) {
	slow(t)
	p := harness.StartPeers(t, 3, "--korvet.redis.child-maxmemory=512MB")
	job := harness.LargeJob(p.Seeds(), "scans", 28<<20)
	job.Create(t, "max.message.bytes=31457280")
	job.Produce(t, 100<<20)

	lost := p.Primary()
	lost.Crash()
	job.Produce(t, 80<<20)
	job.Verify(t)

	lost.Restart()
	p.AwaitHealthy()
	requireNoLoss(t, p)
}
