// Package batchlimit decides how large a producer's batch may be.
//
// Every topic gets the broker's base limits. Unless an operator has set those, they grow with a topic's
// max.message.bytes, as far as the broker and Redis can hold such a batch. See docs/adr/large-messages.md.
package batchlimit

import (
	"context"
	"fmt"
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
)

const (
	// usualBytes is the default of max.message.bytes, which needs no check.
	usualBytes = 1<<20 + 12
	// expansion is how many times its size a batch may take when decompressed. The defaults have this ratio too.
	expansion = 16
	// recordBytes is about the least that a record takes in an uncompressed batch.
	recordBytes = 8
	// maxRecords bounds how long one batch blocks Redis.
	maxRecords = 500_000
	// requestOverhead is the room in a request beside its largest batch.
	requestOverhead = 1 << 20
	// budgetPart is the part of the memory budget that a batch may take. Its request, its responses and its data file
	// each hold copies of it.
	budgetPart = 10
)

// Settings are a broker's limits. Sizes are in bytes.
type Settings struct {
	Base         batch.Limits
	RequestBytes int
	Explicit     config.ExplicitLimits
	MemoryBudget int
	HighWater    int // percent of maxmemory
}

// NewSettings returns the settings for a configuration.
func NewSettings(c *config.Config) Settings {
	return Settings{
		Base:         batch.Limits{MaxRecords: c.Broker.MaxBatchRecords, MaxDecompressed: int(c.Broker.MaxBatchDecompressedBytes)},
		RequestBytes: int(c.Broker.MaxRequestBytes),
		Explicit:     c.Broker.Explicit,
		MemoryBudget: int(c.Memory.Budget),
		HighWater:    c.Storage.Worker.HighWaterPercent,
	}
}

// Largest returns limits that no topic exceeds.
func (s Settings) Largest() batch.Limits {
	limits := s.Base
	if !s.Explicit.BatchRecords {
		limits.MaxRecords = maxRecords
	}
	if !s.Explicit.BatchBytes {
		limits.MaxDecompressed = min(s.withinBudget(), record.MaxBytes)
	}
	return limits
}

func (s Settings) withinBudget() int { return max(s.Base.MaxDecompressed, s.MemoryBudget/budgetPart) }

// ForRequest returns the size limit of a request, given the largest max.message.bytes of all topics.
func (s Settings) ForRequest(maxMessageBytes int) int {
	if s.Explicit.RequestBytes {
		return s.RequestBytes
	}
	return max(s.RequestBytes, min(maxMessageBytes, s.Largest().MaxDecompressed)+requestOverhead)
}

// Policy applies Settings to topics. It keeps no state, and is safe for concurrent use.
type Policy struct {
	Settings
	Redis Primaries // nil if Redis has no limits
}

// ForBatch returns the limits for a batch of sentBytes that exceeds the base limits, and what to change if it exceeds
// these too. It may send requests to Redis.
func (p *Policy) ForBatch(ctx context.Context, topic *topicconfig.Effective, sentBytes int) (batch.Limits, string) {
	limits := p.Base
	limits.MaxRecords = max(limits.MaxRecords, min(sentBytes/recordBytes, p.Largest().MaxRecords))
	if p.Explicit.BatchBytes {
		return limits, raiseBase
	}

	tightest := bound{max(int(topic.MaxMessageBytes), expansion*sentBytes), "raise max.message.bytes"}
	if tightest.bytes > limits.MaxDecompressed {
		for _, b := range p.bounds(ctx, topic) {
			if b.bytes < tightest.bytes {
				tightest = b
			}
		}
	}

	limits.MaxDecompressed = max(limits.MaxDecompressed, tightest.bytes)
	return limits, tightest.remedy
}

// Warning says what keeps a topic from taking batches of its max.message.bytes, or returns "". It may send requests to
// Redis.
func (p *Policy) Warning(ctx context.Context, topic *topicconfig.Effective) string {
	wanted := int(topic.MaxMessageBytes)
	if wanted <= usualBytes {
		return ""
	}

	bounds := p.bounds(ctx, topic)
	bounds = append(bounds, bound{int(topic.MaxDecompressedMessageBytes), "raise max.decompressed.message.bytes"})
	if p.Explicit.RequestBytes {
		bounds = append(bounds, bound{p.RequestBytes, "raise korvet.broker.max-request-bytes"})
	}

	var obstacles []string
	for _, b := range bounds {
		// A bound above the largest record is not worth raising.
		if b.bytes < wanted && b.bytes <= record.MaxBytes {
			obstacles = append(obstacles, fmt.Sprintf("above %s, %s", size(b.bytes), b.remedy))
		}
	}
	if len(obstacles) == 0 {
		return ""
	}
	return fmt.Sprintf("max.message.bytes is %s, but such batches can be refused: %s",
		size(wanted), strings.Join(obstacles, "; "))
}

func size(bytes int) string { return humanize.IBytes(uint64(bytes)) }
