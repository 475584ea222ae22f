package app

import (
	"context"
	"fmt"
	"net"
	"os"
	"strings"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/redisproc"
	"github.com/korvet-io/korvet/internal/storage/pressure"
)

// probeTimeout bounds the check for a Redis at the default address.
const probeTimeout = 300 * time.Millisecond

// chooseRedis selects the configured Redis, or else one that responds at the default address. If there is neither, it
// starts a child Redis and writes its address into the settings.
func (b *Broker) chooseRedis(ctx context.Context) error {
	r := &b.cfg.Redis
	if r.Configured || !b.cfg.Broker.Enabled { // a standalone worker uses the brokers' Redis, never a child
		return nil
	}
	dir, err := b.childDir()
	if err != nil {
		return err
	}
	if !r.Child && redisResponds(ctx, r.Address()) {
		b.log.Info("korvet.redis.uri is not set: using the Redis at the default address", "redis", r.Address())
		if _, err := os.Stat(dir); err == nil {
			b.log.Warn("an earlier run kept its data in a child Redis, which is not used now: to use that data, "+
				"stop the Redis at the default address and restart", "dir", dir)
		}
		return nil
	}
	if pressure.NewDisk(dir, int64(r.ChildDiskReserve)).Space().NeedsBallast() {
		redisproc.Ballast{Dir: dir, Log: b.log}.Release()
	}
	b.child, err = redisproc.Start(ctx, redisproc.Options{
		Dir:       dir,
		Port:      r.ChildPort,
		MaxMemory: int64(r.ChildMaxMemory),
		Binary:    redisproc.System(b.opt.Out).Ensure,
		Log:       b.log.With(componentKey, "redis"),
	})
	if err != nil {
		return fmt.Errorf("run a child Redis: %w", err)
	}
	uri, how := "redis://"+b.child.Addr(), "started a child Redis"
	if b.child.Adopted() {
		how = "adopted the child Redis of an earlier run"
	}
	why := "korvet.redis.uri is not set, and no Redis runs at the default address: "
	if r.Child {
		why = "korvet.redis.child is set: "
	}
	b.log.Info(why+how,
		"redis", b.child.Addr(), "dir", b.child.Dir(), "pid", b.child.PID(), "connect", "redis-cli -u "+uri)
	r.URI, r.Child, r.ChildSocket = uri, true, b.child.Socket()
	if !b.cfg.Messages.Configured {
		b.cfg.Messages.URI, b.cfg.Messages.ChildSocket = uri, r.ChildSocket
		b.disk = pressure.NewDisk(b.child.Dir(), int64(r.ChildDiskReserve))
	}
	return nil
}

func (b *Broker) childDir() (string, error) {
	if b.cfg.Redis.DataDir != "" {
		return b.cfg.Redis.DataDir, nil
	}
	return redisproc.DefaultDir("server")
}

// WithRunningChild points settings that name no Redis at a broker's child Redis, if one is running, and at the tier
// in its data directory. As for a broker, a Redis at the default address comes first, unless the child or its directory
// is named.
func WithRunningChild(c config.Config) *config.Config {
	uri, running := RunningChild(c)
	r := &c.Redis
	chosen := running && r.URI == uri || !r.Configured && (running || hasLocalTier(&c)) &&
		(r.Child || r.DataDir != "" || !redisResponds(context.Background(), r.Address()))
	if !chosen {
		return &c
	}
	if withLocalTier(&c); running {
		r.URI, r.Child = uri, true
		if !c.Messages.Configured {
			c.Messages.URI = c.Redis.URI
		}
	}
	return &c
}

// RunningChild returns the URI of the child Redis in the settings' data directory, if it is running.
func RunningChild(c config.Config) (uri string, ok bool) {
	dir, err := (&Broker{cfg: c}).childDir()
	if err != nil {
		return "", false
	}
	addr, ok := redisproc.RunningAddr(dir)
	return "redis://" + addr, ok
}

// redisResponds reports whether a Redis runs at an address, even if it demands a password or is loading.
func redisResponds(ctx context.Context, address string) bool {
	d := net.Dialer{Timeout: probeTimeout}
	c, err := d.DialContext(ctx, "tcp", address)
	if err != nil {
		return false
	}
	defer c.Close()
	reply := make([]byte, 64)
	_ = c.SetDeadline(time.Now().Add(probeTimeout)) // a failure shows below
	if _, err := c.Write([]byte("*1\r\n$4\r\nPING\r\n")); err != nil {
		return false
	}
	n, _ := c.Read(reply)
	text := string(reply[:n])
	return strings.HasPrefix(text, "+PONG") || strings.HasPrefix(text, "-NOAUTH") || strings.HasPrefix(text, "-LOADING")
}

// redisAddress names a Redis in logs and errors, without credentials.
func redisAddress(r config.Redis) string {
	o, err := streamOptions(r, config.Storage{})
	if err != nil {
		return "?"
	}
	return o.String()
}

// streamOptions converts the settings of a Redis to the options of the stream client.
func streamOptions(r config.Redis, s config.Storage) (redisio.Options, error) {
	conn, err := connOptions(r)
	o := redisio.Options{Options: conn}
	o.WriteConnections = s.WriteConnections
	o.ReadConnections = readConnections
	o.Breaker = r.CircuitBreaker
	o.OpenDuration = r.CircuitOpenDuration
	return o, err
}

// readConnections bounds the concurrent reads that miss the batch cache. More would delay appends.
const readConnections = 8

// metadataClient connects to a Redis for commands that are few and small.
func metadataClient(r config.Redis) (rueidis.Client, error) {
	return adjustedClient(r, func(*redisconn.Options) {})
}

// adjustedClient is metadataClient with options that adjust has changed.
func adjustedClient(r config.Redis, adjust func(*redisconn.Options)) (rueidis.Client, error) {
	o, err := streamOptions(r, config.Storage{})
	if err != nil {
		return nil, err
	}
	adjust(&o.Options)
	client, err := redisconn.NewClient(o.Options, r.Timeout)
	if err != nil {
		return nil, connectError(o.Options, err)
	}
	return client, nil
}
