package doctor

import (
	"context"
	"fmt"

	"github.com/dustin/go-humanize"

	"github.com/korvet-io/korvet/internal/admin/direct"
	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/health/memory"
	"github.com/korvet-io/korvet/internal/storage/pressure"
)

// memoryUse names what fills a primary that is short of memory. It is an error once topics are held back.
func (c Check) memoryUse(s *pressure.Snapshot, hides func(topic string) bool) []Finding {
	report, effect := c.Warn, "writes to large topics are slowed down"
	if s.Full() {
		report, effect = c.Fail, "writes to large topics are held back"
	}
	usage := fmt.Sprintf("%s of %s are used", humanize.IBytes(uint64(s.Used)), humanize.IBytes(uint64(s.Limit)))
	findings := []Finding{report(usage+", so "+effect, "free memory or raise maxmemory")}
	for _, t := range s.Largest() {
		if !hides(t.Name) {
			findings = append(findings, c.Warn(t.String(), t.Pin.Fix()))
		}
	}
	if other := s.Other(); other != "" {
		findings = append(findings, c.Warn(other, "look for large keys with 'redis-cli --memkeys'"))
	}
	return findings
}

// memory reports what fills the primaries that are short of memory. It needs no running broker.
func (d diagnosis) memory(ctx context.Context, s *direct.Storage) (findings []Finding) {
	if _, _, err := s.Messages.Memory(ctx); err != nil {
		return nil // redisHealth reports it
	}
	for _, shard := range s.Messages.Shards() {
		used, limit, err := s.Messages.MemoryOf(ctx, shard)
		if err != nil || !(pressure.Usage{Used: used, Limit: limit}).Throttled() {
			continue
		}
		check := Check{Area: "memory", Subject: shard}
		if snapshot, err := d.snapshot(ctx, s, shard); err != nil {
			findings = append(findings, check.Warn("cannot find what uses the memory: "+d.detail(err.Error()), RedisFix))
		} else {
			findings = append(findings, check.memoryUse(snapshot, d.hides)...)
		}
	}
	return findings
}

// capacity says how much a cluster without an object store can hold.
func (d diagnosis) capacity(ctx context.Context, s *direct.Storage) []Finding {
	if d.Storage.Remote.Path != "" {
		return nil
	}
	if _, _, err := s.Messages.Memory(ctx); err != nil { // this also finds the primaries
		return nil // redisHealth reports it
	}

	capacity, _ := pressure.ReadCapacity(ctx, s.Messages) // after a failure, the notice only lacks the size
	return []Finding{Check{Area: "store"}.Pass(capacity.Notice())}
}

func (d diagnosis) snapshot(ctx context.Context, s *direct.Storage, shard string) (*pressure.Snapshot, error) {
	topics, err := backend.ResolvedTopics(ctx, d.Config, s.Redis)
	if err != nil {
		return nil, err
	}
	return memory.Source(d.Namespace, s.Redis, s.Messages).Snapshot(ctx, shard, topics)
}
