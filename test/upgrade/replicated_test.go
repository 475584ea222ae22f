package upgrade

import (
	"slices"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/test/harness"
)

// The primary goes first, so that the old release elects its successor and a new member follows an old one. The next
// primary goes second, so that the election is between an old member and a new one.
func TestFormat4MembersAreUpgradedOneByOneUnderLoad(t *testing.T) {
	old := oldRelease(t, harness.Format4)
	tier := "--korvet.storage.remote.path=file://" + t.TempDir()
	cluster := harness.NewPeers(t, 3)
	cluster.Binary = old
	cluster.Start(tier, secondTicks)
	upgrade := slices.Concat([]string{"upgrade"}, cluster.Settings)
	l := startLoad(t, cluster.Seeds())
	l.exercise(t)

	for waiting := slices.Clone(cluster.Machines); len(waiting) > 0; {
		out, err := run(t, harness.Binary(t), upgrade...)
		if err == nil || !strings.Contains(out, "does not support storage format 5") {
			t.Fatalf("korvet upgrade with %d old members: error %v, output %s", len(waiting), err, out)
		}

		next := max(slices.Index(waiting, cluster.Primary()), 0)
		waiting[next].Upgrade()
		waiting = slices.Delete(waiting, next, next+1)
		cluster.AwaitHealthy()
		l.exercise(t)
	}

	if out := harness.Command(t, upgrade...); !strings.Contains(out, "from 4 to 5") {
		t.Errorf("korvet upgrade: %s", out)
	}
	needsFormat5 := &harness.Job{Seeds: cluster.Seeds(), Topic: "years", Partitions: 3, Value: order}
	needsFormat5.Create(t, "remote.storage.enable=true", topicconfig.TableRetention+"=-1")
	l.jobs = append(l.jobs, needsFormat5)
	l.exercise(t)

	l.finish(t)
	if status := cluster.AwaitHealthy(); status.LossEpoch != 0 {
		t.Errorf("the cluster reports a loss: %+v", status)
	}
}
