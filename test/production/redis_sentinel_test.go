package production

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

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

func TestInstallationWithOneReplicaKeepsWritingAfterAFailover(t *testing.T) {
	p := startTopology(t, harness.Profile{Topology: harness.Sentinel, Replicas: 1})
	job := &harness.Job{Seeds: p.Seeds(), Topic: "events", Partitions: 1, Value: hexValues(100)}
	job.Create(t)
	job.Produce(t, 1000)
	client := manualClient(t, p.Seeds())
	strict := map[string]*string{"min.insync.replicas": new("2")}
	if _, err := kadm.NewClient(client).CreateTopic(t.Context(), 1, 1, strict, "strict"); err != nil {
		t.Fatal(err)
	}
	p.Deployment.Primary("").Kill()
	job.Produce(t, 1000)
	redistest.Eventually(t, "a commit", func() bool { return commitOffset(t, client, "g", job.Topic, 1) == nil })
	job.Verify(t)

	awaitPage(t, p.Brokers[0], "/readyz", "NOT_ENOUGH_REPLICAS from topics with min.insync.replicas of 2", true)
	produce := exec.Command(harness.Binary(t), "produce", "strict", "-b", p.Brokers[0].Addr, "--timeout", "5s")
	produce.Stdin = strings.NewReader("refused\n")
	if out, err := produce.CombinedOutput(); err == nil || !strings.Contains(string(out), "NOT_ENOUGH_REPLICAS") {
		t.Errorf("produce to a topic that needs the replica: %v\n%s", err, out)
	}
	out, _ := exec.Command(harness.Binary(t), append([]string{"cluster", "info"}, p.Settings...)...).CombinedOutput()
	if !strings.Contains(string(out), "missing") || !strings.Contains(string(out), "runs without its replica") {
		t.Errorf("cluster info does not show the missing replica:\n%s", out)
	}
}
