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

// ChooseRedis selects the configured Redis, or else the one that holds the installation: see candidates.prefersChild.
// If that is the child Redis, it starts it, writes its address into the settings and returns it. A member of a
// replicated cluster always gets a child, which it uses only through JoinPeers.
func ChooseRedis(ctx context.Context, c *config.Config, o Options) (*redisproc.Process, error) {
	r := &c.Redis
	if c.IsPeer() {
		return startChild(ctx, c, o)
	}
	if r.Configured {
		return nil, nil
	}
	if !c.Broker.Enabled {
		return nil, checkWorker(ctx, c)
	}

	dir, err := Dir(c)
	if err == nil { // Only a child needs the directory, so startChild reports that there is none.
		if err := checkAlone(dir); err != nil {
			return nil, err
		}
	}

	if !r.Child && choosesDefault(ctx, c, o.Log) {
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
	why := "korvet.redis.uri is not set, and no installation was found at the default address: "
	if r.Child {
		why = "korvet.redis.child is set: "
	}
	o.Log.Info(why+how,
		"redis", child.Addr(), "dir", child.Dir(), "pid", child.PID(), "connect", "redis-cli -u "+uri)
	r.Child = true
	r.URI, r.ChildSocket = uri, child.Socket()
	r.Managed = child.Files()
	if !c.Messages.Configured {
		c.Messages.URI, c.Messages.ChildSocket = uri, r.ChildSocket
	}
	return child, nil
}

// choosesDefault reports whether a broker uses the Redis at the default address, and logs it if so.
func choosesDefault(ctx context.Context, c *config.Config, log *slog.Logger) bool {
	found := findCandidates(ctx, c)
	if found.prefersChild() {
		return false
	}

	log.Info("korvet.redis.uri is not set: using the Redis at the default address", "redis", c.Redis.Address())
	if warning := found.warning(c); warning != "" {
		log.Warn(warning)
	}
	return true
}

// checkWorker keeps a standalone worker, which starts no child, from beginning a second installation at the default
// address. The broker would choose that one at its next start.
func checkWorker(ctx context.Context, c *config.Config) error {
	found := findCandidates(ctx, c)
	if found.childHasData && found.atDefault == backend.NoInstallation {
		return fmt.Errorf("the installation is in a broker's child Redis, and not in the Redis at %s: "+
			"name the worker's Redis in korvet.redis.uri", c.Redis.Address())
	}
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
