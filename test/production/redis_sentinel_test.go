package production

import (
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

// After SENTINEL FAILOVER the old primary keeps accepting writes, and nothing on its connections shows the switch.
func TestSentinelSwitchClosesEveryConnectionToTheOldPrimary(t *testing.T) {
	p := startTopology(t, harness.Profile{Topology: harness.Sentinel})
	load := startTrickle(t, p, "events", []string{"min.insync.replicas=2"})
	load.checkProgress()
	old := p.Deployment.Primary("")
	old.Do("ACL", "SETUSER", "default", "-slaveof", "-replicaof") // so that Sentinel never demotes it
	p.Deployment.Failover("")
	redistest.Eventually(t, "the broker to leave the old primary", func() bool {
		clients := old.Text("CLIENT", "LIST", "TYPE", "normal")
		return strings.Count(clients, "\n") == 1+strings.Count(clients, "name=sentinel-")
	})
	load.checkProgress()
	load.finish()
	if out, _ := checkRedis(t, p.Settings...); !strings.Contains(out, "Redis at "+p.Deployment.Primary("").Announced()) {
		t.Errorf("redis check does not name the new primary:\n%s", out)
	}
}

func TestSentinelReplacesAFrozenPrimaryWithoutLoss(t *testing.T) {
	p := startTopology(t, harness.Profile{Topology: harness.Sentinel, Brokers: 2})
	checkProgress, finish := trickleLayouts(t, p)
	checkProgress()
	p.Deployment.(*redistest.Sentinel).Sentinels[0].Kill()
	replacePrimary(p.Deployment, "", (*redistest.Server).Pause, (*redistest.Server).Resume)
	checkProgress()
	finish()
}
