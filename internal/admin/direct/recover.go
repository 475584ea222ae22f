package direct

import (
	"context"
	"io"
	"log/slog"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/datadir"
	"github.com/korvet-io/korvet/internal/recovery"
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

// Recover reads the tables and the backup and compares them with Redis. Unless it is a dry run, it then restores what
// Redis lost. With recovery.ErrRefused it still returns the complete plan.
func Recover(ctx context.Context, c *config.Config, o RecoverOptions) (*recovery.Plan, error) {
	mayUseChild := c.Redis.URI == "" && !c.Redis.Peers.Enabled()
	if c.Storage.Remote.Path != "" && mayUseChild { // a broker that refuses to start stops its child Redis
		c = new(*c) // ChooseRedis changes the settings
		quiet := slog.New(slog.DiscardHandler)
		childLog := func() *slog.Logger { return quiet }
		child, err := datadir.ChooseRedis(ctx, c, datadir.Options{Log: quiet, ChildLog: childLog, Out: o.Out})
		if err != nil {
			return nil, err
		}
		defer datadir.StopChild(child, quiet)
	}
	s, err := OpenStorage(ctx, c)
	if err != nil {
		return nil, err
	}
	defer s.Close()

	follow := s.Follower().Follow
	if o.DryRun {
		follow = s.Follower().Check
	}
	if err := follow(ctx); err != nil {
		return nil, err
	}

	source := s.RecoverySource()
	source.Backup = o.Backup
	source.Schema, err = backend.TopicSchema(c)
	if err != nil {
		return nil, err
	}
	same, err := backend.SameRedis(c)
	if err != nil {
		return nil, err
	}
	target := recovery.Target{Metadata: s.Metadata(o.Version), Messages: s.Messages}
	if !same {
		target.MessagesRestorer = s.Metadata(o.Version)
		target.MessagesRestorer.Redis, err = backend.Client(c.Messages)
		if err != nil {
			return nil, backend.MessagesError(err)
		}
		defer target.MessagesRestorer.Redis.Close()
	}
	plan, err := recovery.Make(ctx, source, target)
	if err != nil || o.DryRun {
		return plan, err
	}
	return plan, plan.Apply(ctx, c.Namespace, target)
}
