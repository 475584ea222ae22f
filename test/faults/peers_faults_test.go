package faults

import (
	"github.com/korvet-io/korvet/test/harness"
)

const peerCount = 3

// peerFault is a fault of one machine of a replicated cluster.
type peerFault struct {
	name   string
	harm   harm
	strike func(m *harness.Machine) (end func())
}

// harm is what a fault does to a member's data.
type harm int

const (
	keepsData    harm = iota // the member knows that it has everything that it confirmed
	crashesRedis             // it has everything, but cannot know that
	removesData
)

// peerFaults returns the faults of a machine. lastWrites is how many bytes a reboot takes from its append-only file.
func peerFaults(network *harness.Network, lastWrites int64) []peerFault {
	cut := func(routes func(self, next, previous int) []harness.Route) func(*harness.Machine) func() {
		return func(m *harness.Machine) func() {
			return network.Cut(routes(m.ID, (m.ID+1)%peerCount, (m.ID+peerCount-1)%peerCount)...)
		}
	}
	reboot := func(m *harness.Machine) func() {
		m.Crash()
		m.LoseLastWrites(lastWrites)
		m.Launch()
		return func() {}
	}
	return []peerFault{
		{"sigterm", keepsData, terminateMachine},
		{"kill", crashesRedis, crashMachine},
		{"lost-disk", removesData, loseDisk},
		{"freeze", keepsData, freezeMachine},
		{"cut", keepsData, cut(allRoutes)},
		{"reboot", removesData, reboot},
		{"cut-outgoing", keepsData, cut(outgoingRoutes)},
		{"cut-incoming", keepsData, cut(incomingRoutes)},
		{"cut-one-link", keepsData, cut(routesOfOneLink)},
		{"kill-korvet", crashesRedis, killOnlyKorvet},
		{"kill-redis", crashesRedis, killOnlyRedis},
	}
}

func outgoingRoutes(self, next, previous int) []harness.Route {
	return []harness.Route{{From: self, To: next}, {From: self, To: previous}}
}

func incomingRoutes(self, next, previous int) []harness.Route {
	return []harness.Route{{From: next, To: self}, {From: previous, To: self}}
}

func allRoutes(self, next, previous int) []harness.Route {
	return append(outgoingRoutes(self, next, previous), incomingRoutes(self, next, previous)...)
}

func routesOfOneLink(self, next, _ int) []harness.Route {
	return []harness.Route{{From: self, To: next}, {From: next, To: self}}
}

func terminateMachine(m *harness.Machine) func() {
	m.Stop()
	return m.Launch
}

func crashMachine(m *harness.Machine) func() {
	m.Crash()
	return m.Launch
}

func loseDisk(m *harness.Machine) func() {
	m.Crash()
	m.LoseDisk()
	return m.Launch
}

func freezeMachine(m *harness.Machine) func() {
	m.Freeze()
	return m.Thaw
}

func killOnlyKorvet(m *harness.Machine) func() {
	m.Kill9()
	return m.Launch
}

func killOnlyRedis(m *harness.Machine) func() {
	m.KillRedis()
	return func() {}
}
