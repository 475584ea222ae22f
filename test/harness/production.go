package harness

import (
	"cmp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/objstore/storetest"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness/latency"
)

// The production profile.
const (
	RedisMaxMemory = "256mb"
	RedisDelay     = time.Millisecond
	S3Delay        = 30 * time.Millisecond
)

// Profile varies the production profile: brokers with default settings, a Redis with maxmemory 1 ms away, and S3 30 ms
// away. The zero value starts one broker.
type Profile struct {
	Brokers   int      // default 1
	MaxMemory string   // of Redis; default RedisMaxMemory
	FileTier  bool     // keep tables in a directory instead of S3
	Args      []string // further arguments of `korvet server`

	Topology Topology
	Shards   int // of a Cluster; default 3
	Replicas int // of each primary; default 2 with Sentinel and 1 in a Cluster, or NoReplicas
	// FailureTimeout is the silence after which Sentinel or Cluster replaces a primary; default two seconds.
	FailureTimeout time.Duration
	// RedisProxy, if set, returns a loopback address that forwards to a Redis server, to inject network faults.
	RedisProxy func(address string) string
	// S3Proxy does the same for the S3 server.
	S3Proxy func(address string) string
	// BrokerArgs, if set, returns further arguments for one broker.
	BrokerArgs func(id int) []string
}

// Production is a running cluster on the production profile. It ends with the test.
type Production struct {
	Brokers []*Broker         // by broker id
	Redis   *redistest.Server // reached without delay; the first server of a Deployment
	// Deployment is a *redistest.Sentinel or a *redistest.Cluster; nil with a single server.
	Deployment redistest.Deployment
	S3         *storetest.Server // reached without delay; nil with Profile.FileTier
	// Settings are the --korvet.* flags that name Redis and the tier, for commands such as `korvet tables`.
	Settings []string

	t          testing.TB
	args       []string
	brokerArgs func(id int) []string
}

// StartProduction starts a cluster and returns when every broker is ready.
func StartProduction(t testing.TB, profile Profile) *Production {
	t.Helper()
	p := &Production{t: t, brokerArgs: profile.BrokerArgs}
	p.startRedis(profile)
	if profile.FileTier {
		p.Settings = append(p.Settings, "--korvet.storage.remote.path=file://"+t.TempDir())
	} else {
		p.S3 = storetest.Start(t)
		address := strings.TrimPrefix(p.S3.Endpoint, "http://")
		if profile.S3Proxy != nil {
			address = profile.S3Proxy(address)
		}
		p.Settings = append(p.Settings, S3Settings(p.S3, "http://"+delayed(t, address, S3Delay))...)
	}
	p.args = append(append(p.args, p.Settings...), profile.Args...)
	for range max(1, profile.Brokers) {
		p.AddBroker()
	}
	return p
}

// AddBroker starts a broker with the next id.
func (p *Production) AddBroker() *Broker {
	p.t.Helper()
	args := append([]string{"--korvet.broker.id=" + strconv.Itoa(len(p.Brokers))}, p.args...)
	if p.brokerArgs != nil {
		args = append(args, p.brokerArgs(len(p.Brokers))...)
	}
	b := Start(p.t, Options{Own: true, Redis: p.Redis, Args: args})
	p.Brokers = append(p.Brokers, b)
	return b
}

// Seeds returns the Kafka addresses of all brokers.
func (p *Production) Seeds() []string {
	var seeds []string
	for _, b := range p.Brokers {
		seeds = append(seeds, b.Addr)
	}
	return seeds
}

// Metric returns the sum of a metric over all brokers.
func (p *Production) Metric(name string) (sum float64) {
	for _, b := range p.Brokers {
		sum += b.Metric(name)
	}
	return sum
}

// S3Settings returns the flags that put the remote tier on a test server, reached at a proxy's endpoint or, if that is
// empty, directly.
func S3Settings(s *storetest.Server, endpoint string) []string {
	const prefix = "--korvet.storage.remote."
	return []string{
		prefix + "path=" + s.Location() + "/tier",
		prefix + "s3.endpoint=" + cmp.Or(endpoint, s.Endpoint),
		prefix + "s3.region=" + storetest.Region,
		prefix + "s3.path-style-access=true",
		prefix + "s3.access-key-id=" + storetest.AccessKeyID,
		prefix + "s3.secret-access-key=" + storetest.SecretAccessKey,
	}
}

// delayed returns an address at which upstream responds after delay.
func delayed(t testing.TB, upstream string, delay time.Duration) string {
	t.Helper()
	proxy, err := latency.Start(upstream, delay)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(proxy.Close)
	return proxy.Addr()
}
