// Package datadir manages the data directory of a broker that was given no Redis: the child Redis and the remote tier
// beside it. Commands find both through it. See docs/adr/child-redis.md.
package datadir

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"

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

// ChooseRedis selects the configured Redis, or else one that responds at the default address, and returns nil. If there
// is neither, it starts a child Redis, writes its address into the settings and returns it. A member of a replicated
// cluster always gets a child, which it uses only through JoinPeers.
func ChooseRedis(ctx context.Context, c *config.Config, o Options) (*redisproc.Process, error) {
	r := &c.Redis
	if c.IsPeer() {
		return startChild(ctx, c, o)
	}
	if r.Configured || !c.Broker.Enabled { // a standalone worker uses the brokers' Redis, never a child
		return nil, nil
	}

	dir, err := Dir(c)
	if err == nil { // Only a child needs the directory, so startChild reports that there is none.
		if err := checkAlone(dir); err != nil {
			return nil, err
		}
	}

	if !r.Child && backend.RedisResponds(ctx, r.Address()) {
		o.Log.Info("korvet.redis.uri is not set: using the Redis at the default address", "redis", r.Address())
		if _, err := os.Stat(dir); err == nil {
			o.Log.Warn("an earlier run kept its data in a child Redis, which is not used now: to use that data, "+
				"stop the Redis at the default address and restart", "dir", dir)
		}
		return nil, nil
	}
	child, err := startChild(ctx, c, o)
	if err != nil {
		return nil, err
	}
	forgetPeers(dir)
	uri := "redis://" + child.Addr()
	how := "started a child Redis"
	if child.Adopted() {
		how = "adopted the child Redis of an earlier run"
	}
	why := "korvet.redis.uri is not set, and no Redis runs at the default address: "
	if r.Child {
		why = "korvet.redis.child is set: "
	}
	o.Log.Info(why+how,
		"redis", child.Addr(), "dir", child.Dir(), "pid", child.PID(), "connect", "redis-cli -u "+uri)
	r.Child = true
	r.URI, r.ChildSocket = uri, child.Socket()
	if !c.Messages.Configured {
		c.Messages.URI, c.Messages.ChildSocket = uri, r.ChildSocket
	}
	return child, nil
}

func startChild(ctx context.Context, c *config.Config, o Options) (*redisproc.Process, error) {
	r := &c.Redis
	dir, err := Dir(c)
	if err != nil {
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
		return redisproc.Room{Spare: s.Spare(), Most: s.RoomToFree()}, s != pressure.Space{}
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

// WithRunningChild points settings that name no Redis at a broker's child Redis, if one is running, and at the tier
// in its data directory. As for a broker, a Redis at the default address comes first, unless the child or its directory
// is named. A member's data directory leads to its cluster.
func WithRunningChild(c config.Config) *config.Config {
	if p, isMember := findPeers(&c); isMember && !c.Redis.Configured {
		c.AdoptPeers(p)
	}
	if c.Redis.Peers.Enabled() {
		return &c
	}
	uri, running := RunningChild(c)
	namesChild := running && c.Redis.URI == uri
	if !namesChild && !prefersDataDir(&c, running) {
		return &c
	}
	withLocalTier(&c)
	if running {
		c.Redis.URI, c.Redis.Child = uri, true
		if !c.Messages.Configured {
			c.Messages.URI = c.Redis.URI
		}
	}
	return &c
}

// prefersDataDir reports whether a broker has used the data directory, and would use it again with these settings.
func prefersDataDir(c *config.Config, childRuns bool) bool {
	r := &c.Redis
	if r.Configured {
		return false
	}
	used := childRuns || hasLocalTier(c)
	named := r.Child || r.DataDir != ""
	return used && (named || !backend.RedisResponds(context.Background(), r.Address()))
}

// RunningChild returns the URI of the child Redis in the settings' data directory, if it is running.
func RunningChild(c config.Config) (uri string, ok bool) {
	dir, err := Dir(&c)
	if err != nil {
		return "", false
	}
	addr, ok := redisproc.RunningAddr(dir)
	return "redis://" + addr, ok
}
