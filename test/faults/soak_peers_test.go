package faults

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/objstore/storetest"
	"github.com/korvet-io/korvet/internal/peers"
	"github.com/korvet-io/korvet/test/harness"
	"github.com/korvet-io/korvet/test/harness/latency"
)

const (
	// roundsPerPair is how many rounds there are for each one with two faults.
	roundsPerPair = 4
	// askPatience is how long the cluster must ask for an operator, with all machines back, before it gets one.
	askPatience = 3 * time.Second
)

// peerSoak is a replicated cluster in network namespaces under load.
type peerSoak struct {
	*soak
	peers     *harness.Peers
	kinds     []peerFault
	maxMemory int

	lossEpoch int64                    // the latest for which the test has accepted a loss
	accepted  int                      // how often it has
	pauses    map[string]time.Duration // the longest wait for progress during each single fault
}

// blow is a fault and the machine that it strikes.
type blow struct {
	peerFault
	distance int // of the machine from the primary, in the list of peers
}

func (b blow) String() string {
	if b.distance == 0 {
		return b.name + " of the primary"
	}
	return b.name + " of a follower"
}

// The load of TestSoak runs beside registrations of schemas, users and ACLs. The only settings are ACLs, the bucket and
// a small maxmemory, of which a topic that is not tiered fills three quarters.
//
// In three rounds of four, one machine is stopped, killed or frozen, loses its disk or its last writes, or loses only
// its korvet or its Redis. Or a router drops its packets to the others, from them, both, or on one link. Or its disk hangs
// or fills up, its link is slow, or it restarts while names are stale or slow. The load must make
// progress while the fault lasts, and again afterwards.
//
// The fourth round strikes two machines. A fault that removes data is paired only with a stop, a freeze or a cut. The
// cluster must then make progress or give a reason in the third machine's /readyz, and make progress afterwards. The
// test accepts a possible loss if the cluster asks and no data was removed. Nothing may be lost even then.
func TestReplicatedSoak(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	length, pace := soakSettings(t, 25)
	s := startPeerSoak(t, maxMemoryFor(length))
	s.pace, s.clientOptions = pace, impatient
	ballast := s.fillRedis()
	s.startTopics()
	s.startGroups()
	s.startQueues()
	transfers := s.startBank()
	registers := []*register{s.startSchemas(), s.startUsers(), s.startDenials()}
	s.awaitProgress()

	began := time.Now()
	var singles []blow
	for round := 1; time.Since(began) < length; round++ {
		if round%roundsPerPair == 2 {
			s.twoFaults(s.drawPair())
			continue
		}
		if len(singles) == 0 {
			singles = s.allSingles()
		}
		s.oneFault(singles[0])
		singles = singles[1:]
	}
	s.logf("%d faults in %v, slowest recovery %v, %d elections by the operator",
		s.faults, time.Since(began).Round(time.Second), s.slowest, s.accepted)
	s.logf("longest waits for progress during a fault: %v", s.pauses)

	for _, r := range registers {
		s.checkRegister(r)
	}
	s.check(transfers)
	s.checkBallast(ballast)
}

func startPeerSoak(t *testing.T, maxMemory int) *peerSoak {
	site := newSite(t)
	t.Logf("KORVET_TEST_SEED=%d", seed())
	s := &peerSoak{
		soak:      &soak{world: &world{t: t, rnd: rand.New(rand.NewPCG(seed(), peerCount))}},
		kinds:     append(peerFaults(site.network, 200_000), site.sicknesses()...),
		peers:     site.Peers,
		maxMemory: maxMemory,
		pauses:    map[string]time.Duration{},
	}
	store := storetest.Start(t)
	storeLink, err := latency.StartOn(site.network.TestHost(), strings.TrimPrefix(store.Endpoint, "http://"), harness.S3Delay)
	s.must(err)
	t.Cleanup(storeLink.Close)

	args := append(harness.S3Settings(store, "http://"+storeLink.Addr()), "--korvet.broker.acl.enabled=true")
	site.start(append(args, fmt.Sprint("--korvet.redis.child-maxmemory=", maxMemory))...)
	s.Production = &harness.Production{S3: store, Settings: site.Settings}
	for id, m := range site.Machines {
		s.Brokers = append(s.Brokers, m.Broker)
		s.keepLog(brokerName(id), m.Logs)
	}

	s.grantAccess(args)
	return s
}

// allSingles returns each fault once for the primary and once for a follower, in random order.
func (s *peerSoak) allSingles() (blows []blow) {
	for _, kind := range s.kinds {
		blows = append(blows, blow{kind, 0}, blow{kind, 1 + s.rnd.IntN(peerCount-1)})
	}
	s.rnd.Shuffle(len(blows), func(i, j int) { blows[i], blows[j] = blows[j], blows[i] })
	return blows
}

// drawPair returns faults of two machines. If one removes data, the other keeps its own, because a cluster with two
// members that are unsure of theirs could only go on by accepting a real loss.
func (s *peerSoak) drawPair() (first, second blow) {
	distances := s.rnd.Perm(peerCount)
	for {
		first = blow{s.kinds[s.rnd.IntN(len(s.kinds))], distances[0]}
		second = blow{s.kinds[s.rnd.IntN(len(s.kinds))], distances[1]}
		removes := max(first.harm, second.harm) == removesData
		keeps := min(first.harm, second.harm) == keepsData
		if keeps || !removes {
			return first, second
		}
	}
}

func (s *peerSoak) inject(b blow, primary int) (end func()) {
	m := s.peers.Machines[(primary+b.distance)%peerCount]
	s.logf("%v, %v", b, m)
	s.faults++
	return b.strike(m)
}

// oneFault requires every workload to make progress while a fault lasts, and again after it. One fault in four ends
// early instead, while the cluster still reacts to it.
func (s *peerSoak) oneFault(b blow) {
	defer s.replay(s.topics[s.rnd.IntN(len(s.topics))])()
	end := s.inject(b, s.peers.Primary().ID)
	if s.rnd.IntN(4) > 0 {
		took := s.requireProgressDuring(b.String())
		s.pauses[b.String()] = max(s.pauses[b.String()], took)
		if s.rnd.IntN(5) == 0 {
			time.Sleep(s.pace.outage)
			s.requireProgressDuring(b.String())
		}
	}
	s.sleepUpTo(4 * time.Second)
	end()
	s.recover(false)
}

// twoFaults requires the cluster to go on or to say why not, and to go on when both faults have ended.
func (s *peerSoak) twoFaults(first, second blow) {
	defer s.replay(s.topics[s.rnd.IntN(len(s.topics))])()
	primary := s.peers.Primary().ID
	s.logf("two faults:")
	ends := []func(){s.inject(first, primary)}
	if s.rnd.IntN(2) == 0 {
		s.sleepUpTo(4 * time.Second) // the second strikes before, during or after an election
	}
	ends = append(ends, s.inject(second, primary))
	s.sleepUpTo(10 * time.Second)
	third := peerCount - first.distance - second.distance
	s.requireProgressOrReason(s.peers.Machines[(primary+third)%peerCount])

	s.rnd.Shuffle(len(ends), func(i, j int) { ends[i], ends[j] = ends[j], ends[i] })
	ends[0]()
	s.sleepUpTo(3 * time.Second)
	ends[1]()
	s.recover(max(first.harm, second.harm) != removesData)
}

// requireProgressOrReason requires every workload to make progress, unless a machine without a fault says why not.
func (s *peerSoak) requireProgressOrReason(bystander *harness.Machine) {
	watches := s.startWatches()
	var reason string
	_, late, err := pollProgress([]func() []string{func() (stalled []string) {
		for _, list := range watches {
			stalled = append(stalled, list()...)
		}
		reason = refusal(bystander)
		if reason != "" {
			return nil
		}
		return stalled
	}})
	s.must(err)
	if len(late) > 0 {
		s.t.Errorf("stalled for %v while %v gave no reason: %s", stallLimit(), bystander, strings.Join(late, ", "))
	}
	s.logf("the reason of %v not to be ready: %q", bystander, reason)
}

// refusal returns why a machine is not ready or lacks the members for writes, or "" if it does not say so.
func refusal(m *harness.Machine) string {
	client := m.HTTPClient()
	client.Timeout = time.Second
	resp, err := client.Get(m.URL("/readyz"))
	if err != nil {
		return ""
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	refuses := resp.StatusCode != http.StatusOK || strings.Contains(string(body), "too few members")
	if err != nil || !refuses {
		return ""
	}
	return strings.TrimSpace(string(body))
}

// recover waits until all members are in sync, and requires progress. With mayAccept, it acts as the operator if the
// cluster asks for one.
func (s *peerSoak) recover(mayAccept bool) {
	began := time.Now()
	notAsking := began
	for {
		time.Sleep(2 * soakPoll)
		status, err := s.status()
		if err == nil && status.Problem == "" && status.Tolerates == peerCount/2 {
			s.logf("in sync after %v: epoch %d (%s), primary %d, Redis %d%% full",
				time.Since(began).Round(soakPoll), status.ElectionEpoch, status.Reason, status.Primary, s.memoryPercent())
			if status.LossEpoch > s.lossEpoch {
				s.t.Errorf("the cluster reports a possible loss in epoch %d, which nobody has accepted", status.LossEpoch)
				s.lossEpoch = status.LossEpoch
			}
			break
		}
		if time.Since(began) > waitTimeout {
			s.t.Fatalf("not in sync %v after the faults ended: %+v, %v", waitTimeout, status, err)
		}
		if !asksForOperator(status) {
			notAsking = time.Now()
		}
		if mayAccept && time.Since(notAsking) > askPatience {
			s.acceptLoss(status)
			notAsking = time.Now()
		}
	}
	s.requireRecovery()
}

func (s *peerSoak) status() (peers.Status, error) {
	ctx, cancel := context.WithTimeout(s.t.Context(), adminTimeout)
	defer cancel()
	return s.peers.Cluster().Status(ctx)
}

// asksForOperator reports whether the cluster cannot elect a primary although all members and their Redis servers run.
func asksForOperator(status peers.Status) bool {
	absent := slices.ContainsFunc(status.Members, func(m peers.MemberStatus) bool { return m.Problem != "" })
	return !absent && strings.Contains(status.Problem, "--accept-data-loss")
}

func (s *peerSoak) acceptLoss(asking peers.Status) {
	ctx, cancel := context.WithTimeout(s.t.Context(), adminTimeout)
	defer cancel()
	status, err := s.peers.Cluster().AcceptLoss(ctx)
	s.logf("the operator elects (error %v), because %s", err, asking.Problem)
	s.lossEpoch = max(asking.ElectionEpoch, status.ElectionEpoch)
	s.accepted++
}
