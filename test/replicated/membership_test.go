package replicated

import (
	"net"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/korvet-io/korvet/internal/peers"
	"github.com/korvet-io/korvet/test/harness"
)

// stopForResize stops the followers one by one and then the primary. It sets the followers' data aside, and returns the
// primary's data directory and the last follower's copy.
func stopForResize(t *testing.T, p *harness.Peers, afterFirstStop func()) (primaryDir, lastCopy string) {
	primary := p.Machines[p.AwaitHealthy().Primary]
	followers := slices.DeleteFunc(slices.Clone(p.Machines), func(m *harness.Machine) bool { return m == primary })

	for i, m := range followers {
		m.Stop()
		lastCopy = filepath.Join(t.TempDir(), "aside")
		must(t, os.Rename(m.DataDir, lastCopy))
		if i == 0 {
			afterFirstStop()
		}
	}
	primary.Stop()
	return primary.DataDir, lastCopy
}

// beginFrom starts a new cluster whose last machine has the data directory of an earlier cluster's member.
func beginFrom(t *testing.T, dataDir string, size int) *harness.Peers {
	must(t, os.RemoveAll(peers.Dir(dataDir)))

	p := harness.NewPeers(t, size)
	for id := range size {
		dir := dataDir
		if id < size-1 {
			dir = t.TempDir()
		}
		p.Machines[id] = p.NewMachine(id, dir)
		p.Machines[id].Launch()
	}
	p.AwaitHealthy()
	return p
}

func TestResizingSurvivesTheLossOfThePrimarysDisk(t *testing.T) {
	slow(t)
	three := harness.StartPeers(t, 3)
	tr := startTraffic(t, three.Seeds(), "events")
	var recheckOn func(*harness.Peers)
	primaryDir, lastCopy := stopForResize(t, three, func() {
		tr.awaitProgress() // These records are on only two disks.
		run := tr.finish()
		recheckOn = func(p *harness.Peers) { recheck(t, p.Seeds(), "events", run) }
	})

	must(t, os.RemoveAll(primaryDir))
	five := beginFrom(t, lastCopy, 5)
	recheckOn(five)

	primaryDir, _ = stopForResize(t, five, func() {})
	recheckOn(beginFrom(t, primaryDir, 3))
}

func TestAMemberWithAnothersAdvertisedAddressIsNotReady(t *testing.T) {
	slow(t)
	p := harness.StartPeers(t, 3)
	host, port, err := net.SplitHostPort(p.Machines[0].Addr)
	must(t, err)

	p.Machines[2].Stop()
	copied := p.NewMachine(2, p.Machines[2].DataDir,
		"--korvet.broker.advertised-host="+host, "--korvet.broker.advertised-port="+port)
	copied.Launch()

	awaitRefusal(t, copied, "broker 0 also advertises "+p.Machines[0].Addr)
	onMachine(t, p.Machines[0]).await("doctor", 0, "broker 2 takes no partitions")
	startTraffic(t, p.Seeds()[:2], "events").finish()
}
