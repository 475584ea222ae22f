package doctor

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/admin/direct"
	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/redis/redischeck"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

// RedisFix is the advice for a Redis that cannot be reached or examined.
const RedisFix = "make sure that this Redis is running and writable, that korvet.redis.* names it, " +
	"and that korvet's user may run the commands in 'korvet docs reference/redis'"

func (d diagnosis) redis(ctx context.Context) []Finding {
	ctx, cancel := context.WithTimeout(ctx, d.timeout)
	defer cancel()
	steps := []Step{d.redisHealth, redisClocks(d.Redis), sentinels(d.Redis)}
	if same, _ := backend.SameRedis(d.Config); !same { // redisHealth reports the error
		steps = append(steps, redisClocks(d.Messages), sentinels(d.Messages))
	}
	findings := Run(ctx, steps...)
	slices.SortStableFunc(findings, func(a, b Finding) int { return cmp.Compare(a.Subject, b.Subject) })
	return findings
}

func (d diagnosis) redisHealth(ctx context.Context) (findings []Finding) {
	reports, err := direct.CheckRedis(ctx, d.Config)
	if err != nil {
		findings = append(findings, Check{Area: "redis"}.Fail(err.Error(), RedisFix))
	}
	for _, r := range reports {
		findings = append(findings, Check{Area: "redis", Subject: r.Address}.Redis(r.Findings)...)
	}
	return findings
}

func redisClocks(r config.Redis) Step {
	return func(ctx context.Context) []Finding {
		client, err := backend.Client(r)
		if err != nil {
			return nil // redisHealth reports it
		}
		defer client.Close()
		var steps []Step
		for address, node := range client.Nodes() {
			steps = append(steps, func(ctx context.Context) []Finding {
				return Check{Area: "redis", Subject: address}.RedisClock(ctx, node)
			})
		}
		return Run(ctx, steps...)
	}
}

func sentinels(r config.Redis) Step {
	return func(ctx context.Context) []Finding {
		o, err := backend.ConnOptions(r)
		if err != nil {
			return nil // redisHealth reports it
		}
		return Sentinels(ctx, o)
	}
}

// Redis converts the findings of package redischeck, and only counts those that passed.
func (c Check) Redis(all []redischeck.Finding) (findings []Finding) {
	for _, f := range all {
		if f.Level != redischeck.OK {
			findings = append(findings,
				Finding{c, f.Level, strings.TrimSuffix(f.Seen+"; "+f.Why, "; "), cmp.Or(f.Remedy(), RedisFix)})
		}
	}
	if n := redischeck.Count(all, redischeck.OK); n > 0 {
		findings = append(findings, c.Pass(fmt.Sprintf("%d checks passed; 'korvet redis check' lists them", n)))
	}
	return findings
}

// RedisClock compares the clock of one Redis server with ours.
func (c Check) RedisClock(ctx context.Context, node rueidis.Client) []Finding {
	before := time.Now()
	reply, err := node.Do(ctx, node.B().Time().Build()).AsIntSlice()
	if err != nil || len(reply) != 2 {
		return []Finding{c.Warn(fmt.Sprintf("cannot read its clock: %v", err), RedisFix)}
	}
	return []Finding{c.clock(time.Unix(reply[0], reply[1]*1000), before, time.Now())}
}

// Sentinels asks each configured Sentinel for the primary. Brokers need only one to respond, but a failover needs a
// majority.
func Sentinels(ctx context.Context, o redisconn.Options) []Finding {
	var steps []Step
	for _, address := range o.Sentinel.Nodes {
		c := Check{Area: "sentinel", Subject: address}
		steps = append(steps, func(ctx context.Context) []Finding {
			primary, err := redisconn.SentinelPrimary(ctx, o, address)
			if err != nil {
				return []Finding{c.Warn(err.Error()+"; a failover needs a majority of the Sentinels",
					"start this Sentinel, or correct korvet.redis.sentinel.*")}
			}
			return []Finding{c.Pass("it reports the primary " + primary)}
		})
	}
	return Run(ctx, steps...)
}
