package redisio

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/resp"
)

// memoryUse is in bytes; a limit of 0 means no maxmemory.
type memoryUse struct{ used, limit int64 }

func (m memoryUse) usedFraction() float64 {
	if m.limit == 0 {
		return 0
	}
	return float64(m.used) / float64(m.limit)
}

// Memory returns the used bytes and the maxmemory of the fullest reachable primary. A limit of 0 means none.
func (c *Client) Memory(ctx context.Context) (used, limit int64, err error) {
	all, err := queryAll(ctx, c, (*node).memory)
	if err != nil {
		return 0, 0, err
	}
	m := slices.MaxFunc(all, func(a, b memoryUse) int {
		return cmp.Or(cmp.Compare(a.usedFraction(), b.usedFraction()), cmp.Compare(a.used, b.used))
	})
	return m.used, m.limit, nil
}

// MemoryOf is like Memory for the primary at one of the addresses that Shards returns.
func (c *Client) MemoryOf(ctx context.Context, shard string) (used, limit int64, err error) {
	m, err := c.node(c.topology.Primary(shard)).memory(ctx)
	return m.used, m.limit, err
}

// MachineMemory returns the bytes of memory of each primary's machine, by address, as MemoryOf last saw them. It sends
// no request.
func (c *Client) MachineMemory() map[string]int64 {
	machines := map[string]int64{}
	for _, n := range c.allNodes() {
		machines[n.address] = n.machineMemory.Load()
	}
	return machines
}

func (n *node) memory(ctx context.Context) (memoryUse, error) {
	v, err := n.commands.value(ctx, resp.AppendCommand(nil, "INFO", "memory"))
	if err != nil {
		return memoryUse{}, fmt.Errorf("read memory: %w", err)
	}
	// A field that the server hides counts as 0.
	used := redisconn.InfoNumber(v.Str, "used_memory")
	limit := redisconn.InfoNumber(v.Str, "maxmemory")
	n.machineMemory.Store(redisconn.InfoNumber(v.Str, "total_system_memory"))
	// AOF and replica buffers do not count towards maxmemory.
	exempt := redisconn.InfoNumber(v.Str, "mem_not_counted_for_evict")
	return memoryUse{max(0, used-exempt), limit}, nil
}
