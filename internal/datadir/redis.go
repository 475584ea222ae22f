// Package datadir manages the data directory of a broker that was given no Redis: the child Redis and the remote tier
// beside it. Commands find both through it. See docs/adr/child-redis.md.
package datadir

import (
	"context"
	"fmt"
	"io"
	"log/slog"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/redis/redisproc"
	"github.com/korvet-io/korvet/internal/storage/pressure"
)

// Options say where ChooseRedis and the child Redis report.
type Options struct {
	Log *slog.Logger
	// ChildLog returns the logger for the child's own events. Making one adds it to the loggers that clients see.
	ChildLog func() *slog.Logger
	Out      io.Writer // receives instructions for installing a Redis server, if one is missing
	// Progress is redisproc.Options.Progress.
	Progress func(text string)
}

// ChooseRedis starts the child Redis unless the settings name another, makes them lead to it and returns it. A member of
// a replicated cluster always gets a child, which it uses only through JoinPeers.
func ChooseRedis(ctx context.Context, c *config.Config, o Options) (*redisproc.Process, error) {
	r := &c.Redis
	if c.IsPeer() {
		return startChild(ctx, c, o)
	}
	if r.Configured {
		return nil, nil
	}
	if !c.Broker.Enabled {
		return nil, joinChild(c)
	}

	dir, err := Dir(c)
	if err != nil {
		return nil, err
	}
	if err := checkAlone(dir); err != nil {
		return nil, err
	}
	if err := checkDefaultAddress(ctx, *r, dir); err != nil {
		return nil, err
	}

	child, err := startChild(ctx, c, o)
	if err != nil {
		return nil, err
	}
	forgetPeers(dir)
	UseChild(c, "redis://"+child.Addr(), child.Files())

	event := "started a child Redis"
	if child.Adopted() {
		event = "adopted the child Redis of an earlier run"
	}
	o.Log.Info(event, "redis", child.Addr(), "dir", child.Dir(), "pid", child.PID(), "connect", "korvet redis cli")
	return child, nil
}

// UseChild makes settings lead to a child Redis, for messages too unless they have another Redis.
func UseChild(c *config.Config, uri string, server *redisproc.Files) {
	c.Redis.Child = true
	c.Redis.URI = uri
	c.Redis.ChildServer = server
	c.Redis.Managed = server

	if !c.Messages.Configured || c.Messages.URI == uri {
		c.Messages.URI = uri
		c.Messages.ChildServer = server
		c.Messages.ChildSyncs = c.Redis.ChildSyncs
	}
}

// joinChild makes a standalone worker, which starts no Redis, use the child of the broker in its data directory.
func joinChild(c *config.Config) error {
	uri, running := RunningChild(*c)
	if !running {
		return backend.ErrChildStopped
	}

	dir, _ := Dir(c) // RunningChild has found it.
	UseChild(c, uri, redisproc.RunningFiles(dir))
	return nil
}

func startChild(ctx context.Context, c *config.Config, o Options) (*redisproc.Process, error) {
	r := &c.Redis
	dir, err := Dir(c)
	if err != nil {
		return nil, err
	}
	if err := checkRestored(dir); err != nil {
		return nil, err
	}

	disk := pressure.NewDisk(dir, int64(r.ChildDiskReserve))
	if disk.Space().NeedsBallast() {
		redisproc.Ballast{Dir: dir, Log: o.Log}.Release()
	}

	turn := 0
	if c.IsPeer() {
		turn = int(c.Broker.ID)
	}

	settings := *c // The caller goes on changing c, while a restart of Redis reads this.
	child, err := redisproc.Start(ctx, redisproc.Options{
		Dir:       dir,
		Port:      r.ChildPort,
		MaxMemory: settings.ChildMemory,
		Detached:  c.IsPeer(),
		Synced:    r.ChildSyncs && !c.IsPeer(),
		Namespace: c.Namespace,
		Room:      roomOn(disk),
		Binary:    redisproc.System(o.Out).Ensure,
		Log:       o.ChildLog(),
		Progress:  o.Progress,

		RewriteTurn:      turn,
		StopRewriteLimit: rewriteLimitAtStop(dir, isStoppedByDocker()),
	})
	if err != nil {
		return nil, fmt.Errorf("run a child Redis: %w", err)
	}
	return child, nil
}

func roomOn(disk *pressure.Disk) func() (redisproc.Room, bool) {
	return func() (redisproc.Room, bool) {
		s := disk.Space()
		return redisproc.Room{Spare: s.Spare(), Most: s.RoomToFree()}, s.Free != 0 || s.Reserve != 0
	}
}

// RewriteChildFiles calls redisproc.RewriteFiles for the child Redis of a single broker.
func RewriteChildFiles(ctx context.Context, c *config.Config) (copies []string, _ error) {
	dir, err := Dir(c)
	if err != nil {
		return nil, err
	}

	disk := pressure.NewDisk(dir, int64(c.Redis.ChildDiskReserve))
	return redisproc.RewriteFiles(ctx, redisproc.Options{Dir: dir, Room: roomOn(disk)})
}

// Dir returns the data directory of the settings.
func Dir(c *config.Config) (string, error) {
	if c.Redis.DataDir != "" {
		return c.Redis.DataDir, nil
	}

	dir, err := redisproc.DefaultDir("server")
	if err != nil {
		return "", fmt.Errorf("%w: set korvet.redis.data-dir", err)
	}
	return dir, nil
}
