package replicated

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/test/harness"
)

// fullCopiesReceived counts the copies of all data that a machine's Redis has begun.
func fullCopiesReceived(t *testing.T, m *harness.Machine) int {
	log, err := os.ReadFile(filepath.Join(m.DataDir, "redis.log"))
	must(t, err)
	return strings.Count(string(log), "Full resync from")
}

func TestARestartedFollowerCopiesOnlyWhatItMissed(t *testing.T) {
	slow(t)
	p := harness.StartPeers(t, 3)
	tr := startTraffic(t, p.Seeds(), "events")
	m := p.Machines[(p.Primary().ID+1)%3]
	before := fullCopiesReceived(t, m)

	m.Stop()
	tr.awaitProgress()
	m.Launch()
	m.AwaitReady()
	requireNoLoss(t, p)
	if after := fullCopiesReceived(t, m); before == 0 || after != before {
		t.Errorf("%d full copies before the restart, and %d after it", before, after)
	}

	p.Primary().Crash() // The election needs the restarted member.
	tr.awaitProgress()
	tr.finish()
}

func TestAMemberRejoinsWithoutItsAppendOnlyFile(t *testing.T) {
	slow(t)
	p := harness.StartPeers(t, 3)
	tr := startTraffic(t, p.Seeds(), "events")
	m := p.Primary()

	m.Stop()
	for _, name := range []string{"appendonlydir", "appendonly.aof"} {
		must(t, os.RemoveAll(filepath.Join(m.DataDir, name)))
	}
	m.Launch()
	m.AwaitReady()

	requireNoLoss(t, p)
	tr.finish()
}
