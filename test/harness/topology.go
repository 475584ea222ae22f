package harness

import (
	"cmp"
	"os"

	"github.com/korvet-io/korvet/internal/redis/redistest"
)

// Topology is how the Redis of the production profile is deployed.
type Topology int

// The topologies.
const (
	Single Topology = iota
	Sentinel
	Cluster
)

func (t Topology) String() string { return [...]string{"single", "sentinel", "cluster"}[t] }

// NoReplicas, as Profile.Replicas, starts primaries without replicas.
const NoReplicas = -1

// startRedis starts the profile's Redis servers, each behind a delay, and records the flags that point to them.
func (p *Production) startRedis(profile Profile) {
	p.t.Helper()
	policy := cmp.Or(os.Getenv("KORVET_TEST_REDIS_POLICY"), "noeviction")
	spec := redistest.Spec{
		Args:           []string{"--maxmemory", cmp.Or(profile.MaxMemory, RedisMaxMemory), "--maxmemory-policy", policy},
		FailureTimeout: profile.FailureTimeout,
		Proxy: func(address string) string {
			if profile.RedisProxy != nil {
				address = profile.RedisProxy(address)
			}
			return delayed(p.t, address, RedisDelay)
		},
	}
	switch profile.Topology {
	case Single:
		p.Redis = redistest.Start(p.t, spec.Args...)
		p.Settings = []string{"--korvet.redis.uri=redis://" + spec.Proxy(p.Redis.Addr())}
		return
	case Sentinel:
		spec.Replicas = max(0, cmp.Or(profile.Replicas, 2))
		p.Deployment = redistest.StartSentinel(p.t, spec)
	case Cluster:
		spec.Shards, spec.Replicas = cmp.Or(profile.Shards, 3), max(0, cmp.Or(profile.Replicas, 1))
		p.Deployment = redistest.StartShards(p.t, spec)
	}
	p.Redis, p.Settings = p.Deployment.Servers()[0], p.Deployment.Settings()
}
