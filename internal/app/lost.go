package app

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/operations/recovery"
)

// errLost marks a Redis that lacks data which the object store shows that it had.
var errLost = errors.New("bring its old data back if you can, and otherwise " +
	"run korvet recover with the same settings to restore the cluster")

// lossCheck searches the object store for data that Redis has lost. One goroutine at a time uses it.
type lossCheck struct {
	cfg    *config.Config
	source *recovery.Source // nil until the first search

	advised string // what warnOfSnapshot has logged last
}

// checkAtStart fails if a Redis is empty, or has an empty shard, while the object store has tables or a backup,
// because logs would restart at offset 0. If the store does not respond, the error is an *unverifiedLossError.
func (l *lossCheck) checkAtStart(ctx context.Context, client rueidis.Client, usedFor string) error {
	if l.cfg.Storage.Remote.Path == "" {
		return nil
	}
	found, err := metadata.ReadInstallation(ctx, client, l.cfg.Namespace)
	switch {
	case err != nil:
		return err
	case found.Incomplete():
		problem := "has nothing"
		if found.ShardLost {
			problem = "has a shard with nothing"
		}
		err := l.checkEvidence(ctx, usedFor, problem, found.ClusterID, recovery.Evidence)
		if err != nil || !found.ShardLost {
			return err
		}
		found.ShardMarkers = false // there is nothing to recover
		return found.MarkShards(ctx, client, l.cfg.Namespace)
	case found.Generation == "" && !found.Recovering:
		// Either this is the first start after an upgrade, or a broker of an earlier release has marked an empty Redis.
		// Only in the second case is there a backup. An upgrade does not wait for the store.
		err := l.checkEvidence(ctx, usedFor, "has lost its earlier data", found.ClusterID, recovery.BackupEvidence)
		if errors.Is(err, errLost) {
			return err
		}
	}
	return nil
}

// warnOfSnapshot logs where an empty Redis may still have its data. It must precede the first write to that Redis.
func (l *lossCheck) warnOfSnapshot(ctx context.Context, log *slog.Logger) {
	advice := backend.SnapshotAdvice(ctx, l.cfg)
	if advice != "" && advice != l.advised {
		log.Warn("Redis holds no installation; " + advice)
	}
	l.advised = advice
}

// evidenceSearch is recovery.Evidence or recovery.BackupEvidence.
type evidenceSearch func(ctx context.Context, s recovery.Source, clusterID string) (string, error)

// checkEvidence returns errLost with the remedy if the store holds data to recover. It returns an *unverifiedLossError
// if the store cannot be searched.
func (l *lossCheck) checkEvidence(ctx context.Context, usedFor, problem, clusterID string, search evidenceSearch) error {
	ctx, cancel := context.WithTimeout(ctx, remoteCheckTimeout)
	defer cancel()
	source, err := l.openStore(ctx)
	if err != nil {
		return err
	}
	state := fmt.Sprintf("the Redis for %s %s in namespace %s", usedFor, problem, l.cfg.Namespace)
	evidence, err := search(ctx, *source, clusterID)
	if err != nil {
		return &unverifiedLossError{state, err}
	}
	if evidence == "" {
		return nil
	}
	return fmt.Errorf("%s, but %s holds %s: %w; to start empty, move that folder away, or choose another "+
		"korvet.namespace or %s", state, source.Settings.NamespaceFolder(), evidence, errLost, backend.RemotePathSetting)
}

// openStore opens the store once.
func (l *lossCheck) openStore(ctx context.Context) (*recovery.Source, error) {
	if l.source == nil {
		settings, store, err := backend.OpenStore(context.WithoutCancel(ctx), l.cfg)
		if err != nil {
			return nil, err
		}
		l.source = new(recovery.EvidenceSource(l.cfg, settings, store))
	}
	return l.source, nil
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
