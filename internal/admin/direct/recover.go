package direct

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"slices"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/datadir"
	"github.com/korvet-io/korvet/internal/operations/recovery"
	"github.com/korvet-io/korvet/internal/operations/tablerepair"
	"github.com/korvet-io/korvet/internal/redis/redisproc"
)

// RecoverySource describes the store to package recovery.
func (s *Storage) RecoverySource() recovery.Source {
	return recovery.NewSource(s.cfg, s.Settings, s.Store)
}

// EvidenceSource is where to look for signs that Redis has lost data.
func (s *Storage) EvidenceSource() recovery.Source {
	return recovery.EvidenceSource(s.cfg, s.Settings, s.Store)
}

// RecoverOptions are the options of Recover.
type RecoverOptions struct {
	Version string
	DryRun  bool
	Backup  string    // the location of the backup to use; empty for the newest
	Out     io.Writer // as in datadir.Options
}

// openWithChild opens the storage of an installation whose broker may be stopped, and with it its child Redis.
func openWithChild(ctx context.Context, c *config.Config, dryRun bool, out io.Writer) (_ *Storage, closeAll func(), err error) {
	var child *redisproc.Process
	quiet := slog.New(slog.DiscardHandler)
	mayUseChild := c.Redis.URI == "" && !c.Redis.Peers.Enabled()
	if c.Storage.Remote.Path != "" && mayUseChild {
		c = new(*c) // ChooseRedis changes the settings
		childLog := func() *slog.Logger { return quiet }
		child, err = datadir.ChooseRedis(ctx, c, datadir.Options{Log: quiet, ChildLog: childLog, Out: out})
		if err != nil {
			return nil, nil, err
		}
	}

	s, err := OpenStorage(ctx, c)
	if err != nil {
		datadir.StopChild(child, quiet)
		return nil, nil, err
	}
	closeAll = func() {
		s.Close()
		datadir.StopChild(child, quiet)
	}

	follow := s.Follower().Follow
	if dryRun {
		follow = s.Follower().Check
	}
	if err := follow(ctx); err != nil {
		closeAll()
		return nil, nil, err
	}
	return s, closeAll, nil
}

// Recover reads the tables and the backup and compares them with Redis. Unless it is a dry run, it then restores what
// Redis lost. With recovery.ErrRefused it still returns the complete plan. It also reports the tables that lack records,
// which a recovery cannot bring back.
func Recover(ctx context.Context, c *config.Config, o RecoverOptions) (*recovery.Plan, []*tablerepair.Report, error) {
	s, closeAll, err := openWithChild(ctx, c, o.DryRun, o.Out)
	if err != nil {
		return nil, nil, err
	}
	defer closeAll()

	plan, err := s.recoverRedis(ctx, o)
	reports, _ := s.TableRepair(o.Version).Check(ctx) // a failed check must not fail a finished recovery
	return plan, slices.DeleteFunc(reports, func(r *tablerepair.Report) bool { return !r.Damaged() }), err
}

func (s *Storage) recoverRedis(ctx context.Context, o RecoverOptions) (_ *recovery.Plan, err error) {
	c := s.cfg
	source := s.RecoverySource()
	source.Backup = o.Backup
	source.Schema, err = backend.TopicSchema(c)
	if err != nil {
		return nil, err
	}
	target, closeTarget, err := s.recoveryTarget(o.Version)
	if err != nil {
		return nil, err
	}
	defer closeTarget()

	plan, err := recovery.NewPlan(ctx, source, target)
	if err != nil || o.DryRun {
		return plan, err
	}

	err = plan.Apply(ctx, c.Namespace, target)
	if !errors.Is(err, recovery.ErrRefused) { // A refusal changes nothing in Redis.
		Audit(ctx, c, Change("recover", "cluster", "").With("recovery_file", o.Backup), err)
	}
	return plan, err
}

// recoveryTarget adds a connection to the Redis for messages, if that is a second one.
func (s *Storage) recoveryTarget(version string) (target recovery.Target, closeTarget func(), _ error) {
	target = recovery.Target{Metadata: s.Metadata(version), Messages: s.Messages}
	same, err := backend.SameRedis(s.cfg)
	if same || err != nil {
		return target, func() {}, err
	}

	target.MessagesRestorer = s.Metadata(version)
	target.MessagesRestorer.Redis, err = backend.Client(s.cfg.Messages)
	if err != nil {
		return target, nil, backend.MessagesError(err)
	}
	return target, target.MessagesRestorer.Redis.Close, nil
}
