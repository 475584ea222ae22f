package life

import (
	"math/rand/v2"
	"time"

	"github.com/korvet-io/korvet/internal/peers"
	"github.com/korvet-io/korvet/test/harness"
)

// startAll starts the machines that are down, and returns when the installation is healthy.
func (w *world) startAll() {
	w.t.Helper()
	for _, m := range w.machines {
		if m.Pid() == 0 {
			m.Launch()
		}
	}

	for _, m := range w.machines {
		m.AwaitReady()
	}
	w.awaitInSync()
	w.reconnect()
}

// awaitInSync waits until a cluster may lose any one member.
func (w *world) awaitInSync() (status peers.Status) {
	w.t.Helper()
	if w.peers == nil {
		return status
	}

	cluster := w.peers.Cluster()
	w.await("the members", func() (err error) {
		status, err = cluster.Status(w.t.Context())
		if err != nil || status.Tolerates == 0 {
			return pending("%+v, %v", status, err)
		}
		return nil
	})
	return status
}

// stopAll stops the followers and then the primary, as the guide to a replicated cluster does.
func (w *world) stopAll() {
	primary := w.machines[w.awaitInSync().Primary]
	for _, m := range w.machines {
		if m != primary {
			m.Stop()
		}
	}
	primary.Stop()
}

// restart restarts one machine after the other, with a server setting that must not change what readers get.
func (w *world) restart(_ *topic, r *rand.Rand) {
	setting := "--korvet.storage." + pick(r,
		"remote.iceberg.merge.enabled="+pick(r, "true", "false"),
		"remote.iceberg.merge.min-files="+pick(r, "2", "16"),
		"remote.iceberg.merge.max-light-files="+pick(r, "0", "3"),
		"remote.iceberg.key-bloom-filter="+pick(r, "true", "false"),
		"remote.iceberg.column-prefix="+pick(r, "", "server_"),
		"shared.inline-bytes="+pick(r, "0", "256MB"),
		"layout="+pick(r, layouts...),
	)
	w.t.Log("   ", setting)

	for _, m := range w.machines {
		m.Stop()
		m.AddArgs(setting)
		w.startAll()
	}
}

// victim returns the machine with the Redis primary half of the time, and otherwise any.
func (w *world) victim(r *rand.Rand) *harness.Machine {
	primary := w.machines[w.awaitInSync().Primary]
	m := pick(r, primary, pick(r, w.machines...))
	w.t.Logf("    %s; the primary is %s", m, primary)
	return m
}

func (w *world) killBroker(_ *topic, r *rand.Rand) {
	w.victim(r).Kill9()
	w.lastKill = time.Now()
	w.startAll()
}

func (w *world) killMachine(_ *topic, r *rand.Rand) {
	m := w.victim(r)
	m.Crash()
	w.lastKill = time.Now()

	if w.peers != nil {
		w.pause() // its last round shows that the two other members go on
		w.resume()
	}
	if w.peers != nil && r.IntN(3) == 0 {
		w.t.Log("    it loses its disk")
		m.LoseDisk()
	}
	w.startAll()
}
