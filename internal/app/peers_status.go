package app

import (
	"context"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/health/durability"
	"github.com/korvet-io/korvet/internal/metrics"
	"github.com/korvet-io/korvet/internal/peers"
	"github.com/korvet-io/korvet/internal/util/wait"
)

// peerSource returns nil unless the process belongs to a replicated cluster. A member needs to ask nobody.
func (p *process) peerSource() durability.PeerSource {
	if p.member == nil {
		return backend.PeerStatus(p.cfg.Redis)
	}
	return func(context.Context) (peers.Status, error) { return p.member.Status(), nil }
}

// peerGauges reads what a scrape of a member reports about its cluster.
func (p *process) peerGauges() metrics.Peers {
	cluster := durability.NewPeers(p.member.Status())
	gauges := metrics.Peers{
		HasPrimary: cluster.Problem == "", ElectionEpoch: cluster.ElectionEpoch, LossEpoch: cluster.LossEpoch, Reason: cluster.Reason,
		Tolerates: cluster.Tolerates, VersionsConflict: cluster.VersionWarning != "",
	}
	for _, m := range cluster.Members {
		gauges.Members = append(gauges.Members, metrics.Member{
			Address: m.Address, Role: string(m.Role), Health: string(m.Health), LagBytes: m.LagBytes, Mismatch: m.Mismatch,
		})
	}
	return gauges
}

// recordLossyElections makes a member record each election that may have lost writes, until ctx ends.
func (p *parts) recordLossyElections(ctx context.Context) {
	if p.member == nil {
		return
	}
	var recorded int64
	for {
		status := p.member.Status()
		if status.LossEpoch > recorded && status.Problem == "" {
			if err := p.store.RecordLossyElection(ctx, status.LossEpoch, 0); err != nil {
				p.log.Debug("cannot record a loss yet", "error", err)
			} else {
				recorded = status.LossEpoch
			}
		}
		if !wait.Sleep(ctx, lossInterval) {
			return
		}
	}
}
