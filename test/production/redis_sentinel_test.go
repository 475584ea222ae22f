package production

import (
	"net"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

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

func TestBrokerReportsThatTheOnlyReplicaWasPromoted(t *testing.T) {
	p := startTopology(t, harness.Profile{Topology: harness.Sentinel, Replicas: 1})
	job := &harness.Job{Seeds: p.Seeds(), Topic: "events", Partitions: 1, Value: hexValues(100)}
	job.Create(t)
	client, old := manualClient(t, p.Seeds(), kgo.RequestRetries(0)), p.Deployment.Primary("")
	old.Kill()
	job.Produce(t, 1000)
	const setting = "korvet.redis.min-replicas"
	awaitPage(t, p.Brokers[0], "/readyz", setting, true)
	if out, _ := checkRedis(t, p.Settings...); !strings.Contains(out, setting) {
		t.Errorf("redis check does not name %s:\n%s", setting, out)
	}
	if r, err := kadm.NewClient(client).CreateTopic(t.Context(), 1, 1, nil, "refused"); !strings.Contains(r.ErrMessage, "replicas") {
		t.Errorf("creating a topic: %v, %q", err, r.ErrMessage)
	}
	old.Restart()
	host, port, _ := net.SplitHostPort(p.Deployment.Primary("").Announced())
	old.Text("REPLICAOF", host, port) // Sentinel would take ten seconds
	awaitPage(t, p.Brokers[0], "/readyz", setting, false)
	redistest.Eventually(t, "a commit", func() bool { return commitOffset(t, client, "g", job.Topic, 1) == nil })
	job.Verify(t)
}
