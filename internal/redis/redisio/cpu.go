package redisio

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/resp"
)

// CPUTimes returns the CPU time that each reachable primary's main thread has used, by address. It is 0 if a server
// hides it.
func (c *Client) CPUTimes(ctx context.Context) (map[string]time.Duration, error) {
	all, err := queryAll(ctx, c, (*node).cpuTime)
	if err != nil {
		return nil, err
	}

	times := map[string]time.Duration{}
	for _, t := range all {
		times[t.address] = t.used
	}
	return times, nil
}

type cpuTime struct {
	address string
	used    time.Duration
}

func (n *node) cpuTime(ctx context.Context) (cpuTime, error) {
	info, err := n.commands.value(ctx, resp.AppendCommand(nil, "INFO", "cpu"))
	if err != nil {
		return cpuTime{}, fmt.Errorf("read CPU time: %w", err)
	}

	t := cpuTime{address: n.address}
	for _, field := range []string{"used_cpu_sys_main_thread", "used_cpu_user_main_thread"} {
		seconds, _ := strconv.ParseFloat(redisconn.InfoField(info.Str, field), 64)
		t.used += time.Duration(seconds * float64(time.Second))
	}
	return t, nil
}
