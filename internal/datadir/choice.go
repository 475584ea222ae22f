package datadir

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/redis/redisproc"
)

// defaultRedisFile, in a data directory, holds the default address if the last broker kept its data there.
const defaultRedisFile = "default-redis.txt"

// commandProbeTimeout is how long a command waits to learn what the Redis at the default address holds.
const commandProbeTimeout = 2 * time.Second

// candidates describes the two servers between which settings that name no Redis must choose.
type candidates struct {
	atDefault    backend.Content // of the Redis at the default address
	usedDefault  bool            // the last broker kept its data there
	childHasData bool
}

func findCandidates(ctx context.Context, c *config.Config) candidates {
	found := candidates{usedDefault: usedDefault(c), childHasData: childHasData(c)}
	if found.childHasData { // Otherwise the content decides nothing, and the broker reports the load itself.
		backend.AwaitLoad(ctx, c.Redis.Address())
	}
	found.atDefault = backend.ReadContent(ctx, c.Redis)
	return found
}

// prefersChild chooses the server that holds the installation. On the other one, a broker would become ready without
// its topics. If both hold one or neither does, a Redis that responds at the default address wins.
func (s candidates) prefersChild() bool {
	switch s.atDefault {
	case backend.NoServer:
		return !s.usedDefault
	case backend.Unreadable:
		return s.childHasData && !s.usedDefault
	case backend.NoInstallation:
		return s.childHasData
	default:
		return false
	}
}

// warning explains a choice of the default address that may surprise. It is "" for any other choice.
func (s candidates) warning(c *config.Config) string {
	dir, _ := Dir(c) // Each warning follows from a file in it.
	address := c.Redis.Address()
	switch {
	case s.prefersChild():
		return ""
	case s.atDefault == backend.NoServer:
		return fmt.Sprintf("the last broker kept its data in the Redis at %s, which does not respond: start that Redis, "+
			"or set korvet.redis.child=true to continue without its data", address)
	case s.childHasData:
		return fmt.Sprintf("this machine has two installations: using the Redis at %s, and not the child Redis in %s; "+
			"choose with korvet.redis.uri=redis://%[1]s or korvet.redis.child=true", address, dir)
	}
	return ""
}

// childHasData reports whether a child Redis has run in the data directory. Tables count too, so that a child which has
// lost its files is recovered.
func childHasData(c *config.Config) bool {
	dir, err := Dir(c)
	return err == nil && (redisproc.HasFiles(dir) || hasLocalTier(c) || isRestoring(dir))
}

func usedDefault(c *config.Config) bool {
	dir, err := Dir(c)
	if err != nil {
		return false
	}

	recorded, _ := os.ReadFile(filepath.Join(dir, defaultRedisFile)) // 0.6.0 wrote none
	return string(recorded) == c.Redis.Address()
}

// RecordChoice notes the result of ChooseRedis once the broker has connected, so that a later start waits for a Redis
// at the default address that is down. It does nothing if the settings name a Redis.
func RecordChoice(c *config.Config) error {
	r := &c.Redis
	if r.Configured || r.Peers.Enabled() || !c.Broker.Enabled {
		return nil
	}
	dir, err := Dir(c)
	if err != nil {
		return nil // No child can start either.
	}

	path := filepath.Join(dir, defaultRedisFile)
	if r.Child {
		return os.RemoveAll(path)
	}
	if usedDefault(c) {
		return nil
	}

	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return os.WriteFile(path, []byte(r.Address()), 0o600)
}
