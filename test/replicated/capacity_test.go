package replicated

import (
	"testing"

	"github.com/korvet-io/korvet/test/harness"
)

func TestAClusterWithoutAStoreSaysHowMuchItHolds(t *testing.T) {
	slow(t)
	p := harness.StartPeers(t, 3, "--korvet.redis.child-maxmemory=100MB")

	const notice = "must fit in 91 MiB of Redis's memory"
	for _, m := range p.Machines {
		eventually(t, func() error { return contains(m.Logs(), notice) })
	}

	m := p.Machines[0]
	onMachine(t, m).await("doctor", 0, notice)
	awaitPage(t, m, "/", `id="capacity">91`, "no object store")
	awaitPage(t, m, "/api/v1/cluster", `"capacity_bytes"`, "95420416")
}
