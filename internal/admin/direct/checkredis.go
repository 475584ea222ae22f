package direct

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/redis/redischeck"
)

// RedisReport holds the findings for one Redis server.
type RedisReport struct {
	Address  string               `json:"address"`
	UsedFor  string               `json:"used_for"`
	Findings []redischeck.Finding `json:"findings"`
}

// CheckRedis checks the Redis for metadata and, if it is separate, the Redis for messages. It fails if one is
// unreachable.
func CheckRedis(ctx context.Context, c *config.Config) ([]RedisReport, error) {
	same, err := backend.SameRedis(c)
	if err != nil {
		return nil, err
	}
	if same {
		return checkPrimaries(ctx, c.Redis, "metadata and messages",
			redischeck.Use{Namespace: c.Namespace, Messages: true, Peers: c.Redis.Peers.Enabled()})
	}
	metadata, err := checkPrimaries(ctx, c.Redis, "metadata",
		redischeck.Use{Namespace: c.Namespace})
	if err != nil {
		return nil, err
	}
	messages, err := checkPrimaries(ctx, c.Messages, "messages",
		redischeck.Use{Namespace: c.Namespace, Messages: true})
	return append(metadata, messages...), backend.MessagesError(err)
}

// checkPrimaries returns a report for each primary. In a Cluster, one that does not respond is a finding.
func checkPrimaries(ctx context.Context, r config.Redis, usedFor string, use redischeck.Use) ([]RedisReport, error) {
	client, err := backend.Client(r)
	if err != nil {
		return nil, err
	}
	defer client.Close()

	use.Child = r.Child
	nodes := client.Nodes()
	reports, failures := make([]RedisReport, len(nodes)), make([]error, len(nodes))
	var wg sync.WaitGroup
	for i, address := range slices.Sorted(maps.Keys(nodes)) {
		report := &reports[i]
		report.Address, report.UsedFor = address, usedFor
		wg.Go(func() {
			switch facts, err := redischeck.Read(ctx, nodes[address], use.Namespace, time.Now); {
			case err == nil:
				report.Findings = redischeck.Judge(facts, use)
			case r.Cluster:
				report.Findings = []redischeck.Finding{{
					Check: "shard", Level: redischeck.Error, Seen: "it does not respond: " + err.Error(),
					Why: "its partitions and groups are unavailable",
				}}
			default:
				failures[i] = fmt.Errorf("check Redis at %s: %w", address, err)
			}
		})
	}
	wg.Wait()
	return reports, errors.Join(failures...)
}
