package faults

import (
	"context"
	"testing"
	"time"

	"github.com/korvet-io/korvet/test/harness"
)

const (
	peerDiskBytes = 2 << 30
	// lowDiskBytes is less than the reserve of such a disk, and lasts Redis for minutes.
	lowDiskBytes = 128 << 20
	// slowLookup is twice the time that a member has to answer another.
	slowLookup = 4 * time.Second
	// slowLinkKbit carries a member's reports, but not the soak's records.
	slowLinkKbit = 1000
)

// site is a replicated cluster whose machines have their own disks, links and names.
type site struct {
	*harness.Peers
	network *harness.Network
	names   *harness.NameServer
	disks   []*harness.Disk
}

func newSite(t testing.TB) *site {
	s := &site{network: harness.NewNetwork(t, peerCount)}
	s.names = s.network.ServeNames(peerCount)
	s.Peers = harness.NewPeersOn(t, s.network, peerCount)
	for range peerCount {
		s.disks = append(s.disks, harness.NewDisk(t, peerDiskBytes))
	}
	return s
}

// start returns when all machines are healthy. args go to each `korvet server`.
func (s *site) start(args ...string) {
	for id, disk := range s.disks {
		s.Machines[id] = s.NewMachine(id, disk.DataDir(), args...)
		s.Machines[id].Launch()
	}
	s.AwaitHealthy()
}

// sicknesses returns the faults with which a machine goes on running.
func (s *site) sicknesses() []peerFault {
	return []peerFault{
		{"disk-hangs", keepsData, s.hangDisk},
		{"disk-low", keepsData, s.drainDisk},
		{"disk-full", removesData, s.fillDisk}, // A follower's Redis exits with writes that it could not store.
		{"stale-name", keepsData, s.restartWithStaleName},
		{"slow-names", keepsData, s.restartWithSlowNames},
		{"slow-follower", keepsData, s.slowDownFollower},
	}
}

func (s *site) hangDisk(m *harness.Machine) func() { return s.disks[m.ID].Hang() }

func (s *site) drainDisk(m *harness.Machine) func() { return s.disks[m.ID].Fill(lowDiskBytes) }

func (s *site) fillDisk(m *harness.Machine) func() { return s.disks[m.ID].Fill(0) }

func (s *site) restartWithStaleName(m *harness.Machine) func() {
	m.Stop()
	end := s.names.Mislead(m.ID)
	m.Launch()
	return end
}

func (s *site) restartWithSlowNames(m *harness.Machine) func() {
	s.names.SetDelay(slowLookup)
	m.Stop()
	m.Launch()
	return func() { s.names.SetDelay(0) }
}

// slowDownFollower limits what a machine receives. It first makes a primary a follower, by a restart.
func (s *site) slowDownFollower(m *harness.Machine) func() {
	status, err := s.Cluster().Status(context.Background())
	if err == nil && status.Primary == m.ID {
		m.Stop()
		m.Launch()
	}
	return s.network.LimitInbound(m.ID, slowLinkKbit)
}
