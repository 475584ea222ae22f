package pressure

import (
	"context"

	"github.com/dustin/go-humanize"
)

// Capacity is the memory, in bytes, that large topics can fill in all primaries together. Without an object store, a
// cluster holds no more. It is 0 if a primary has no maxmemory.
type Capacity int64

// CapacityOf takes the maxmemory of each primary.
func CapacityOf(limits []int64) (c Capacity) {
	for _, limit := range limits {
		if limit == 0 {
			return 0
		}
		c += Capacity(Usage{Limit: limit}.LargeLimit())
	}
	return c
}

// ReadCapacity asks each primary for its maxmemory.
func ReadCapacity(ctx context.Context, redis Primaries) (Capacity, error) {
	var limits []int64
	for _, shard := range redis.Shards() {
		_, limit, err := redis.MemoryOf(ctx, shard)
		if err != nil {
			return 0, err
		}
		limits = append(limits, limit)
	}
	return CapacityOf(limits), nil
}

// Notice tells an operator what a cluster without an object store can hold, and how it can hold more.
func (c Capacity) Notice() string {
	room := "Redis's memory"
	if c > 0 {
		room = humanize.IBytes(uint64(c)) + " of " + room
	}
	return "without an object store, topics have no tables, and together they must fit in " + room +
		"; to hold more, set korvet.storage.remote.path (see 'korvet docs guides/own-store')"
}
