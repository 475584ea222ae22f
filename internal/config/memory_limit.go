package config

import (
	"cmp"
	"fmt"
	"math"
)

// This file divides the memory of a machine or container. See docs/adr/memory-budget.md.

const (
	// processOverhead is what the two programs need beside the budget and maxmemory.
	processOverhead = 32 << 20
	minChildMemory  = 16 << 20
	// ampleReplicaBuffer is the least that a primary buffers for a follower, where memory is plentiful.
	ampleReplicaBuffer = 256 << 20
)

// fitMemory lowers the default budget to the process's memory limit. A child Redis would take a part of that.
func (c *Config) fitMemory(limit int64, chosen map[string]entry, values *Values) {
	c.Memory.Limit = Bytes(limit)
	if _, explicit := chosen[memoryBudgetName]; explicit || limit <= 0 {
		return
	}

	switch {
	case c.IsPeer():
		limit /= 4
	case !c.Redis.Configured:
		limit /= 3
	}
	if limit < defaultMemoryBudget {
		budget := max(wholeMB(limit), minMemoryBudget)
		c.Memory.Budget = Bytes(budget)
		values.put(Value{Name: memoryBudgetName, Text: formatBytes(budget), Origin: "from the available memory"})
	}
}

func wholeMB(n int64) int64 { return n >> 20 << 20 }

func (m Memory) limit() int64 { return cmp.Or(int64(m.Limit), math.MaxInt64) }

// ReplicaBuffer returns the bytes of writes that a member's Redis may hold for a follower, on top of its maxmemory.
func (m Memory) ReplicaBuffer(maxMemory int64) int64 {
	return max(maxMemory/4, min(m.limit()/8, ampleReplicaBuffer))
}

// ChildMemory returns the maxmemory of a child Redis in bytes. machine is the memory that this Redis has found, or 0,
// and matters outside Linux. The result is 0 if nothing is known.
func (c *Config) ChildMemory(machine int64) int64 {
	limit := min(c.Memory.limit(), cmp.Or(machine, math.MaxInt64))
	if c.Redis.ChildMaxMemory > 0 || limit == math.MaxInt64 {
		return int64(c.Redis.ChildMaxMemory)
	}

	broker := min(c.brokerMemory(), limit/4*3) // A share that was set to "unlimited" must leave something.
	rest := limit - broker - processOverhead
	most := limit
	if c.IsPeer() {
		most = limit / 3
		rest -= c.Memory.ReplicaBuffer(most)
	}

	// A fork may come to hold a copy of all data. Fragmentation and the buffer of the AOF take another quarter.
	return max(wholeMB(min(rest/9*4, most)), minChildMemory)
}

// MemoryWarning says why the settings cannot fit into the available memory, or returns "".
func (c *Config) MemoryWarning(hasChild bool) string {
	size := func(n int64) string { return formatBytes(wholeMB(n)) }
	needed := c.brokerMemory()
	parts := fmt.Sprintf("%s for the broker (%s)", size(needed), memoryBudgetName)

	if hasChild {
		redis := min(c.ChildMemory(0), 1<<50) // The sum must not overflow.
		needed += 2 * redis
		parts += fmt.Sprintf(", %s each for Redis and its fork (korvet.redis.child-maxmemory)", size(redis))
		if c.IsPeer() {
			buffer := c.Memory.ReplicaBuffer(redis)
			needed += buffer
			parts += fmt.Sprintf(", %s for replication", size(buffer))
		}
	}

	if needed <= c.Memory.limit() {
		return ""
	}
	return fmt.Sprintf("the settings allow more than the memory limit of %s, so a process may be killed under load: %s",
		size(c.Memory.limit()), parts)
}
