// Package pressure tracks how close Redis is to its maxmemory, and publishes a Snapshot of each primary that is short of
// memory. It slows producers down, and then holds back the topics that fill Redis, so that small topics, groups and
// transactions keep working. The storage worker frees the memory; see docs/adr/memory-pressure.md.
package pressure

import "math"

const (
	// maxHeadroom and maxThrottleZone keep a large Redis from being throttled with gigabytes free.
	maxHeadroom     = 256 << 20
	maxThrottleZone = 512 << 20
	// zonesPerSecond is the rate at the start of the throttle zone, in multiples of the zone's size.
	zonesPerSecond = 16
	// minRate, in bytes a second, keeps requests moving while there is any room for them.
	minRate = 1 << 20
	// largePart is the part of maxmemory from which a topic counts as large.
	largePart = 16
	// requestCost is about the Cost of the largest produce request that clients send by default.
	requestCost = 3 << 19
)

// Usage is one reading of Redis's memory, in bytes. A Limit of 0 means no maxmemory.
type Usage struct {
	Used, Limit int64
	Shard       string // the address of the primary
}

// Above reports whether more than percent of maxmemory is in use.
func (u Usage) Above(percent int) bool { return u.Limit > 0 && u.Used*100 > u.Limit*int64(percent) }

// Ceiling is the usage that tiering aims to stay below: 90% of a small Redis.
func (u Usage) Ceiling() int64 { return u.Limit - u.headroom() }

// LargeLimit is the usage up to which large topics are written: 91% of a small Redis.
func (u Usage) LargeLimit() int64 { return u.Limit - u.headroom()*9/10 }

// RecordLimit is the usage up to which any topic is written: 96% of a small Redis. The rest is the reserve for offset
// commits, groups, transactions, metadata, maintenance and Redis's client buffers.
func (u Usage) RecordLimit() int64 { return u.Limit - u.headroom()*4/10 }

// Full reports whether large topics have next to no room left: usage is above the ceiling, or one request would not
// fit. The latter comes first below 150 MiB, where producers would otherwise stall on a Redis that is not full.
func (u Usage) Full() bool {
	return u.Limit > 0 && u.Used > min(u.Ceiling(), u.LargeLimit()-min(requestCost, u.Limit/10))
}

// Throttled reports whether producers are slowed down at this usage.
func (u Usage) Throttled() bool { return u.Limit > 0 && u.Ceiling()-u.Used < u.throttleZone() }

func (u Usage) headroom() int64     { return min(u.Limit/10, maxHeadroom) }
func (u Usage) throttleZone() int64 { return min(u.Limit/5, maxThrottleZone) }

// limitFor returns the usage up to which a topic is written, between LargeLimit and RecordLimit. A topic must leave as
// much free as it has grown since Redis became full, so however many topics grow, there is room for one that has not.
// Its size counts by the square, which stops a large topic at once and hardly affects a small one.
func (u Usage) limitFor(size, growth int64) int64 {
	shared := float64(u.RecordLimit() - u.LargeLimit())
	large := float64(size) * largePart / float64(max(1, u.Limit))
	return u.RecordLimit() - int64(min(shared, float64(growth)+shared*large*large))
}

// rate is how many bytes a second may be added to Redis. It falls with the square of the memory left below limit, so
// that this memory lasts through a slow copy and producers slow down instead of stopping.
func (u Usage) rate(limit int64) float64 {
	if !u.Throttled() {
		return math.Inf(1)
	}
	free := float64(max(0, limit-u.Used))
	return max(minRate, zonesPerSecond*free*free/float64(max(1, u.throttleZone())))
}

// LargestWrite returns the size of the largest batch for which tiering always makes room, or 0 without a maxmemory.
// Nothing is freed below the high-water mark, so a larger batch could wait for ever. A third of the room above that mark
// is left for Redis's overhead and for other topics.
func LargestWrite(maxMemory int64, highWaterPercent int) int64 {
	room := Usage{Limit: maxMemory}.LargeLimit() - maxMemory*int64(highWaterPercent)/100
	return room / 3 * 2
}
