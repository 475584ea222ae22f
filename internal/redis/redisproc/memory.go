package redisproc

import (
	"context"
	"fmt"
	"log/slog"
	"strconv"

	"github.com/korvet-io/korvet/internal/config/cgroup"
)

// limitMemory sets maxmemory once the server has loaded its data. An adopted server keeps the limit that it has.
func (p *Process) limitMemory(ctx context.Context, c *child, log *slog.Logger) error {
	info, err := call(ctx, c.port, "INFO", "memory")
	if err != nil {
		return fmt.Errorf("read memory use: %w", err)
	}
	field := func(name string) int64 { return infoNumber(info, name) }
	wanted := p.opt.MaxMemory
	if wanted == 0 {
		// The rest is for the broker, and for the fork that rewrites the AOF.
		available := min(field("total_system_memory"), cgroup.MemoryLimit())
		wanted = available / 2
		if p.opt.Detached { // it may also fork for a replica, and buffer that replica's writes
			wanted = available / 3
		}
		if wanted == 0 || field("maxmemory") > 0 {
			return nil
		}
	}
	limit := wanted
	if used := field("used_memory"); used > wanted {
		limit = used + used/10
		log.Warn("the child Redis holds more data than its memory limit: raising the limit", "used", used,
			"limit", wanted)
	}
	if _, err := call(ctx, c.port, "CONFIG", "SET", "maxmemory", strconv.FormatInt(limit, 10)); err != nil {
		return fmt.Errorf("set maxmemory: %w", err)
	}
	log.Info("limited the memory of the child Redis", "maxmemory", limit)
	return nil
}
