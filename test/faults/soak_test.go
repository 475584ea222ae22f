package faults

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/faults/cut"
	"github.com/korvet-io/korvet/test/faults/members"
	"github.com/korvet-io/korvet/test/faults/queue"
	"github.com/korvet-io/korvet/test/harness"
)

const (
	soakPoll = 100 * time.Millisecond
	// adminTimeout limits one request of the test to the cluster.
	adminTimeout = 15 * time.Second
)

// stallLimit returns how long a workload may go without progress. `make soak` holds the brokers to their target. Other
// runs must pass on a slow machine too, so only a real stall reaches their limit.
func stallLimit() time.Duration {
	if os.Getenv("KORVET_TEST_SOAK") != "" {
		return 15 * time.Second
	}
	return time.Minute
}

// soak is a cluster on the production profile under load.
type soak struct {
	*world
	*harness.Production
	redisLinks map[string]*cut.Proxy // by the server's address
	storeLink  *cut.Proxy

	pace          pace
	clientOptions []kgo.Opt
	topics        []*soakTopic
	groups        []*members.Group
	queues        map[*soakTopic]*queue.Queue
	liveTables    *liveTables
	watches       []func() func() []string // each starts to watch a workload for progress
	// watchReaders is such a function for a librdkafka group. With its default timeouts, it waits a minute for a broker
	// that does not respond, so it need not make progress during every fault.
	watchReaders func() func() []string
	slowest      time.Duration // recovery from a fault, by the clock
}

// soakSettings returns for how long faults are injected, and at which pace. KORVET_TEST_SOAK sets the length, and
// selects the full pace unless KORVET_TEST_SOAK_PACE is "light".
func soakSettings(t *testing.T, defaultSeconds int) (time.Duration, pace) {
	text := os.Getenv("KORVET_TEST_SOAK")
	if text == "" {
		return time.Duration(rounds(defaultSeconds)) * time.Second, lightPace
	}
	length, err := time.ParseDuration(text)
	if err != nil {
		t.Fatalf("KORVET_TEST_SOAK: %v", err)
	}
	if os.Getenv("KORVET_TEST_SOAK_PACE") == "light" {
		return length, lightPace
	}
	return length, fullPace
}

// Each round kills, freezes, cuts off or restarts brokers, Redis, the store or a whole machine, or causes a failover or a
// slot migration. Once the fault has ended and the replicas are online, all of the load must make progress within
// stallLimit. Time in which the test itself waits for a CPU does not count. No setting mentions replicas.
//
// At the end, the checker looks for lost, duplicated and reordered records, commits that went back, rebalances, records
// that a share group lost or got again after acknowledging them, wrong table rows, aborted reads, lost writes and torn
// transactions. Loading a live table may fail during a fault, but must never be stale or wrong.
func TestSoak(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	length, pace := soakSettings(t, 45)
	for _, topology := range []harness.Topology{harness.Sentinel, harness.Cluster} {
		t.Run(topology.String(), func(t *testing.T) {
			t.Parallel()
			s := startSoak(t, harness.Profile{Topology: topology})
			s.pace = pace
			s.startTopics()
			s.startGroups()
			s.startQueues()
			transfers := s.startBank()
			s.awaitProgress()
			began := time.Now()
			brokerFault, storageFault := s.shuffled(s.brokerFaults()), s.shuffled(s.storageFaults())
			machineFault := s.shuffled(s.machineFaults())
			for time.Since(began) < length {
				switch s.rnd.IntN(5) {
				case 0:
					s.round(brokerFault())
				case 1:
					s.round(storageFault())
				case 2:
					s.round(machineFault())
				default:
					s.round(storageFault(), brokerFault())
				}
			}
			s.logf("%d faults in %v, slowest recovery %v", s.faults, time.Since(began).Round(time.Second), s.slowest)
			s.check(transfers)
		})
	}
}

func startSoak(t *testing.T, profile harness.Profile) *soak {
	t.Logf("KORVET_TEST_SEED=%d", seed())
	s := &soak{world: &world{t: t, rnd: rand.New(rand.NewPCG(seed(), uint64(profile.Topology)))}, redisLinks: map[string]*cut.Proxy{}}
	link := func(address string) *cut.Proxy {
		proxy, err := cut.Start(address, seed())
		s.must(err)
		t.Cleanup(proxy.Close)
		return proxy
	}
	profile.Brokers = 3
	profile.RedisProxy = func(address string) string {
		s.redisLinks[address] = link(address)
		return s.redisLinks[address].Addr()
	}
	profile.S3Proxy = func(address string) string {
		s.storeLink = link(address)
		return s.storeLink.Addr()
	}
	// Redis's default user accepts any password. The proxies recognise a broker and its machine by it.
	profile.BrokerArgs = func(id int) []string {
		password := brokerName(id) + "-on-" + redistest.MachineName(id)
		return []string{
			"--korvet.redis.username=default", "--korvet.redis.password=" + password,
			"--korvet.redis.sentinel.username=default", "--korvet.redis.sentinel.password=" + password,
		}
	}
	s.Production = harness.StartProduction(t, profile)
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
		s.sleepUpTo(time.Second)
		ends = append(ends, inject())
		s.faults++
	}
	s.sleepUpTo(12 * time.Second) // some faults end before they are detected, others outlast leases and sessions
	if s.rnd.IntN(5) == 0 {
		time.Sleep(s.pace.outage)
	}
	s.heal(ends...)
}

// heal ends faults and requires progress.
func (s *soak) heal(ends ...func()) {
	for _, end := range ends {
		end()
	}
	s.Deployment.AwaitHealthy()
	s.logf("faults ended")
	s.requireRecovery()
}

// requireRecovery requires progress, and waits until every broker is ready.
func (s *soak) requireRecovery() {
	ended := time.Now()
	last, late := s.awaitProgress()
	took := time.Since(ended).Round(soakPoll)
	s.slowest = max(s.slowest, took)
	s.logf("progress everywhere after %v, last: %s", took, strings.Join(last, ", "))
	if len(late) > 0 {
		s.t.Errorf("stalled for %v after the faults ended: %s", stallLimit(), strings.Join(late, ", "))
	}
	for _, b := range s.Brokers {
		b.AwaitReady()
	}
}

// awaitProgress waits until every broker responds and every workload has made progress. It lists the slowest, and
// those that had made none at stallLimit.
func (s *soak) awaitProgress() (last, late []string) {
	last, late, err := pollProgress(append(s.startWatches(), s.watchReaders(), s.silentBrokers))
	s.must(err)
	return last, late
}

func (s *soak) startWatches() (watches []func() []string) {
	for _, start := range s.watches {
		watches = append(watches, start())
	}
	return watches
}

// silentBrokers lists the brokers that do not respond on /livez.
func (s *soak) silentBrokers() (silent []string) {
	for _, b := range s.Brokers {
		client := b.HTTPClient()
		client.Timeout = time.Second
		resp, err := client.Head(b.URL("/livez"))
		if err != nil || resp.Body.Close() != nil {
			silent = append(silent, "the broker at "+b.Addr)
		}
	}
	return silent
}

// pollProgress polls the watches until none lists a stalled workload. Time counts by the clock, also while a watch
// blocks. Only time in which this process overslept is left out, since its own clients could not run then.
func pollProgress(watches []func() []string) (last, late []string, err error) {
	for began := time.Now(); ; {
		var stalled []string
		for _, list := range watches {
			stalled = append(stalled, list()...)
		}
		took := time.Since(began)
		if took >= stallLimit() && late == nil {
			if late = slices.Concat(last, stalled); late == nil {
				late = []string{"a poll for progress"}
			}
			slices.Sort(late)
			late = slices.Compact(late)
		}
		switch {
		case len(stalled) == 0:
			return last, late, nil
		case took >= waitTimeout:
			return last, late, fmt.Errorf("no progress for %v: %s", took, strings.Join(stalled, ", "))
		}
		last = stalled
		slept := time.Now()
		time.Sleep(soakPoll)
		began = began.Add(time.Since(slept) - soakPoll)
	}
}

func TestSoakCountsTheTimeOfPollsThatBlock(t *testing.T) {
	for polls, want := range map[int][]string{2: nil, 3: {"broker"}} {
		synctest.Test(t, func(t *testing.T) {
			hung := func() []string {
				if polls--; polls < 0 {
					return nil
				}
				time.Sleep(stallLimit() / 3)
				return []string{"broker"}
			}
			if _, late, err := pollProgress([]func() []string{hung}); err != nil || !slices.Equal(late, want) {
				t.Errorf("late: %v, error %v; want %v", late, err, want)
			}
		})
	}
}
