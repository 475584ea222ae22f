package faults

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/faults/cut"
	"github.com/korvet-io/korvet/test/harness"
)

// impatient clients give a request up after three seconds. franz-go refreshes no metadata after a timeout, so it would
// stay with a frozen broker until its metadata expires.
var impatient = []kgo.Opt{
	kgo.RequestTimeoutOverhead(2 * time.Second), kgo.ProduceRequestTimeout(time.Second), kgo.MetadataMaxAge(3 * time.Second),
	kgo.Dialer((&backoffDialer{timeout: 3 * time.Second, backoff: time.Second}).dial),
}

// Each of three machines has a broker, a Redis and a Sentinel. No setting mentions replicas.
func TestMainJobSurvivesOneBadMachine(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	s := startSoak(t, harness.Profile{Topology: harness.Sentinel, FailureTimeout: 3 * time.Second})
	s.pace, s.clientOptions = lightPace, impatient
	s.startTopics()
	s.startGroups()
	transfers := s.startBank()
	s.awaitProgress()
	onEachMachine := func(inject func(int) func()) {
		for machine := range s.Brokers {
			s.Deployment.(*redistest.Sentinel).PreventSplitVote(machine) // no broker can shorten that wait
			s.survive(machine, inject)
		}
	}
	onEachMachine(s.killMachine)
	onEachMachine(s.freezeMachine)
	s.watches = append(s.watches, s.watchReaders) // a broker that is cut off responds, and must send it elsewhere
	onEachMachine(s.cutMachine)
	s.check(transfers)
	if lost := s.Metric("korvet_storage_truncated_records_total"); lost != 0 {
		t.Errorf("%v records are reported lost", lost)
	}
}

// survive requires every workload to make progress while a machine's fault lasts, and again after it.
func (s *soak) survive(machine int, inject func(machine int) (end func())) {
	end := inject(machine)
	s.requireProgressDuring(fmt.Sprint("the fault of machine ", machine))
	s.heal(end)
}

// requireProgressDuring requires every workload to make progress, and returns how long that took.
func (s *soak) requireProgressDuring(fault string) time.Duration {
	began := time.Now()
	last, late, err := pollProgress(s.startWatches())
	s.must(err)
	took := time.Since(began).Round(soakPoll)
	s.logf("progress during the fault after %v, last: %s", took, strings.Join(last, ", "))
	if len(late) > 0 {
		s.t.Errorf("stalled for %v during %s: %s", stallLimit(), fault, strings.Join(late, ", "))
	}
	return took
}

// machineFaults returns faults that strike a random machine. Only with Sentinel can one be cut off, because the bus of
// a Cluster passes no proxy.
func (s *soak) machineFaults() (faults []fault) {
	kinds := []func(int) func(){s.killMachine, s.freezeMachine}
	if _, ok := s.Deployment.(*redistest.Sentinel); ok {
		kinds = append(kinds, s.cutMachine, s.cutMachine)
	}
	for _, inject := range kinds {
		faults = append(faults, func() func() { return inject(s.rnd.IntN(len(s.Brokers))) })
	}
	return faults
}

// serversOn lists the Redis servers and Sentinels of a machine. No machine has two servers of one shard.
func (s *soak) serversOn(machine int) []*redistest.Server {
	servers := s.Deployment.Servers()
	if d, ok := s.Deployment.(*redistest.Sentinel); ok {
		return []*redistest.Server{servers[machine], d.Sentinels[machine]}
	}
	shards := len(s.Brokers)
	return []*redistest.Server{servers[machine], servers[shards+(machine+1)%shards]}
}

func (s *soak) describeMachine(action string, machine int) {
	var roles []string
	for _, server := range s.serversOn(machine) {
		if role := server.Info("role"); role != "" {
			roles = append(roles, fmt.Sprintf("%s %s", role, server.Announced()))
		}
	}
	s.logf("%s machine %d, with %s", action, machine, strings.Join(roles, " and "))
}

func (s *soak) killMachine(machine int) func() {
	s.describeMachine("kill", machine)
	s.Brokers[machine].Kill9()
	for _, server := range s.serversOn(machine) {
		server.Kill()
	}
	return func() {
		for _, server := range s.serversOn(machine) {
			server.Restart()
		}
		s.Brokers[machine].Launch()
	}
}

func (s *soak) freezeMachine(machine int) func() {
	s.describeMachine("freeze", machine)
	s.Brokers[machine].Pause()
	for _, server := range s.serversOn(machine) {
		server.Pause()
	}
	return func() {
		for _, server := range s.serversOn(machine) {
			server.Resume()
		}
		s.Brokers[machine].Resume()
		// After a freeze a Sentinel does not vote for 30 s, which would make the next fault a second one.
		if d, ok := s.Deployment.(*redistest.Sentinel); ok {
			d.Sentinels[machine].Restart()
		}
	}
}

// cutMachine separates a machine from the others. Clients and the object store still reach it.
func (s *soak) cutMachine(machine int) func() {
	s.describeMachine("cut off", machine)
	var links []*cut.Proxy
	for m := range s.Brokers {
		var unreachable []string
		for other := range s.Brokers {
			if (m == machine) != (other == machine) {
				unreachable = append(unreachable, redistest.MachineName(other))
			}
		}
		for _, server := range s.serversOn(m) {
			link := s.redisLinks[server.Addr()]
			link.HoldBoth(unreachable...)
			links = append(links, link)
		}
	}
	return func() {
		for _, link := range links {
			link.Release()
		}
	}
}
