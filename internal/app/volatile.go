package app

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/health/durability"
)

// volatileCheckLimit keeps a shard that does not respond from delaying the start.
const volatileCheckLimit = 2 * time.Second

// refuseVolatile fails if a broker would acknowledge writes that exist only in the memory of one Redis server. It runs
// before the broker's first write to that Redis.
func (p *process) refuseVolatile(ctx context.Context, r config.Redis, client rueidis.Client) error {
	runsRedis := r.ChildServer != nil || r.Peers.Enabled()
	if runsRedis || p.cfg.Redis.AllowVolatile || !p.cfg.Broker.Enabled {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, volatileCheckLimit)
	defer cancel()
	volatile := durability.Volatile(ctx, client)
	if len(volatile) == 0 {
		return nil
	}
	return fmt.Errorf("the Redis at %s has neither an append-only file nor a replica, so its crash would lose "+
		"acknowledged records: turn the file on as 'korvet docs guides/own-redis' shows, "+
		"or set korvet.redis.allow-volatile=true", strings.Join(volatile, ", "))
}
