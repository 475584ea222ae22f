package upgrade

import (
	"slices"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/test/harness"
)

func TestFormat4MembersAreUpgradedOneByOneUnderLoad(t *testing.T) {
	cluster, l := startMembers(t, harness.Format4)
	upgrade := slices.Concat([]string{"upgrade"}, cluster.Settings)
	l.exercise(t)

	upgradeMembers(t, cluster, l, func() {
		out, err := run(t, harness.Binary(t), upgrade...)
		if err == nil || !strings.Contains(out, "does not support storage format 9") {
			t.Fatalf("korvet upgrade with old members: error %v, output %s", err, out)
		}
	})

	if out := harness.Command(t, upgrade...); !strings.Contains(out, "from 4 to 9") {
		t.Errorf("korvet upgrade: %s", out)
	}
	l.addFormat5Topic(t, cluster.Seeds())
	l.exercise(t)

	finishWithoutLoss(t, cluster, l)
}

// startMembers starts a release's replicated cluster, and a load on it.
func startMembers(t *testing.T, commit string) (*harness.Peers, *load) {
	old := oldRelease(t, commit)
	tier := "--korvet.storage.remote.path=file://" + t.TempDir()
	cluster := harness.NewPeers(t, 3)
	cluster.Binary = old
	cluster.Start(tier, secondTicks)
	return cluster, startLoad(t, cluster.Seeds())
}

// upgradeMembers upgrades the primary first, so that the old release elects its successor and a new member follows an old
// one. The next primary goes second, so that the election is between an old member and a new one.
func upgradeMembers(t *testing.T, cluster *harness.Peers, l *load, beforeEach func()) {
	for waiting := slices.Clone(cluster.Machines); len(waiting) > 0; {
		beforeEach()

		next := max(slices.Index(waiting, cluster.Primary()), 0)
		waiting[next].Upgrade()
		waiting = slices.Delete(waiting, next, next+1)
		cluster.AwaitHealthy()
		l.exercise(t)
	}
}

// addFormat5Topic adds a topic whose table is clustered and outlives its log.
func (l *load) addFormat5Topic(t *testing.T, seeds []string) {
	job := &harness.Job{Seeds: seeds, Topic: "years", Partitions: 3, Value: order}
	settings := append(strings.Fields(coldSettings), topicconfig.TableRetention+"=-1", "remote.storage.iceberg.cluster.by=key")
	job.Create(t, settings...)
	l.jobs = append(l.jobs, job)
}

func finishWithoutLoss(t *testing.T, cluster *harness.Peers, l *load) {
	l.finish(t)
	if status := cluster.AwaitHealthy(); status.LossEpoch != 0 {
		t.Errorf("the cluster reports a loss: %+v", status)
	}
}
