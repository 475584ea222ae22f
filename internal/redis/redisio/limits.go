package redisio

import (
	"context"
	"strconv"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/resp"
)

// Limits are the settings of a Redis server that bound one entry, in bytes. 0 means that there is no limit, or that the
// server has not told it: many hosted services refuse CONFIG GET.
type Limits struct {
	Memory        int64 // maxmemory
	Value         int64 // proto-max-bulk-len
	Request       int64 // client-query-buffer-limit
	Reply         int64 // client-output-buffer-limit for normal clients
	ReplicaBuffer int64 // client-output-buffer-limit for replicas
}

// LimitsOf asks the primary at one of the addresses that Shards returns.
func (c *Client) LimitsOf(ctx context.Context, shard string) Limits {
	n := c.node(c.topology.Primary(shard))
	memory, _ := n.memory(ctx)
	value, _ := strconv.ParseInt(n.setting(ctx, "proto-max-bulk-len"), 10, 64)
	request, _ := strconv.ParseInt(n.setting(ctx, "client-query-buffer-limit"), 10, 64)
	output := n.setting(ctx, "client-output-buffer-limit")

	return Limits{
		Memory: memory.limit, Value: value, Request: request,
		Reply:         redisconn.OutputLimit(output, "normal"),
		ReplicaBuffer: redisconn.OutputLimit(output, "replica"),
	}
}

// setting returns the value of one of Redis's settings, or "" if it cannot be read.
func (n *node) setting(ctx context.Context, name string) string {
	v, err := n.commands.value(ctx, resp.AppendCommand(nil, "CONFIG", "GET", name))
	if err != nil || len(v.Elems) != 2 {
		return ""
	}
	return v.Elems[1].Str
}
