package replicated

import (
	"testing"

	"github.com/korvet-io/korvet/internal/peers"
	"github.com/korvet-io/korvet/test/harness"
)

// fault strikes a machine, and returns what brings it back.
type fault func(m *harness.Machine) (end func())

func stop(m *harness.Machine) func() {
	m.Stop()
	return m.Launch
}

func crash(m *harness.Machine) func() {
	m.Crash()
	return m.Launch
}

func loseDisk(m *harness.Machine) func() {
	m.Crash()
	m.LoseDisk()
	return m.Launch
}

func freeze(m *harness.Machine) func() {
	m.Freeze()
	return m.Thaw
}

func reboot(m *harness.Machine) func() {
	m.Crash()
	m.LoseLastWrites(20_000)
	m.Launch()
	return func() {}
}

func killBroker(m *harness.Machine) func() {
	m.Kill9()
	return m.Launch
}

func killRedis(m *harness.Machine) func() {
	m.KillRedis()
	return func() {}
}

// requireNoLoss checks what the cluster itself has reported.
func requireNoLoss(t *testing.T, p *harness.Peers) {
	t.Helper()
	if s := p.AwaitHealthy(); s.LossEpoch != 0 {
		t.Errorf("the cluster reports a possible loss in epoch %d", s.LossEpoch)
	}
	for _, m := range p.Machines {
		m.ExpectNoRestore()
	}
}

func TestWritesGoOnWhenThePrimaryCrashes(t *testing.T) {
	t.Parallel()
	p := harness.StartPeers(t, 3)
	tr := startTraffic(t, p.Seeds(), "events")
	end := crash(p.Primary())
	tr.awaitProgress()
	end()
	requireNoLoss(t, p)
	tr.finish()
}

func TestNothingIsLostWhenOneMachineFails(t *testing.T) {
	slow(t)
	for name, faults := range map[string][]fault{
		"stopped, frozen or without its broker": {stop, freeze, killBroker},
		"without some or all of its data":       {reboot, loseDisk, killRedis},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := harness.StartPeers(t, 3)
			tr := startTraffic(t, p.Seeds(), "events")
			for _, strike := range faults {
				for _, distance := range []int{0, 1} { // the primary, and then a follower
					end := strike(p.Machines[(p.Primary().ID+distance)%3])
					tr.awaitProgress()
					end()
					p.AwaitHealthy()
				}
			}
			tr.awaitProgress()
			requireNoLoss(t, p)
			tr.finish()
		})
	}
}

// Sentinel would promote the follower that lacks the writes of the time in which it was frozen.
func TestAStaleFollowerIsNotElected(t *testing.T) {
	slow(t)
	p := harness.StartPeers(t, 3)
	tr := startTraffic(t, p.Seeds(), "events")
	stale := p.Machines[(p.Primary().ID+1)%3]
	stale.Freeze()
	p.Await("the frozen member to be missed", func(s peers.Status) bool { return s.Members[stale.ID].Role == peers.RoleUnreachable })
	tr.awaitProgress()
	end := crash(p.Primary())
	stale.Thaw()
	tr.awaitProgress()
	if p.Primary() == stale {
		t.Error("the stale follower is the primary")
	}
	end()
	requireNoLoss(t, p)
	tr.finish()
}

func TestFiveMachinesSurviveTwoFaults(t *testing.T) {
	slow(t)
	p := harness.StartPeers(t, 5)
	tr := startTraffic(t, p.Seeds(), "events")
	primary := p.Primary()
	ends := []func(){loseDisk(primary), crash(p.Machines[(primary.ID+1)%5])}
	tr.awaitProgress()
	for _, end := range ends {
		end()
	}
	requireNoLoss(t, p)
	tr.finish()
}

func TestAfterTwoCrashesOnlyAnOperatorAcceptsALoss(t *testing.T) {
	slow(t)
	p := harness.StartPeers(t, 3)
	run := startTraffic(t, p.Seeds(), "events").finish()
	primary := p.AwaitHealthy().Primary
	first, second, survivor := p.Machines[primary], p.Machines[(primary+1)%3], p.Machines[(primary+2)%3]
	second.Freeze() // so that it elects nobody in between
	first.Crash()
	second.Crash()
	awaitRefusal(t, survivor, "1 of 3 members respond, and 2 must")
	if _, err := p.Cluster().AcceptLoss(limited(t)); err == nil {
		t.Error("one machine of three elected itself")
	}
	second.Launch()
	awaitRefusal(t, survivor, "korvet cluster elect --accept-data-loss")

	eventually(t, func() error {
		_, err := p.Cluster().AcceptLoss(limited(t))
		return err
	})
	first.Launch()
	if s := p.AwaitHealthy(); s.LossEpoch == 0 {
		t.Error("the possible loss is not reported")
	}
	recheck(t, p.Seeds(), "events", run)
}

func TestAfterAPowerFailureTheMemberWithMostDataWins(t *testing.T) {
	slow(t)
	p := harness.StartPeers(t, 3)
	run := startTraffic(t, p.Seeds(), "events").finish()
	primary := p.AwaitHealthy().Primary
	for _, m := range p.Machines {
		m.Freeze()
	}
	for _, m := range p.Machines {
		m.Crash()
	}
	intact := p.Machines[(primary+1)%3]
	for _, m := range p.Machines {
		if m != intact {
			m.LoseLastWrites(20_000)
		}
		m.Launch()
	}
	if s := p.AwaitHealthy(); s.LossEpoch == 0 {
		t.Error("the possible loss is not reported")
	}
	recheck(t, p.Seeds(), "events", run)
}
