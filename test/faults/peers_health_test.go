package faults

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/peers"
	"github.com/korvet-io/korvet/internal/peers/election"
	"github.com/korvet-io/korvet/test/faults/checker"
	"github.com/korvet-io/korvet/test/faults/load"
	"github.com/korvet-io/korvet/test/faults/probe"
	"github.com/korvet-io/korvet/test/harness"
)

// healthTest is a site with default settings, whose topic is written and read throughout.
type healthTest struct {
	*site
	t      *testing.T
	load   *load.Load
	client *kgo.Client
}

func startHealthTest(t *testing.T) *healthTest {
	if testing.Short() {
		t.Skip("slow")
	}
	h := &healthTest{site: newSite(t), t: t}
	h.start()

	var err error
	h.load, err = load.Start(t.Context(), load.Config{
		Brokers: h.Seeds(), Topic: "events", Partitions: 12, Idempotent: 1, Consumers: 1, Rate: 100,
		Acks: kgo.AllISRAcks(), Options: impatient,
	})
	h.must(err)
	t.Cleanup(h.load.Abort)

	h.client, err = kgo.NewClient(kgo.SeedBrokers(h.Seeds()...), kgo.MetadataMinAge(soakPoll),
		kgo.ProducerBatchCompression(kgo.NoCompression()))
	h.must(err)
	t.Cleanup(h.client.Close)

	h.awaitProgress()
	return h
}

func (h *healthTest) must(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

func (h *healthTest) awaitProgress() {
	h.t.Helper()
	stalled := h.load.Watch()
	eventually(h.t, "progress", func() error {
		if late := stalled(); len(late) > 0 {
			return fmt.Errorf("stalled: %v", late)
		}
		return nil
	})
}

// awaitRelieved waits until the cluster has judged a machine, which says why it is not ready and has no partitions.
func (h *healthTest) awaitRelieved(m *harness.Machine, health election.Health, reason string) {
	h.t.Helper()
	h.Await(fmt.Sprintf("%v to be %s", m, health), func(s peers.Status) bool {
		return s.Problem == "" && s.Primary != m.ID && s.Tolerates == 0 && s.Members[m.ID].Health == health
	})
	eventually(h.t, fmt.Sprintf("%v to say %q", m, reason), func() error {
		said := refusal(m)
		if !strings.Contains(said, reason) || !strings.Contains(said, "leaves its partitions") {
			return fmt.Errorf("it says %q", said)
		}
		return nil
	})
	h.awaitProgress()
}

// finish requires a healthy cluster that has lost nothing.
func (h *healthTest) finish() {
	h.t.Helper()
	if s := h.AwaitHealthy(); s.LossEpoch != 0 {
		h.t.Errorf("the cluster reports a possible loss in epoch %d", s.LossEpoch)
	}
	h.awaitProgress()

	ctx, cancel := context.WithTimeout(h.t.Context(), waitTimeout)
	defer cancel()
	result, err := h.load.Finish(ctx)
	h.must(err)
	if report := checker.Check(result.Run); !report.OK() {
		h.t.Error(report)
	}
}

func (h *healthTest) follower(distance int) *harness.Machine {
	return h.Machines[(h.Primary().ID+distance)%peerCount]
}

func TestASickPrimaryLeavesItsWorkToTheOthers(t *testing.T) {
	h := startHealthTest(t)
	for _, c := range []struct {
		strike func(*harness.Machine) func()
		health election.Health
		reason string
	}{
		{h.hangDisk, election.DiskFailing, "has not finished a write"}, // The first primary also leads Raft.
		{h.drainDisk, election.DiskFull, "almost full"},
		{h.fillDisk, election.DiskFull, "almost full"},
		{h.restartWithStaleName, election.Unheard, "cannot reach it"},
	} {
		m := h.Primary()
		end := c.strike(m)
		h.awaitRelieved(m, c.health, c.reason)
		end()
		h.AwaitHealthy()
	}

	h.restartWithSlowNames(h.Primary())
	h.finish()
}

func TestAStoppingPrimaryWaitsForALaggingFollower(t *testing.T) {
	h := startHealthTest(t)
	primary := h.Primary()
	slow := h.follower(1)
	h.must(probe.Broker(primary.Addr).CreateTopic("bulk", 12, nil))

	end := h.network.LimitInbound(slow.ID, 4*slowLinkKbit)
	for i := range 100 {
		h.client.Produce(h.t.Context(), &kgo.Record{Topic: "bulk", Key: []byte{byte(i)}, Value: make([]byte, 500_000)}, nil)
	}
	h.awaitRelieved(slow, election.Lagging, "lagging")

	// The link heals only once the primary has been seen to wait.
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		primary.Stop()
	}()
	eventually(t, "the primary to wait", func() error {
		if !strings.Contains(primary.Logs(), "waiting for the other members to catch up") {
			return errors.New("it has not said so")
		}
		return nil
	})
	h.awaitProgress()
	end()
	<-stopped

	primary.Launch()
	h.finish()
}

func TestAPrimaryWithoutAHealthyFollowerNamesTheCauses(t *testing.T) {
	h := startHealthTest(t)
	primary := h.Primary()
	stopped, hung := h.follower(1), h.follower(2)

	stopped.Stop()
	end := h.hangDisk(hung)
	eventually(t, "the primary to name both followers", func() error {
		said := refusal(primary)
		for _, want := range []string{"too few members are healthy", "its disk has not finished a write", "; "} {
			if !strings.Contains(said, want) {
				return fmt.Errorf("it says %q", said)
			}
		}
		return nil
	})

	end()
	stopped.Launch()
	h.finish()
}

func TestTopicsCanBeDeletedWhileMostDisksAreFull(t *testing.T) {
	h := startHealthTest(t)
	h.must(probe.Broker(h.Seeds()[0]).CreateTopic("old", 1, nil))
	ends := []func(){h.drainDisk(h.follower(1)), h.drainDisk(h.follower(2))}
	h.Await("a lack of space", func(s peers.Status) bool { return s.OutOfSpace })

	// The primary has room itself, but its records would use up the reserve of the others.
	primary := probe.Broker(h.Primary().Addr)
	attempt := 0
	eventually(t, "the primary to lead a topic and refuse its records", func() error {
		attempt++
		topic := fmt.Sprint("probe-", attempt)
		h.must(primary.CreateTopic(topic, 1, nil))
		_, err := primary.Produce(topic, "refused", -1)
		if !errors.Is(err, kerr.KafkaStorageError) {
			return fmt.Errorf("the result is %v", err)
		}
		return nil
	})

	for _, m := range h.Machines {
		m.AwaitReady()
	}
	_, err := kadm.NewClient(h.client).DeleteTopic(t.Context(), "old")
	h.must(err)

	for _, end := range ends {
		end()
	}
	h.finish()
}
