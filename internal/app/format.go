package app

import (
	"context"
	"fmt"
	"strings"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/operations/storageformat"
)

// raiseOldFormat brings the data of a release before 0.8.0 to metadata.OldestFormat, so that no other part of the
// process needs to know an older format. It precedes the first write to Redis.
func (p *parts) raiseOldFormat(ctx context.Context) error {
	found, err := metadata.ReadInstallation(ctx, p.redis, p.cfg.Namespace)
	if err != nil {
		return err
	}

	// metadata.Open claims an empty Redis, and refuses a foreign marker or an unfinished recovery.
	isInstallation := found.ClusterID != "" && found.Format > 0 && !found.Recovering
	if !isInstallation || found.Format >= metadata.OldestFormat {
		return nil
	}

	// A member that is starting or on standby has no registered broker.
	if readStatus := p.peerSource(); readStatus != nil {
		status, _ := readStatus(ctx) // If no member answers, Redis does not either.
		if err := refuseMembers(status.OldMembers()); err != nil {
			return err
		}
	}

	messages, err := backend.Client(p.cfg.Messages)
	if err != nil {
		return backend.MessagesError(err)
	}
	defer messages.Close()

	installation := storageformat.Installation{
		Metadata: p.redis, Messages: messages, Namespace: p.cfg.Namespace, Stale: p.cfg.Broker.StaleAfter,
	}
	start := storageformat.Start{
		Installation: installation, LongestLease: p.cfg.Storage.Worker.Lease, Log: p.log.With(componentKey, "metadata"),
	}
	return start.Run(ctx, found)
}

// checkOtherMembers keeps a member from joining those of a release before 0.8.0. It precedes the start of the member's
// Redis, so that its former release can start again on an unchanged data directory.
func (p *process) checkOtherMembers(ctx context.Context) error {
	if !p.cfg.IsPeer() {
		return nil
	}

	cluster, err := backend.Peers(p.cfg.Redis)
	if err != nil {
		return err
	}
	return refuseMembers(cluster.OldMembers(ctx, int(p.cfg.Broker.ID)))
}

func refuseMembers(old []string) error {
	if len(old) == 0 {
		return nil
	}
	return fmt.Errorf("still running: %s: %w", strings.Join(old, ", "), storageformat.ErrOldRelease)
}
