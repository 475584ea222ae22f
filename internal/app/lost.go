package app

import (
	"context"
	"errors"
	"fmt"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/admin/direct"
	"github.com/korvet-io/korvet/internal/admin/recovery"
	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/metadata"
)

// errLost marks a Redis that lacks data which the object store shows that it had.
var errLost = errors.New("run korvet recover with the same settings to restore the cluster")

// checkForDataLoss fails if a Redis is empty, or has an empty shard, while the object store has tables or a backup,
// because logs would restart at offset 0. If the store does not respond, the error is an *unverifiedLossError.
func (b *Broker) checkForDataLoss(ctx context.Context, client rueidis.Client, usedFor string) error {
	if b.cfg.Storage.Remote.Path == "" {
		return nil
	}
	found, err := metadata.ReadInstallation(ctx, client, b.cfg.Namespace)
	switch {
	case err != nil:
		return err
	case found.Incomplete():
		problem := "has nothing"
		if found.ShardLost {
			problem = "has a shard with nothing"
		}
		if err := b.checkEvidence(ctx, usedFor, problem, found.ClusterID, recovery.Evidence); err != nil ||
			!found.ShardLost {
			return err
		}
		found.ShardMarkers = false // there is nothing to recover
		return found.MarkShards(ctx, client, b.cfg.Namespace)
	case found.Generation == "" && !found.Recovering:
		// Either this is the first start after an upgrade, or a broker of an earlier release has marked an empty Redis.
		// Only in the second case is there a backup. An upgrade does not wait for the store.
		err := b.checkEvidence(ctx, usedFor, "has lost its earlier data", found.ClusterID, recovery.BackupEvidence)
		if errors.Is(err, errLost) {
			return err
		}
	}
	return nil
}

// evidenceSearch is recovery.Evidence or recovery.BackupEvidence.
type evidenceSearch func(ctx context.Context, s recovery.Source, clusterID string) (string, error)

// checkEvidence returns errLost with the remedy if the store holds data to recover. It returns an *unverifiedLossError
// if the store cannot be searched.
func (b *Broker) checkEvidence(ctx context.Context, usedFor, problem, clusterID string, search evidenceSearch) error {
	ctx, cancel := context.WithTimeout(ctx, remoteCheckTimeout)
	defer cancel()
	tables, err := b.evidenceStore(ctx)
	if err != nil {
		return err
	}
	state := fmt.Sprintf("the Redis for %s %s in namespace %s", usedFor, problem, b.cfg.Namespace)
	evidence, err := search(ctx, tables.EvidenceSource(), clusterID)
	if err != nil {
		return &unverifiedLossError{state, err}
	}
	if evidence == "" {
		return nil
	}
	return fmt.Errorf("%s, but %s holds %s: %w; to start empty, move that folder away, or choose another "+
		"korvet.namespace or %s", state, tables.Settings.NamespaceFolder(), evidence, errLost, backend.RemotePathSetting)
}

// evidenceStore opens the store once. One goroutine at a time calls it.
func (b *Broker) evidenceStore(ctx context.Context) (_ *direct.Storage, err error) {
	if b.evidence == nil {
		b.evidence, err = direct.OpenTables(context.WithoutCancel(ctx), &b.cfg)
	}
	return b.evidence, err
}

// unverifiedLossError means that Redis is empty and the store cannot be checked for data to recover.
type unverifiedLossError struct {
	state string
	err   error
}

func (e *unverifiedLossError) Error() string {
	return fmt.Sprintf("%s, and the object store cannot be checked for tables to recover: %v", e.state, e.err)
}

func (e *unverifiedLossError) Unwrap() error { return e.err }
