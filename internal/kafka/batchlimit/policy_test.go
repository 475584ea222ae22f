package batchlimit

import (
	"context"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/redis/redisio"
)

const mib = 1 << 20

// oneLimitedShard is a cluster whose other primary has no limits.
type oneLimitedShard redisio.Limits

func (oneLimitedShard) Shards() []string { return []string{"limited", "other"} }

func (s oneLimitedShard) LimitsOf(_ context.Context, shard string) redisio.Limits {
	return map[string]redisio.Limits{"limited": redisio.Limits(s)}[shard]
}

func defaults(maxMessageBytes int32) (*Policy, *topicconfig.Effective) {
	schema, _ := topicconfig.New(topicconfig.Options{})
	topic := schema.Effective("t", nil)
	topic.MaxMessageBytes = maxMessageBytes
	return &Policy{Settings: NewSettings(config.Defaults())}, &topic
}

func TestTheTightestBoundLimitsABatchAndIsNamed(t *testing.T) {
	for setting, c := range map[string]struct {
		change  func(*Policy)
		wantMiB int
	}{
		"max-batch-decompressed-bytes": {func(p *Policy) { p.Explicit.BatchBytes = true }, 16},
		"korvet.memory-budget":         {func(p *Policy) { p.MemoryBudget = 250 * mib }, 25},
		"maxmemory":                    {func(p *Policy) { p.Redis = oneLimitedShard{Memory: 100 * mib} }, 20},
		"proto-max-bulk-len":           {func(p *Policy) { p.Redis = oneLimitedShard{Value: 25 * mib} }, 20},
		"client-query-buffer-limit":    {func(p *Policy) { p.Redis = oneLimitedShard{Request: 30 * mib} }, 24},
		"client-output-buffer-limit":   {func(p *Policy) { p.Redis = oneLimitedShard{ReplicaBuffer: 30 * mib} }, 24},
	} {
		p, topic := defaults(30 * mib)
		c.change(p)

		limits, remedy := p.ForBatch(t.Context(), topic, 29*mib)
		if limits.MaxDecompressed/mib != c.wantMiB || !strings.Contains(remedy, setting) {
			t.Errorf("%s: %+v and %q, want %d MiB", setting, limits, remedy, c.wantMiB)
		}
		if warning := p.Warning(t.Context(), topic); !strings.Contains(warning, setting) {
			t.Errorf("%s is not named by the warning %q", setting, warning)
		}
	}
}

func TestABatchMayExpandToItsTopicsLimitOrSixteenfold(t *testing.T) {
	for _, c := range []struct{ topic, sent, bytes, records int }{
		{mib, 1000, 16 * mib, 150_000},
		{mib, mib, 16 * mib, 150_000},
		{30 * mib, 1000, 30 * mib, 150_000},
		{30 * mib, 3 * mib, 48 * mib, 393_216},
		{30 * mib, 30 * mib, 1024 * mib / 10, 500_000},
	} {
		p, topic := defaults(int32(c.topic))

		limits, _ := p.ForBatch(t.Context(), topic, c.sent)
		warning := p.Warning(t.Context(), topic)
		if limits.MaxDecompressed != c.bytes || limits.MaxRecords != c.records || warning != "" {
			t.Errorf("%+v: got %+v and the warning %q", c, limits, warning)
		}
	}
}

func TestASharedTopicIgnoresRedis(t *testing.T) {
	p, topic := defaults(100 * mib)
	p.Redis = oneLimitedShard{Memory: 32 * mib}
	topic.Layout = record.SharedLayout

	if warning := p.Warning(t.Context(), topic); warning != "" {
		t.Error(warning)
	}
}

func TestTheRequestLimitFollowsTheTopicsUnlessItIsSet(t *testing.T) {
	p, topic := defaults(150 * mib)
	p.MemoryBudget = 4096 * mib
	for largest, want := range map[int]int{1: 100, 150: 151, 2000: 201} {
		if got := p.ForRequest(largest * mib); got != want*mib {
			t.Errorf("batches of %d MiB get requests of %d bytes, want %d MiB", largest, got, want)
		}
	}

	p.Explicit.RequestBytes = true
	warning := p.Warning(t.Context(), topic)
	if got := p.ForRequest(150 * mib); got != 100*mib || !strings.Contains(warning, "max-request-bytes") {
		t.Errorf("an explicit limit gives %d bytes and the warning %q", got, warning)
	}
}
