package upgrade

import (
	"slices"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/test/harness"
)

func TestMembersOfEarlierReleasesMustAllStopFirst(t *testing.T) {
	for version, commit := range map[string]string{
		"0.4.0": harness.Format4, "0.5.0": harness.Format5, "0.6.0": harness.Format6, "0.7.0": harness.Format7,
	} {
		t.Run(version, func(t *testing.T) {
			cluster, l := startMembers(t, commit)
			if version != "0.4.0" {
				l.addFormat5Topic(t, cluster.Seeds())
			}
			l.exercise(t)
			if version >= "0.6.0" {
				harness.Command(t, "backup", "create", t.TempDir(), "--korvet.redis.data-dir="+cluster.Machines[0].DataDir, l.tier)
			}

			// The refused machine can return to its release.
			m := cluster.Machines[0]
			m.Stop()
			m.Install(harness.Binary(t))
			requireRefusedStart(t, m.Broker, "still running: member 1 at "+cluster.Addresses[1]+" with korvet "+version, stopAll)
			m.Install(cluster.Binary)
			m.Launch()
			cluster.AwaitHealthy()

			for _, m := range cluster.Machines {
				m.Stop()
				m.Install(harness.Binary(t))
			}
			for _, m := range cluster.Machines {
				m.Launch()
			}
			cluster.AwaitHealthy()
			l.exercise(t)

			if out := harness.Command(t, append([]string{"upgrade"}, cluster.Settings...)...); !strings.Contains(out, "from 8 to 9") {
				t.Errorf("korvet upgrade: %s", out)
			}
			finishWithoutLoss(t, cluster, l)
		})
	}
}

// startMembers starts a release's replicated cluster, and a load on it.
func startMembers(t *testing.T, commit string) (*harness.Peers, *load) {
	old := oldRelease(t, commit)
	tier := "--korvet.storage.remote.path=file://" + t.TempDir()
	cluster := harness.NewPeers(t, 3)
	cluster.Binary = old
	cluster.Start(tier, secondTicks)

	l := startLoad(t, cluster.Seeds())
	l.tier = tier
	return cluster, l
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
