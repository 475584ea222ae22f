// Package pressure tracks how close Redis is to its maxmemory and slows producers down before Redis refuses their writes.
// The storage worker frees the memory; see docs/adr/memory-pressure.md.
package pressure

import "math"

const (
	// maxReserve and maxThrottleZone keep a large Redis from being throttled with gigabytes free.
	maxReserve      = 128 << 20
	maxThrottleZone = 512 << 20
	// zonesPerSecond is the rate at the start of the throttle zone, in multiples of the zone's size.
	zonesPerSecond = 16
	// minRate, in bytes a second, keeps requests moving. A client that times out sends its requests again while the
	// originals still wait in the socket, which duplicates records unless the producer is idempotent.
	minRate = 1 << 20
)

// Usage is one reading of Redis's memory, in bytes. A Limit of 0 means no maxmemory.
type Usage struct {
	Used, Limit int64
	Shard       string // the address of the primary
}

// Above reports whether more than percent of maxmemory is in use.
func (u Usage) Above(percent int) bool { return u.Limit > 0 && u.Used*100 > u.Limit*int64(percent) }

// Ceiling is the usage that throttling aims to stay below. The rest is left to client buffers, offset commits and
// topics without a remote tier.
func (u Usage) Ceiling() int64 { return u.Limit - min(u.Limit/10, maxReserve) }

// Throttled reports whether producers are slowed down at this usage.
func (u Usage) Throttled() bool { return u.Limit > 0 && u.Ceiling()-u.Used < u.throttleZone() }

func (u Usage) throttleZone() int64 { return min(u.Limit/5, maxThrottleZone) }

// rate is how many bytes a second may be added to Redis. It falls with the square of the memory left below the
// ceiling, so that this memory lasts through a slow copy and producers slow down instead of stopping.
func (u Usage) rate() float64 {
	if !u.Throttled() {
		return math.Inf(1)
	}
	free := float64(max(0, u.Ceiling()-u.Used))
	return max(minRate, zonesPerSecond*free*free/float64(max(1, u.throttleZone())))
}
