package app

import (
	"context"
	"time"

	"github.com/korvet-io/korvet/internal/storage/lookup"
	"github.com/korvet-io/korvet/internal/web/console"
)

const (
	// lookupShare divides the memory budget to give the limit of the index for look-ups by key.
	lookupShare = 8
	// othersRepairTime is how long other brokers get to notice a new Redis server, and to restore what it has lost.
	othersRepairTime = 6 * lossInterval
)

// newKeyFinder sends no request. The process must be a broker.
func (p *parts) newKeyFinder() *lookup.Finder {
	settings := lookup.Settings{
		MemoryBytes: int64(p.cfg.Memory.Budget) / lookupShare, MaxValueBytes: p.cfg.MaxValueBytes(),
		MaxResultBytes: console.MaxLookupBytes,
	}
	d := lookup.Dependencies{
		Namespace: p.cfg.Namespace, Topics: p.store.Topics, Redis: p.localStore, Dictionaries: p.dictionaries,
		Committing: p.kafka.transactions.CommittingProducers, LogsWhole: p.logsWhole, Observer: p.metrics.Lookups,
	}
	if p.replicas != nil {
		d.Replicas = p.replicas
	}
	if p.tier != nil {
		d.Tier = p.tier
		d.Registry = p.store.Tables
		d.Batches = p.shared.Cache
		d.Held = p.rewind.Held
		d.RequestCopy = p.requestCopy
	}
	return lookup.New(settings, d)
}

// logsWhole reports whether the leaders have nothing more to restore. This broker knows that of its own partitions, and can
// only give the others time.
func (p *parts) logsWhole(ctx context.Context) bool {
	if !p.logs.CheckLogs(ctx) {
		return false
	}
	isAlone := len(p.store.Cluster.Nodes()) < 2
	return isAlone || !p.losses.servers.replacedWithin(othersRepairTime, p.localStore.Identity(), time.Now())
}
