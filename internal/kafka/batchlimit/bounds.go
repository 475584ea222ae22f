package batchlimit

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"time"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/storage/pressure"
)

const (
	raiseBase = "raise or unset korvet.broker.max-batch-decompressed-bytes"
	// redisWait bounds the wait for the limits of all primaries.
	redisWait = 2 * time.Second
)

// Primaries are the Redis servers that hold the logs; redisio.Client implements it.
type Primaries interface {
	Shards() []string
	LimitsOf(ctx context.Context, shard string) redisio.Limits
}

// bound is the largest batch that one resource can take, and how to get more.
type bound struct {
	bytes  int
	remedy string
}

// bounds returns what limits the decompressed size of a topic's batches, apart from its own settings.
func (p *Policy) bounds(ctx context.Context, topic *topicconfig.Effective) []bound {
	all := p.brokerBounds()
	if p.Redis != nil && topic.Layout != record.SharedLayout { // A shared topic's large batches bypass Redis.
		all = append(all, p.redisBounds(ctx)...)
	}
	return append(all, bound{record.MaxBytes, "split the data, since korvet stores no larger record"})
}

func (p *Policy) brokerBounds() []bound {
	if p.Explicit.BatchBytes {
		return []bound{{p.Base.MaxDecompressed, raiseBase}}
	}

	return []bound{{p.withinBudget(), fmt.Sprintf("raise korvet.memory-budget to %d times the size", budgetPart)}}
}

// redisBounds returns the least of each limit over all primaries, because a topic can get a partition on any of them.
func (p *Policy) redisBounds(ctx context.Context) []bound {
	ctx, cancel := context.WithTimeout(ctx, redisWait)
	defer cancel()

	memory := bound{math.MaxInt, "raise Redis's maxmemory (korvet.redis.child-maxmemory), or use storage.layout=shared"}
	value := bound{math.MaxInt, "raise Redis's proto-max-bulk-len"}
	request := bound{math.MaxInt, "raise Redis's client-query-buffer-limit"}
	output := bound{math.MaxInt, "raise Redis's client-output-buffer-limit"}
	for _, shard := range p.Redis.Shards() {
		limits := p.Redis.LimitsOf(ctx, shard)
		memory.lower(pressure.LargestWrite(limits.Memory, p.HighWater))
		value.lower(withMargin(limits.Value))
		request.lower(withMargin(limits.Request))
		output.lower(withMargin(limits.Reply))
		output.lower(withMargin(limits.ReplicaBuffer))
	}
	return []bound{memory, value, request, output}
}

// lower applies a limit, for which 0 means none.
func (b *bound) lower(limit int64) { b.bytes = min(b.bytes, cmp.Or(int(limit), math.MaxInt)) }

// withMargin leaves room for a batch's framing, and for Redis's allocator, which rounds sizes up by up to a quarter.
func withMargin(limit int64) int64 { return limit / 5 * 4 }
