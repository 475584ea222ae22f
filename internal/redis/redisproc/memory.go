package redisproc

import (
	"context"
	"fmt"
	"log/slog"
	"strconv"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/util/wait"
)

// lowerInterval is how often a raised limit follows the data down.
const lowerInterval = time.Second

// memoryStatus describes a server's memory, in bytes.
type memoryStatus struct {
	used      int64
	limit     int64 // the maxmemory in force
	wanted    int64
	receiving bool // a full copy, for which a replica drops its data
}

// firstLimit leaves a server that is over its limit room for the writes with which records are moved or deleted. One
// that is merely full has that room, because brokers stop at 96%.
func (s memoryStatus) firstLimit() int64 {
	if s.used > s.wanted-s.wanted/50 {
		return s.used + s.used/10
	}
	return s.wanted
}

// nextLimit keeps the data at two thirds of a raised limit. At that level the worker goes on moving records to their
// tables, and producers are not slowed down.
func (s memoryStatus) nextLimit() int64 { return max(s.wanted, min(s.limit, s.used+s.used/2)) }

func (p *Process) readMemory(ctx context.Context) (memoryStatus, error) {
	info, err := p.send(ctx, "INFO")
	if err != nil {
		return memoryStatus{}, fmt.Errorf("read memory use: %w", err)
	}
	return memoryStatus{
		used:      redisconn.InfoNumber(info, "used_memory"),
		limit:     redisconn.InfoNumber(info, "maxmemory"),
		wanted:    p.opt.MaxMemory(redisconn.InfoNumber(info, "total_system_memory")),
		receiving: parseAOFStatus(info).receiving,
	}, nil
}

func (p *Process) setLimit(ctx context.Context, limit, wanted int64) error {
	if _, err := p.send(ctx, "CONFIG", "SET", "maxmemory", strconv.FormatInt(limit, 10)); err != nil {
		return fmt.Errorf("set maxmemory: %w", err)
	}

	if limit > wanted {
		p.raisedLimit.Store(limit)
	} else {
		p.raisedLimit.Store(0)
	}
	return nil
}

// limitMemory sets maxmemory once the server has loaded its data.
func (p *Process) limitMemory(ctx context.Context, log *slog.Logger) error {
	if p.opt.MaxMemory == nil {
		return nil
	}
	s, err := p.readMemory(ctx)
	if err != nil || s.wanted == 0 {
		return err
	}

	limit := s.firstLimit()
	if limit > s.wanted {
		log.Warn("the child Redis holds more data than its memory limit: raising the limit until the data fits",
			"used", s.used, "limit", s.wanted)
	}
	if err := p.setLimit(ctx, limit, s.wanted); err != nil {
		return err
	}
	log.Info("limited the memory of the child Redis", "maxmemory", limit)
	return nil
}

// watchMemory takes a raised limit back as the data shrinks, until ctx ends.
func (p *Process) watchMemory(ctx context.Context) {
	for wait.Sleep(ctx, lowerInterval) {
		if err := p.lowerLimit(ctx); err != nil {
			p.opt.Log.Debug("cannot lower the memory limit of the child Redis", "error", err)
		}
	}
}

func (p *Process) lowerLimit(ctx context.Context) error {
	raised := p.raisedLimit.Load()
	if raised == 0 {
		return nil
	}
	s, err := p.readMemory(ctx)
	if err != nil {
		return err
	}

	setByOperator := s.limit != raised
	if setByOperator || s.receiving || s.nextLimit() == s.limit {
		return nil
	}
	return p.setLimit(ctx, s.nextLimit(), s.wanted)
}
