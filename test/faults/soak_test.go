package faults

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/faults/cut"
	"github.com/korvet-io/korvet/test/faults/members"
	"github.com/korvet-io/korvet/test/harness"
)

const (
	// stallLimit is how soon after a fault every partition must make progress.
	stallLimit = 15 * time.Second
	soakPoll   = 100 * time.Millisecond
)

// soak is a cluster on the production profile under load. docs/internals/development.md describes the test.
type soak struct {
	*world
	*harness.Production
	redisLinks map[string]*cut.Proxy // by the server's address
	storeLink  *cut.Proxy

	pace    pace
	topics  []*soakTopic
	groups  []*members.Group
	watches []func() func() []string // each starts to watch a workload for progress
	slowest time.Duration            // recovery from a fault, by the clock
}

// KORVET_TEST_SOAK is how long faults are injected. It also selects the full load.
func TestSoak(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	length, pace := time.Duration(rounds(45))*time.Second, lightPace
	if text := os.Getenv("KORVET_TEST_SOAK"); text != "" {
		parsed, err := time.ParseDuration(text)
		if err != nil {
			t.Fatalf("KORVET_TEST_SOAK: %v", err)
		}
		length, pace = parsed, fullPace
	}
	for _, topology := range []harness.Topology{harness.Sentinel, harness.Cluster} {
		t.Run(topology.String(), func(t *testing.T) {
			t.Parallel()
			s := startSoak(t, topology)
			s.pace = pace
			s.startTopics()
			s.startGroups()
			transfers := s.startBank()
			s.awaitProgress()
			began := time.Now()
			brokerFault, storageFault := s.shuffled(s.brokerFaults()), s.shuffled(s.storageFaults())
			for time.Since(began) < length {
				switch s.rnd.IntN(4) {
				case 0:
					s.round(brokerFault())
				case 1:
					s.round(storageFault())
				default:
					s.round(storageFault(), brokerFault())
				}
			}
			s.logf("%d faults in %v, slowest recovery %v", s.faults, time.Since(began).Round(time.Second), s.slowest)
			s.check(transfers)
		})
	}
}

func startSoak(t *testing.T, topology harness.Topology) *soak {
	t.Logf("KORVET_TEST_SEED=%d", seed())
	s := &soak{world: &world{t: t, rnd: rand.New(rand.NewPCG(seed(), uint64(topology)))}, redisLinks: map[string]*cut.Proxy{}}
	link := func(address string) *cut.Proxy {
		proxy, err := cut.Start(address, seed())
		s.must(err)
		t.Cleanup(proxy.Close)
		return proxy
	}
	s.Production = harness.StartProduction(t, harness.Profile{
		Brokers: 3, Topology: topology,
		RedisProxy: func(address string) string {
			s.redisLinks[address] = link(address)
			return s.redisLinks[address].Addr()
		},
		S3Proxy: func(address string) string {
			s.storeLink = link(address)
			return s.storeLink.Addr()
		},
		// Redis's default user accepts any password. The proxies recognise a broker by it.
		BrokerArgs: func(id int) []string {
			return []string{"--korvet.redis.username=default", "--korvet.redis.password=" + brokerName(id)}
		},
	})
	for id, b := range s.Brokers {
		s.keepLog(brokerName(id), b.Logs)
	}
	servers := s.Deployment.Servers()
	if d, ok := s.Deployment.(*redistest.Sentinel); ok {
		servers = slices.Concat(servers, d.Sentinels)
	}
	for _, server := range servers {
		s.keepRedisLog("redis-"+server.Announced(), server)
	}
	return s
}

func brokerName(id int) string { return fmt.Sprint("broker-", id) }

func (s *soak) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// logf logs with the time, for comparison with the servers' logs.
func (s *soak) logf(format string, args ...any) {
	s.t.Helper()
	s.t.Log(time.Now().Format("15:04:05.000"), fmt.Sprintf(format, args...))
}

// round injects faults that overlap while a new consumer replays a topic, ends them, and requires progress.
func (s *soak) round(faults ...fault) {
	defer s.replay(s.topics[s.rnd.IntN(len(s.topics))])()
	var ends []func()
	for _, inject := range faults {
		s.pass(time.Second)
		ends = append(ends, inject())
		s.faults++
	}
	s.pass(12 * time.Second) // some faults end before they are detected, others outlast leases and sessions
	if s.rnd.IntN(5) == 0 {
		time.Sleep(s.pace.outage)
	}
	for _, end := range ends {
		end()
	}
	s.Deployment.AwaitHealthy()
	for _, b := range s.Brokers {
		redistest.Eventually(s.t, "a broker's process to run", func() bool { time.Sleep(soakPoll); return isLive(b) })
	}
	s.logf("faults ended")
	ended := time.Now()
	last, late := s.awaitProgress()
	took := time.Since(ended).Round(soakPoll)
	s.slowest = max(s.slowest, took)
	s.logf("progress everywhere after %v, last: %s", took, strings.Join(last, ", "))
	if len(late) > 0 {
		s.t.Errorf("stalled for %v after the faults ended: %s", stallLimit, strings.Join(late, ", "))
	}
	for _, b := range s.Brokers {
		b.AwaitReady()
	}
}

// awaitProgress waits for progress in every workload. It lists the slowest, and those that had made none at stallLimit.
// It counts polls instead of reading a clock, so time in which this process or a broker waited for a CPU is left out.
func (s *soak) awaitProgress() (last, late []string) {
	var watches []func() []string
	for _, start := range s.watches {
		watches = append(watches, start())
	}
	for took := time.Duration(0); ; took += soakPoll {
		var stalled []string
		for _, list := range watches {
			stalled = append(stalled, list()...)
		}
		switch {
		case len(stalled) == 0:
			return last, late
		case took == stallLimit:
			late = stalled
		case took >= patience:
			s.t.Fatalf("no progress for %v: %s", took, strings.Join(stalled, ", "))
		}
		last = stalled
		time.Sleep(soakPoll)
		for _, b := range s.Brokers {
			if !isLive(b) {
				s.t.Fatalf("the broker at %s has ended", b.Addr)
			}
		}
	}
}

// isLive asks /livez, which depends on nothing but the broker getting CPU.
func isLive(b *harness.Broker) bool {
	resp, err := (&http.Client{Timeout: patience}).Head(b.URL("/livez"))
	return err == nil && resp.Body.Close() == nil
}
